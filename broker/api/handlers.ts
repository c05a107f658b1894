// What the API server asks of the broker: one method for each route, in the words of the contract.

import type { Ip } from "#core/address/address.ts";
import type {
  AddressAnswer,
  CniAnswer,
  ForgetAnswer,
  FsckAnswer,
  HealthAnswer,
  LabelAnswer,
  LeaseAnswer,
  StatusAnswer,
} from "#api/contract.ts";
import type { EventSource } from "#api/event-stream.ts";
import type { ReservationHandlers } from "#api/reservations.ts";

export interface ForgetWish {
  /** Only if that is still the lease. */
  readonly sequence?: number;
  /** Without a look whether the address is in use: it is given to nobody for an hour then. */
  readonly force: boolean;
}

/** A method may throw a BrokerError, which is answered with the status of its code. */
export interface ApiHandlers extends EventSource {
  /**
   * `body` is the parsed JSON as it came: the CNI side judges it and answers with a CNI error where it is wrong. `send`
   * is called at most once and resolves when the answer was handed to the kernel or the client is gone.
   */
  cni(body: unknown, send: (answer: CniAnswer) => Promise<void>): Promise<void>;
  /** Resolves when the delivery is durable. */
  cniConfirm(token: string): Promise<void>;
  status(): StatusAnswer | Promise<StatusAnswer>;
  /** Iterated slowly while the answer is written, so that 65,536 leases never stand in memory as one text. */
  leases(): Iterable<LeaseAnswer>;
  /** With `look` also whether the address is in use. */
  address(ip: Ip, look: boolean): AddressAnswer | Promise<AddressAnswer>;
  /** Releases an address by hand, unless it is in use. `send` is as for {@link cni}. */
  forgetLease(
    ip: Ip,
    wish: ForgetWish,
    send: (answer: ForgetAnswer) => Promise<void>,
  ): Promise<void>;
  readonly reservations: ReservationHandlers;
  /** Says which virtual machine a guest is. `send` is as for {@link cni}. */
  labelGuest(ip: Ip, vmID: string, send: (answer: LabelAnswer) => Promise<void>): Promise<void>;
  /** Compares the ledger with what is there, and mends the differences when asked to. */
  fsck(repair: boolean): Promise<FsckAnswer>;
  health(): HealthAnswer;
  ready(): HealthAnswer;
  /** Prometheus text exposition format 0.0.4. */
  metrics(): Promise<string>;
}
