// Finds a link by its name, and puts it on a bridge or takes it off, over rtnetlink.

import type { PortPlugs } from "#broker/node/port-kernel.ts";
import { AF_INET } from "#broker/linux/libc.ts";
import {
  everyAddress,
  link,
  linkQuestion,
  readAddress,
  readLink,
  setLink,
} from "#broker/linux/netlink/link-codec.ts";
import { NetlinkCalls, check, protocol } from "#broker/linux/netlink/netlink-calls.ts";
import { attribute, flag, messageType, text, uint32 } from "#broker/linux/netlink/netlink-codec.ts";
import { errno } from "#broker/linux/netlink/netlink-error.ts";

export function openPortPlugs(): PortPlugs & Disposable {
  const calls = new NetlinkCalls(protocol.route);
  return {
    find(name) {
      let found: ReturnType<typeof readLink>;
      const question = Buffer.concat([linkQuestion(0), attribute(link.name, text(name))]);
      const code = calls.call(messageType.getLink, 0, question, (message) => {
        found ??= readLink(message);
      });
      check(code, `read the interface ${name}`, [errno.noDevice]);
      return found;
    },
    hasAddress(index) {
      let isFound = false;
      const question = everyAddress().fill(AF_INET, 0, 1);
      const code = calls.call(messageType.getAddress, flag.dump, question, (message) => {
        isFound ||= readAddress(message)?.link === index;
      });
      check(code, "read the host's addresses");
      return isFound;
    },
    setMaster({ name, index }, master) {
      const { type, flags, body } = setLink(name, index, {});
      const request = Buffer.concat([body, attribute(link.master, uint32(master ?? 0))]);
      const code = calls.call(type, flags, request);
      if (master === undefined) check(code, `take ${name} off the bridge`, [errno.noDevice]);
      else check(code, `put ${name} on the bridge`);
    },
    setUp({ name, index }) {
      const { type, flags, body, what } = setLink(name, index, { up: true });
      check(calls.call(type, flags, body), what);
    },
    [Symbol.dispose]: () => calls[Symbol.dispose](),
  };
}
