// What the DHCP server needs of the bridge: datagrams in, replies out.

import type { Ip, Mac } from "#core/address/address.ts";

/** Where a reply goes (RFC 2131 4.1). Its source is port 67 of the server that it names, always. */
export type Destination =
  /** To port 68 of this address, in a frame to the reply's own chaddr: no neighbour is asked and no port flooded. */
  | { readonly kind: "guest"; readonly ip: Ip }
  /** To port 68 of every station on the bridge. With `copyTo`, a second datagram goes to the guest at that address. */
  | { readonly kind: "everyone"; readonly copyTo?: Ip }
  /** To port 67 of the relay. */
  | { readonly kind: "relay"; readonly ip: Ip };

export interface SocketCounters {
  /** Requests of guests without an address that reached the bridge. One that a firewall drops there is never received. */
  readonly arrived: number;
  readonly received: number;
  readonly sent: number;
  /** Replies that the kernel did not take; the guest asks again. */
  readonly unsent: number;
  readonly reopened: number;
}

/** Port 67 of one bridge. The datagrams that arrive passed the kernel's filter: own MAC, no relay unless allowed. */
export interface DhcpSocket extends AsyncDisposable {
  /** Index of the bridge that is served; undefined while none is, and where it was made anew while the socket was opened. */
  readonly link: number | undefined;
  /** Hands every datagram and its source address to the handler, which must not throw; a later handler takes over. */
  receive(handler: (datagram: Uint8Array, source: Ip) => void): void;
  /** Queues a reply; it leaves with the others that the current callback produces. */
  send(reply: Uint8Array, destination: Destination): void;
  /** Binds to the bridge of that name anew: a socket stays with a device that is gone. Throws when there is no bridge. */
  reopen(): Promise<void>;
  counters(): SocketCounters;
}

/** A datagram from some server's port to a client's, as the bridge itself heard it. */
export interface HeardReply {
  /** Source of the frame. */
  readonly mac: Mac;
  readonly source: Ip;
  readonly message: Uint8Array;
}

/** Ears on the bridge: what is ours is not heard. Unicast replies between two other ports are not either. */
export interface ReplyTap extends Disposable {
  /** What came since the last look. */
  hear(): readonly HeardReply[];
  /** Broadcasts what `message` makes of the bridge's own MAC, as a guest without an address. */
  ask(message: (mac: Mac) => Uint8Array): void;
}
