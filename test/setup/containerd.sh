#!/bin/sh
# Builds containerd 2 and CNI plugins that implement STATUS from their Go modules, into .setup; prints the folder.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
CONTAINERD=v2.4.2
PLUGINS=v1.10.0
folder="$root/.setup/containerd-$CONTAINERD-plugins-$PLUGINS"

if [ ! -d "$folder" ]; then
  command -v go >/dev/null ||
    { echo "setup: containerd $CONTAINERD is built from its module, which needs Go: install Go" >&2 && exit 1; }
  mkdir -p "$root/.setup"
  work=$(mktemp -d "$folder.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  trap 'exit 143' INT TERM
  build() {
    into=$1 module=$2 version=$3
    shift 3
    for program; do
      CGO_ENABLED=0 GOBIN="$work/$into" go install -ldflags "-s -w" -tags no_btrfs,no_devmapper,no_zfs,no_tracing "$module/$program@$version" >&2
    done
  }
  build bin github.com/containerd/containerd/v2/cmd $CONTAINERD containerd containerd-shim-runc-v2
  build plugins github.com/containernetworking/plugins/plugins $PLUGINS main/bridge main/loopback meta/portmap meta/bandwidth
  mv "$work" "$folder"
fi
echo "$folder"
