#!/bin/sh
# Runs the tests of the named kinds: unit, quick, slow, kubernetes, systemd, long. It prints each job's wall and processor time.
# The last line is `N passed, N failed`; a skipped test fails the run.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root"
PATH="$root/node_modules/.bin:$PATH:/usr/local/sbin:/usr/sbin:/sbin"
# The caller has just built dist, so tests may start it instead of the sources.
export PATH COCOON_TEST_SKIPPED_FAILS=1 TEST_BUILT=1

FAILED_LOGS=dist/reports/failed-tests
COUNT='^\([0-9][0-9]*\) passed, \([0-9][0-9]*\) failed$'

# One job: its name and what vitest shall run. Its output appears as a whole when it ends.
if [ "${1:-}" = --job ]; then
  results=$2 name=$3
  shift 3
  log=$results/$name.log
  # Jobs that run together need separate caches.
  set -- test/setup/own-network.sh vitest run --no-cache --fsModuleCachePath "node_modules/.vitest-cache/$name" "$@"
  case $name in unit* | alone | long-alone) ;; *) set -- test/setup/lane.sh "$@" ;; esac
  # An emulated machine and a kubelet have deadlines of their own, which a starved process misses. A starved broker becomes
  # idle late, and cannot keep up with the fuzzer's fixed packet rate.
  case $name in long-emulated | kubernetes | long-idle-broker | long-fuzz) set -- nice -n -10 "$@" ;; esac
  rm -f "$FAILED_LOGS/$name.log"
  began=$(date +%s)
  echo "started: $name"
  code=0
  "$@" >"$log" 2>&1 || code=$?
  if [ "$code" != 0 ] && ! grep -q '^failed: ' "$log"; then echo "failed: job $name exited with $code" >>"$log"; fi
  if ! grep -q "$COUNT" "$log"; then
    printf 'failed: job %s ended without a count\n0 passed, 1 failed\n' "$name" >>"$log"
    code=1
  fi
  if [ "$code" != 0 ]; then
    mkdir -p "$FAILED_LOGS"
    cp "$log" "$FAILED_LOGS"
    echo "$FAILED_LOGS/$name.log" >>"$results/failed"
  fi
  # The second line has the user and system time of all children, as in `1m2.5s 0m3.1s`. In a pipe it would be zero.
  times >"$results/$name.times"
  processor=$(awk -F '[ms ]+' 'NR == 2 { printf "%.0f", 60 * ($1 + $3) + $2 + $4 }' "$results/$name.times")
  echo "$(($(date +%s) - began)) $processor $name" >>"$results/times"
  exec flock "$results" cat "$log"
fi

# Vitest loads each test file under a new URL in every run, so the compile cache would grow without end.
[ ! -d node_modules/.cache/node ] || find node_modules/.cache/node -type f -mtime +0 -delete

began=$(date +%s)
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
trap 'exit 143' INT TERM

# System tests wait for about two thirds of their time, so three jobs share a processor. The upper limit saves memory.
workers=$(($(nproc) * 3))
[ "$workers" -le 8 ] || workers=8
workers=${TEST_JOBS:-$workers}

# These start first and in this order, so that no slow job runs alone at the end.
SLOW='long-emulated long-traffic long-bench long-cloud-kill long-install-page long-upgrade long-newer-etcd
  long-fuzz long-torture long-takeover long-mass-death long-hundred-nodes kubernetes
  slow-remedies slow-packaging slow-torture slow-system slow-crash slow-faults slow-traffic slow-upgrade slow-e2e slow-cloud-e2e
  quick-e2e quick-packaging quick-cloud-e2e unit-isolated quick-conformance quick-web unit
  slow-stores slow-fuzz long-reproducible long-lost-del'
# The most files in one job of a large folder.
SHARE_FILES=6
UNIT_SHARES=4

list_files() {
  NO_COLOR=1 vitest list --filesOnly --project "$1" >"$results/files"
  sed -nE 's,^\[[^]]+\] (test/.*),\1,p' "$results/files" | sort >"$results/sorted"
}

# Each job has one worker, which takes the files in a fixed order, so a failure repeats.
unit_jobs() {
  for share in $(seq "$UNIT_SHARES"); do echo "unit-$share --project=unit --maxWorkers=1 --shard=$share/$UNIT_SHARES"; done
  echo "unit-isolated --project=unit-isolated --project=unit-mocked --maxWorkers=1"
}

