// The shell lines that let libvirtd run on a test's machine.

/** The machine has no systemd, and libvirt must leave its control groups alone. */
export const PREPARE_LIBVIRT = `mkdir -p /etc/libvirt /var/log/libvirt
id libvirt-qemu || useradd --system --user-group libvirt-qemu
echo 'auth_unix_rw = "none"' >/etc/libvirt/libvirtd.conf
printf '%s\\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'cgroup_controllers = []' 'namespaces = []' 'stdio_handler = "file"' >/etc/libvirt/qemu.conf`;
