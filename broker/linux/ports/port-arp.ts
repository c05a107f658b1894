// ARP on the bridge's ports (RFC 826): a scan whose answers carry their port, and a reply on one port.

import { isStationMac } from "#core/address/address.ts";
import type { ArpAnswer, ArpStation } from "#broker/node/port-kernel.ts";
import type { ArpListener, ArpWire } from "#broker/node/arp-wire.ts";
import { type ArpPacket, openArpQueue, scanArp, sendArp } from "#broker/linux/packets/arp-scan.ts";

/** A frame that the link does not take is lost, as on any network. */
export function sendArpReply(fd: number, port: number, from: ArpStation, to: ArpStation): void {
  // Linux takes a reply as gratuitous only if it names the sender's MAC twice.
  const target = from.ip === to.ip ? from : to;
  sendArp(fd, port, { isReply: true, destination: to.mac, sender: from, target });
}

const ofStations =
  (heard: (sender: ArpAnswer) => void) =>
  ({ port, mac, ip, source }: ArpPacket): void => {
    if (mac === source && isStationMac(mac)) heard({ port, mac, ip });
  };

export function listenForArp(): ArpListener {
  const queue = openArpQueue();
  return {
    ask({ index, mac }, questions) {
      for (const { wanted, sender } of questions)
        queue.send(index, { sender: { mac, ip: sender }, target: { ip: wanted } });
    },
    read: (heard) => queue.read(ofStations(heard)),
    [Symbol.dispose]: queue[Symbol.dispose],
  };
}

export const scanBridge: ArpWire["scan"] = async (bridge, questions, answered, signal) => {
  await scanArp({
    link: bridge.index,
    onPorts: true,
    attempts: 2,
    patience: 300,
    requests: () =>
      questions.map(({ wanted, sender }) => ({
        sender: { mac: bridge.mac, ip: sender },
        target: { ip: wanted },
      })),
    received: ofStations(answered),
    signal,
  });
};
