// Who answers for an address on the bridge, asked as the gateway.

import type { Ip, Mac } from "#core/address/address.ts";
import { sharedRun } from "#core/shared-run.ts";
import { interfaceIndex } from "#broker/linux/libc.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { macOfLink } from "#broker/linux/nic-names.ts";
import { whoHas } from "#broker/linux/packets/arp-probe.ts";

export interface BridgeQuestionOptions {
  readonly netlink: Netlink;
  readonly bridge: string;
  /** The gateway of whoever has the address: who asks. */
  readonly gatewayOf: (ip: Ip) => Ip;
}

/** Asks for one IPv4 address; undefined when nobody answers. */
export type BridgeQuestion = (wanted: Ip) => Promise<Mac | undefined>;

/** Of the bridge as it is at each question: nobody answers where there is none. */
export function bridgeQuestion(options: BridgeQuestionOptions): BridgeQuestion {
  const { netlink, bridge, gatewayOf } = options;
  let own: { readonly link: number; readonly mac: Mac } | undefined;
  // Teardown asks for hundreds of addresses at once, and only a few netlink dumps may wait.
  const readBridge = sharedRun(async () => {
    const link = interfaceIndex(bridge);
    const mac = link === undefined ? undefined : await macOfLink(netlink, link);
    own = link === undefined || mac === undefined ? undefined : { link, mac };
  });
  return async (wanted) => {
    await readBridge();
    return own && whoHas({ ...own, wanted, sender: gatewayOf(wanted) });
  };
}
