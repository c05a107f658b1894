#!/bin/sh
# Prints the path of a statically linked busybox, for guests and images that have no C library.
# Debian's busybox and busybox-static packages conflict, so the static one is unpacked into .setup instead of being installed.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
unpacked="$root/.setup/busybox"

for busybox in "$(command -v busybox || true)" "$unpacked"; do
  if [ -x "$busybox" ] && ! ldd "$busybox" 2>/dev/null | grep -q '=>'; then
    echo "$busybox"
    exit 0
  fi
done

echo "setup: fetching busybox-static (unpacked into .setup, not installed)" >&2
mkdir -p "$root/.setup"
work=$(mktemp -d "$unpacked.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
download() { apt-get download -q -o APT::Sandbox::User=root busybox-static >&2; }
download || { apt-get update -q >&2 && download; }
dpkg -x ./*.deb .
mv "$(find . -type f -path '*/bin/busybox')" "$unpacked"
echo "$unpacked"
