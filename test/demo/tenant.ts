// The demo's second tenant of the bridge: a virtual machine, or a namespace with a real DHCP client where none can boot.
import { join } from "node:path";
import { joinByVeth, namespaces, type NetworkNamespace } from "#test/kit/namespaces.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { bootGuest } from "#test/vm/guest.ts";

const LEASE_SCRIPT = join(import.meta.dirname, "../vm/lease");
const MAC = "52:54:00:c0:c0:01";

export type Tenant = AsyncDisposable & {
  readonly kind: string;
  /** The address that DHCP gave it. */
  address(): Promise<string>;
  /** Pings from the tenant; throws without an answer. */
  ping(ip: string): Promise<void>;
  /** Busybox has no DHCPv6 client, so the tenant sets its IPv6 address itself. Its routes come by router advertisement. */
  addIpv6(ip: string): Promise<unknown>;
};

export type TenantSetting = {
  namespace: NetworkNamespace;
  bridge: string;
  folder: string;
  mac?: string;
};

/** Boots a guest on the bridge. */
export async function virtualMachine(setting: TenantSetting): Promise<Tenant> {
  const guest = await bootGuest({ mac: MAC, ...setting });
  return {
    kind: "virtual machine",
    address: async () => (await guest.lease()).ip,
    ping: async (ip) => void (await guest.exec(`ping -c 1 -W 10 ${ip}`)),
    addIpv6: (ip) => guest.exec(`ip address add ${ip}/128 dev eth0`),
    [Symbol.asyncDispose]: () => guest[Symbol.asyncDispose](),
  };
}

/** Joins a namespace to the bridge and runs udhcpc in it. */
export async function dhcpClient(
  setting: TenantSetting,
): Promise<Tenant & { namespace: NetworkNamespace }> {
  await using undo = new AsyncDisposableStack();
  const net = undo.use(await namespaces("guest"));
  const { mac = MAC } = setting;
  const port = `guest${mac.slice(-2)}`;
  await joinByVeth(
    { namespace: setting.namespace, link: port, bridge: setting.bridge },
    { namespace: net.guest, link: "eth0", mac },
  );
  const client = net.guest.spawn(["udhcpc", "-i", "eth0", "-f", "-t", "20", "-s", LEASE_SCRIPT]);
  undo.use(client);
  const cleanUp = undo.move();
  return {
    kind: "DHCP client in a namespace",
    namespace: net.guest,
    address: async () =>
      waitFor(() => /GUEST-LEASE ([\d.]+)/.exec(client.stdout())?.[1], { what: "a lease" }),
    addIpv6: (ip) => net.guest.exec(["ip", "address", "add", `${ip}/128`, "dev", "eth0"]),
    async ping(ip) {
      const isAnswered = async () =>
        (await net.guest.attempt(["ping", "-c", "1", "-W", "10", ip])).code === 0;
      // An address that moves is routed anew a moment later.
      await waitFor(isAnswered, { what: `an answer of ${ip}` });
    },
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}
