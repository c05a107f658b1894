#!/bin/sh
# Builds a Debian 13 root file system with systemd and a kernel in .setup, for the test that boots it. Prints its folder.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
PACKAGES=systemd,systemd-sysv,dbus,kmod,iproute2,iptables,nftables,procps,containerd,runc,containernetworking-plugins,busybox-static,libstdc++6,libatomic1,make
folder="$root/.setup/debian-13-$(echo "$PACKAGES" | sha256sum | cut -c1-8)"

if [ ! -d "$folder" ]; then
  rm -rf "$folder.part"
  mkdir -p "$root/.setup"
  # Without /proc and /sys, no package script can change a setting of the host's kernel.
  mmdebstrap --variant=apt --include="$PACKAGES" --skip=chroot/mount/proc,chroot/mount/sys --dpkgopt=force-unsafe-io \
    --customize-hook='chroot "$1" sh -c "cd /tmp && apt-get download \$(apt-cache depends linux-image-cloud-amd64 | grep -o \"linux-image-[0-9][^ ]*\") && dpkg -x linux-image-*.deb / && depmod \$(ls /lib/modules)"' \
    trixie "$folder.part" >&2
  mv "$folder.part" "$folder"
fi
echo "$folder"
