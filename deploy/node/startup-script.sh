#!/bin/sh
# Example: gives a node its pool at boot, by running `cocoon-net init` from the image. It is safe to run at every boot.
# Use it as a VM's startup script, or call it from your node bootstrap.
set -eu

# Replace with the image in your registry. For a private registry, add --user to the pull below.
IMAGE=${IMAGE:-docker.io/library/cocoon-net:0.4.0}
# Every node needs its own subnet. To use one script for many nodes, replace --subnet with the --store of your cluster.
INIT_FLAGS=${INIT_FLAGS:---platform gke --subnet 172.20.100.0/24}
# Further options for `ctr run`, such as --env HTTPS_PROXY=...
RUN_FLAGS=${RUN_FLAGS:-}
# The kubelet's namespace, so that the DaemonSet finds the image.
export CONTAINERD_NAMESPACE="${CONTAINERD_NAMESPACE:-k8s.io}"

timeout 300 sh -c 'until ctr version >/dev/null 2>&1; do sleep 1; done' ||
  { echo "cocoon-net: containerd did not start within 5 minutes" >&2 && exit 1; }
ctr image list --quiet | grep -qxF "$IMAGE" || ctr image pull "$IMAGE"

umask 022
mkdir -p /etc/cni/net.d
mkdir -p -m 0700 /var/lib/cocoon/net
# With the host's processes, init can reach the files of the host's network manager.
# shellcheck disable=SC2086 # the flags are words
ctr run --rm --net-host --with-ns pid:/proc/1/ns/pid --privileged $RUN_FLAGS \
  --mount type=bind,src=/var/lib/cocoon/net,dst=/var/lib/cocoon/net,options=rbind:rw \
  --mount type=bind,src=/etc/cni/net.d,dst=/etc/cni/net.d,options=rbind:rw \
  "$IMAGE" "cocoon-net-init-$(date +%s)-$$" cocoon-net init $INIT_FLAGS
