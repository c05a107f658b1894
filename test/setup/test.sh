#!/bin/sh
# Runs the tests of the named kinds: unit, system, kubernetes, systemd, long. The last line is `N passed, N failed`; a skipped test fails the run.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root"
PATH="$root/node_modules/.bin:$PATH:/usr/local/sbin:/usr/sbin:/sbin"
# The caller has just built dist, so tests may start it instead of the sources.
export PATH COCOON_TEST_SKIPPED_FAILS=1 TEST_BUILT=1

# One job: its name and what vitest shall run. Its output appears as a whole when it ends.
if [ "${1:-}" = --job ]; then
  results=$2 name=$3
  shift 3
  # Jobs that run together need separate caches.
  set -- test/setup/own-network.sh vitest run --no-cache --fsModuleCachePath "node_modules/.vitest-cache/$name" "$@"
  case $name in unit*) ;; *) set -- test/setup/lane.sh "$@" ;; esac
  # An emulated machine and a kubelet have deadlines of their own, which a starved process misses. A starved broker becomes
  # idle late, and cannot keep up with the fuzzer's fixed packet rate.
  case $name in long-emulated | kubernetes | long-idle-broker | long-fuzz) set -- nice -n -10 "$@" ;; esac
  began=$(date +%s)
  echo "started: $name"
  "$@" >"$results/$name.log" 2>&1 || touch "$results/failed"
  echo "$(($(date +%s) - began)) s $name" >>"$results/times"
  exec flock "$results" cat "$results/$name.log"
fi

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
  remedies e2e-1 e2e-2 e2e-3 e2e-4 e2e-5 unit cloud-e2e-1 stores-1 packaging cloud-e2e-2 torture stores-2 system unit-isolated crash faults upgrade traffic
  conformance fuzz long-reproducible long-lost-del web containerd bench go-version'

list_files() {
  NO_COLOR=1 vitest list --filesOnly --project "$1" >"$results/files"
  sed -nE 's,^\[[^]]+\] (test/.*),\1,p' "$results/files" | sort >"$results/sorted"
}

# A job for each folder, or for a share of a large one.
system_jobs() {
  list_files 'lane-*'
  cut -d/ -f2 "$results/sorted" | uniq | while read -r folder; do
    case $folder in
    e2e) shares=5 ;;
    cloud-e2e | stores) shares=2 ;;
    *) echo "$folder $root/test/$folder/" && continue ;;
    esac
    for share in $(seq "$shares"); do echo "$folder-$share --shard=$share/$shares $root/test/$folder/"; done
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

# Joins the lines of one name, and puts the slow jobs first.
in_order() {
  awk -v slow="$(echo $SLOW)" '
    { name = $1; $1 = ""; if (!(name in job)) names[++count] = name; job[name] = job[name] $0 }
    END {
      for (i = 1; i <= split(slow, first); i++) if (first[i] in job) { print first[i] job[first[i]]; delete job[first[i]] }
      for (i = 1; i <= count; i++) if (names[i] in job) print names[i] job[names[i]]
    }'
}

# All jobs share one queue. Projects that look at the whole machine run before it, each alone.
kinds() {
  alone=
  for kind in "$@"; do
    case $kind in
    # One worker takes the files in a fixed order, so a failure repeats.
    unit) for project in unit unit-isolated; do echo "$project --project $project --maxWorkers 1"; done ;;
    system)
      system_jobs
      alone="$alone alone"
      ;;
    kubernetes) echo "kubernetes $root/test/kubernetes/" ;;
    systemd) echo "long-emulated $root/test/long/systemd.test.ts" ;;
    long)
      long_jobs
      alone="$alone long-alone"
      ;;
    *) echo "test.sh: $kind is no kind of test; use unit, system, kubernetes, systemd or long" >&2 && exit 2 ;;
    esac
  done >"$results/jobs"
  in_order <"$results/jobs" >"$results/queue"
  for project in $alone; do
    echo "started: $project"
    { vitest run --no-cache --project "$project" 2>&1 || touch "$results/failed"; } | tee "$results/$project.log"
  done
  xargs -r -L 1 -P "$workers" test/setup/test.sh --job "$results" <"$results/queue" || touch "$results/failed"
  [ ! -e "$results/times" ] || sort -rn "$results/times"
}

# Of each run the last line is its count; one without a count has failed as a whole. What failed stands at the end, where a
# reader of a long log looks first.
summary() {
  grep -h '^failed: ' "$results"/*.log || true
  passed=0
  failed=0
  for log in "$results"/*.log; do
    count=$(sed -n 's/^\([0-9]*\) passed, \([0-9]*\) failed$/\1 \2/p' "$log" | tail -n 1)
    [ -n "$count" ] || count="0 1"
    passed=$((passed + ${count% *}))
    failed=$((failed + ${count#* }))
  done
  echo "$passed passed, $failed failed"
}

kinds "$@"
summary
[ ! -e "$results/failed" ]
