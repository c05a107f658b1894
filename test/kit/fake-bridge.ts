// The links and nftables sets of one boot, in memory. Like the kernel, it refuses to delete an element that is missing.

import type { ArpAnswer, PortKernel, PortLink, SetName } from "#broker/node/port-kernel.ts";
import { type Mac, macFromBytes } from "#core/address/address.ts";

const BRIDGE = 1;
const PLAIN = {
  mac: undefined,
  bridge: BRIDGE,
  carrier: false,
  epoch: 0,
  isolated: false,
  learning: true,
  peerIndex: undefined,
  peerNamespace: undefined,
};

export function bootKernel() {
  const links = new Map<number, PortLink>();
  links.set(BRIDGE, {
    ...PLAIN,
    index: BRIDGE,
    name: "cni0",
    kind: "bridge",
    bridge: undefined,
    mac: "02:ff:00:00:00:01" as Mac,
  });
  /** By the index of their port. */
  const peers = new Map<number, PortLink>();
  const namespaces = new Map<string, number>();
  const sets = new Map<string, Set<string>>();
  const setOf = ({ table, set }: SetName) => sets.get(`${table} ${set}`);
  const arpAnswers: ArpAnswer[] = [];
  let changed = new Set<number>();
  let lastIndex = BRIDGE;
  let notify: (() => void) | undefined;

  function update(index: number, change: Partial<PortLink> | undefined) {
    const link = links.get(index);
    if (link === undefined || change === undefined) links.delete(index);
    else links.set(index, { ...link, ...change });
    changed.add(index);
    notify?.();
    notify = undefined;
  }

  /** The kernel sends no notification for this. */
  const setPeerMac = (index: number, mac: Mac | undefined, name = "eth0") =>
    void peers.set(index, { ...PLAIN, index, name, kind: "veth", mac });

  const calls: PortKernel = {
    links: {
      all: () => [...links.values()],
      read: (index, namespace) => (namespace === undefined ? links.get(index) : peers.get(index)),
      changes() {
        const read = changed;
        changed = new Set();
        return read;
      },
      setFlags: update,
      forward: () => undefined,
    },
    sets: {
      change(changes) {
        for (const { op, set, keys } of changes)
          for (const key of keys)
            if (!setOf(set)?.[op](key)) throw new Error(`cannot ${op} ${key} in ${set.set}`);
      },
      keys: (set) =>
        setOf(set)
          ?.values()
          .filter(() => !set.type.includes("iface_index"))
          .toArray(),
      writers: () => 0,
    },
    logs: {
      requests: { group: 1, read: () => undefined },
      reports: { group: 2, read: () => undefined },
    },
    boot: 1,
    filtersBridge: () => true,
    onceInput: (action) => void (notify = action),
    learnedPort: () => undefined,
    sendArpReply: () => undefined,
    checkDhcpPort: () => undefined,
    async scan(_bridge, _questions, answered) {
      for (const answer of arpAnswers) answered(answer);
    },
  };

  return {
    calls,
    namespaces,
    arpAnswers,
    links,
    sets,
    has: (set: SetName, port: number, ...fields: unknown[]) =>
      setOf(set)?.has([links.get(port)?.name, ...fields].join(" . ")) === true,
    /** Reads the sets from a text for nft. */
    async write(text: string) {
      sets.clear();
      let table = "";
      for (const line of text.split("\n")) {
        table = /^table \S+ (\S+) \{/.exec(line)?.[1] ?? table;
        const set = /^ +set (\S+)/.exec(line)?.[1];
        if (set !== undefined)
          sets.set(
            `${table} ${set}`,
            new Set(/elements = \{ (.*?) \}/.exec(line)?.[1]?.replaceAll('"', "").split(", ")),
          );
      }
    },
    addTap(name = `tap${lastIndex}`) {
      links.set(++lastIndex, { ...PLAIN, index: lastIndex, name, kind: "tun" });
      return lastIndex;
    },
    addNic() {
      links.set(++lastIndex, { ...PLAIN, index: lastIndex, name: `eth${lastIndex}`, kind: "" });
      return lastIndex;
    },
    addVeth(namespace: string) {
      const index = ++lastIndex;
      links.set(index, {
        ...PLAIN,
        index,
        name: `veth${index.toString(16).padStart(8, "0")}`,
        kind: "veth",
        peerIndex: index,
        peerNamespace: index,
      });
      setPeerMac(index, macFromBytes(Uint8Array.of(6, 0, 0, 0, index >> 8, index)));
      namespaces.set(namespace, index);
      return index;
    },
    /** A veth that the CNI bridge plugin did not make. */
    addPeer(peer: { namespace: number; ifname: string; mac: Mac | undefined }) {
      const index = ++lastIndex;
      const ends = { peerIndex: index, peerNamespace: peer.namespace };
      links.set(index, { ...PLAIN, ...ends, index, name: `peer${index}`, kind: "veth" });
      setPeerMac(index, peer.mac, peer.ifname);
      return index;
    },
    setPeerMac,
    setOnBridge: (index: number, isOn: boolean) =>
      update(index, { bridge: isOn ? BRIDGE : undefined, isolated: false, hairpin: false }),
    setCarrier: (index: number, carrier: boolean) =>
      update(index, { carrier, epoch: (links.get(index)?.epoch ?? 0) + Number(carrier) }),
    remove(index: number) {
      for (const [path, id] of namespaces) if (id === index) namespaces.delete(path);
      update(index, undefined);
    },
  };
}
