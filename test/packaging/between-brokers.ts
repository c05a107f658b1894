// Shell commands for a VM that sends one DISCOVER while no broker runs. They serve the stand-in and the real systemd alike.

export const PLUG_WAITING_VM = `ip netns add waiting
ip link add waiting0 master cni0 up type veth peer name eth0 netns waiting
ip -n waiting link set eth0 up
until bridge link show dev waiting0 | grep -q forwarding; do sleep 0.1; done`;

/** It never repeats the DISCOVER, and fails if that is not answered in time. */
export const askOnce = (seconds: number): string =>
  `ip netns exec waiting busybox udhcpc -i eth0 -t 1 -T ${seconds} -f -n -q -s /bin/true`;
