// The probe VM's IPv6: its kernel takes the routes from a router advertisement, and one rapid DHCPv6 exchange gives the address.

import { randomBytes } from "node:crypto";
import { readAssociations } from "#broker/dhcp6/message.ts";
import { CLIENT_PORT, SERVER_PORT, code, readOptions, writeOption } from "#broker/dhcp6/options.ts";
import { type Ip, type Mac, ip, macToBytes } from "#core/address/address.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { type Namespace, runIp } from "./namespace.ts";
import { Socket, poll } from "./socket.ts";

const SERVERS = { ip: ip("ff02::1:2"), port: SERVER_PORT };
const SOLICIT = 1;
/** A DUID-LL of Ethernet, before the MAC. */
const DUID = Buffer.of(0, 3, 0, 1);
const RETRANSMIT: Millis = 500;
const TRANSMISSIONS = 20;
/** The kernel repeats its router solicitation after four seconds. */
const ADVERTISEMENT_LIMIT = 6 * SECOND;

/** The address ends with the probe's IPv4 lease. */
export async function acquireIpv6(namespace: Namespace, mac: Mac): Promise<Ip> {
  const hasRouter = async () =>
    (await runIp(namespace, "-6", "neighbour", "show")).includes(" router") || undefined;
  if (!(await poll(ADVERTISEMENT_LIMIT, hasRouter)))
    throw new Error("it received no router advertisement");
  using socket = new Socket(namespace, "udp", "ipv6", "onEth0");
  socket.bind(CLIENT_PORT);
  const transaction = randomBytes(3);
  const solicit = Buffer.concat([
    Buffer.of(SOLICIT, ...transaction),
    writeOption(code.clientId, DUID, macToBytes(mac)),
    writeOption(code.addresses, Buffer.alloc(12)),
    writeOption(code.rapidCommit),
  ]);
  const isReply = (bytes: Buffer): boolean => transaction.equals(bytes.subarray(1, 4));
  for (let sent = 0; sent < TRANSMISSIONS; sent++) {
    socket.send(solicit, SERVERS);
    const reply = await poll(RETRANSMIT, () => socket.receive(isReply));
    const options = typeof reply === "object" ? readOptions(reply.bytes.subarray(4)) : undefined;
    const address = options && readAssociations(options)?.[0]?.addresses[0];
    if (address === undefined) continue;
    await runIp(namespace, "address", "add", `${address}/128`, "dev", "eth0", "nodad");
    return address;
  }
  throw new Error("its DHCPv6 Solicit got no answer");
}