# A job for each folder of a project, or for a share of a large folder.
system_jobs() {
  list_files "$1"
  cut -d/ -f2 "$results/sorted" | sort | uniq -c | while read -r files folder; do
    case $folder in
    e2e | cloud-e2e | stores) shares=$(((files + SHARE_FILES - 1) / SHARE_FILES)) ;;
    *) echo "$1-$folder --project=$1 $root/test/$folder/" && continue ;;
    esac
    for share in $(seq "$shares"); do echo "$1-$folder-$share --project=$1 --shard=$share/$shares $root/test/$folder/"; done
  done
}

# A job for each file. Files that build the same things in .setup, that each start a Kubernetes cluster, or that each need a
# processor for an emulated machine, share a job.
long_jobs() {
  list_files long
  while read -r file; do
    name=$(basename "$file" .test.ts)
    case $file in
    test/clouds/*) name=long-clouds ;;
    */upgrade* | *-go-back.* | */mixed-moves.*) name=long-upgrade ;;
    */bare-root.*) name=long-install-page ;;
    */kubernetes-* | */cert-manager.*) name=kubernetes ;;
    */arm64.* | */evacuation.* | */from-libvirt.* | */hypervisors.* | */ipv6-guest.* | */network-boot.* | */power-cut.* | */systemd.*)
      name=long-emulated
      ;;
    *) name=long-$name ;;
    esac
    echo "$name $root/$file"
  done <"$results/sorted"
}

# Joins the lines of one name, and puts the slow jobs first, each with its numbered shares.
in_order() {
  awk -v slow="$(echo $SLOW)" '
    { name = $1; $1 = ""; if (!(name in job)) names[++count] = name; job[name] = job[name] $0 }
    END {
      for (s = 1; s <= split(slow, first); s++)
        for (i = 1; i <= count; i++)
          if (names[i] in job && names[i] ~ "^" first[s] "(-[0-9]+)?$") { print names[i] job[names[i]]; delete job[names[i]] }
      for (i = 1; i <= count; i++) if (names[i] in job) print names[i] job[names[i]]
    }'
}

# All jobs share one queue. Projects that look at the whole machine run before it, each alone.
kinds() {
  alone=
  for kind in "$@"; do
    case $kind in
    unit) unit_jobs ;;
    quick) system_jobs quick ;;
    slow)
      system_jobs slow
      alone="$alone alone"
      ;;
    kubernetes) echo "kubernetes $root/test/kubernetes/" ;;
    systemd) echo "long-emulated $root/test/long/systemd.test.ts" ;;
    long)
      long_jobs
      alone="$alone long-alone"
      ;;
    *) echo "test.sh: $kind is no kind of test; use unit, quick, slow, kubernetes, systemd or long" >&2 && exit 2 ;;
    esac
  done >"$results/jobs"
  in_order <"$results/jobs" >"$results/queue"
  for project in $alone; do test/setup/test.sh --job "$results" "$project" --project="$project"; done
  xargs -r -L 1 -P "$workers" test/setup/test.sh --job "$results" <"$results/queue" || touch "$results/failed"
}

print_times() {
  sort -rn "$results/times" | awk -v wall="$(($(date +%s) - began))" '
    function row(a, b, c) { printf "%7s %12s  %s\n", a, b, c }
    BEGIN { row("wall s", "processor s", "job") }
    { row($1, $2, $3); sum += $2 }
    END { row(wall, sum, "all") }'
}

# What failed stands at the end, where a reader of a long log looks first.
summary() {
  grep -h '^failed: ' "$results"/*.log || true
  [ ! -e "$results/failed" ] || sed 's/^/log: /' "$results/failed"
  passed=0
  failed=0
  for log in "$results"/*.log; do
    count=$(sed -n "s/$COUNT/\1 \2/p" "$log" | tail -n 1)
    count=${count:-0 1}
    passed=$((passed + ${count% *}))
    failed=$((failed + ${count#* }))
  done
  echo "$passed passed, $failed failed"
}

kinds "$@"
print_times
summary
[ ! -e "$results/failed" ]
