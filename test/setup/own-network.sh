#!/bin/sh
# Runs a command in an empty network namespace, without the sockets and files that control the machine's network.
# Only the programs in installers/ and on-machine.sh lead back to the machine's network.
set -eu
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
# A real broker, systemd, firewalld, libvirt or a container runtime would change the network on request.
HIDDEN='/run/netns /run/cocoon-net /var/lib/cocoon /etc/cocoon-net /etc/cni /run/systemd/private /run/dbus /run/libvirt
  /run/containerd /run/crio /run/k3s'

if [ "${1:-}" != --inside ]; then
  [ -z "${TEST_OWN_NETWORK:-}" ] || exec "$@"
  # No mount names the machine's namespace, so the product cannot find it. The process ID stays the same through each exec.
  exec 9</proc/self/ns/net
  export TEST_MACHINE_NETWORK="/proc/$$/fd/9"
  [ "$(id -u)" = 0 ] && user= || user='--map-current-user --keep-caps'
  exec unshare $user --net --mount "$0" --inside "$@"
fi
shift

PATH="$PATH:/usr/sbin:/sbin" ip link set lo up
TEST_OWN_NETWORK=$(readlink /proc/self/ns/net)
export TEST_OWN_NETWORK PATH="$here/installers:$PATH"
# Another user may not use these sockets and files in any case.
[ "$(id -u)" = 0 ] || exec setpriv --inh-caps=-all --ambient-caps=-all "$@"

mkdir -p /run/netns
for path in $HIDDEN; do
  if [ -d "$path" ]; then
    mount -t tmpfs -o mode=0755 hidden "$path"
  elif [ -e "$path" ]; then
    mount --bind /dev/null "$path"
  fi
done
# sysfs shows the links of the namespace that mounted it. The rest of /sys stays, because runtimes need its control groups.
mount -t sysfs sysfs /run/netns
for folder in class/net devices/virtual/net; do mount --bind "/run/netns/$folder" "/sys/$folder"; done
umount /run/netns
exec "$@"
