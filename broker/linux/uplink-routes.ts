// Source rules, tables and stand-in next hops of secondary NICs, and a guest agent's local routes, in the kernel.

import { macToBytes } from "#core/address/address.ts";
import { prefixAddress } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import {
  type AgentRoute,
  NEXT_HOP,
  type NextHop,
  RULE_PRIORITY,
  SLOT_LIMIT,
  type SourceRule,
  TABLE_BASE,
  type TableRoute,
  type UplinkChange,
  type UplinkPort,
} from "#broker/node/uplinks.ts";
import { whoHas } from "#broker/linux/packets/arp-probe.ts";
import {
  type NetlinkRequest,
  attribute,
  flag,
  messageType,
} from "#broker/linux/netlink/netlink-codec.ts";
import { NetlinkError, errno } from "#broker/linux/netlink/netlink-error.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { macOfLink } from "./nic-names.ts";
import {
  everyEntry,
  readPrefixRoute,
  readRule,
  routeRequest,
  ruleRequest,
} from "#broker/linux/netlink/policy-codec.ts";
import {
  LOCAL_TABLE,
  ROUTE_PROTOCOL,
  deleteNeighbour,
  nda,
  neighbourState,
  readNeighbour,
  routeType,
  scope,
} from "#broker/linux/netlink/route-codec.ts";

/** Google's guest agents mark their routes with this protocol. */
const AGENT = { table: LOCAL_TABLE, protocol: 66, type: routeType.local };
const ON_LINK = 4;

const isOurTable = (table: number): boolean =>
  table > TABLE_BASE && table <= TABLE_BASE + SLOT_LIMIT;

export function openUplinkRoutes(netlink: Netlink): UplinkPort {
  return {
    async observe() {
      const routes = await netlink.dump(messageType.getRoute, everyEntry(4), readPrefixRoute);
      const neighbours = await netlink.dump(messageType.getNeighbour, everyEntry(4), readNeighbour);
      const rules = await netlink.dump(messageType.getRule, everyEntry(4), readRule);
      return {
        rules: rules.flatMap(({ ours, source, inputLink = "", table }) =>
          ours && isOurTable(table) && source !== undefined ? { source, inputLink, table } : [],
        ),
        routes: routes
          .filter(({ table, protocol }) => isOurTable(table) && protocol === ROUTE_PROTOCOL)
          .map(({ type, gateway, destination, table, link }) => {
            const kind =
              type === routeType.throw ? "throw" : gateway === undefined ? "link" : "via";
            return { kind, destination, table, link };
          }),
        agentRoutes: routes.flatMap(({ table, protocol, type, destination, link }) =>
          table === AGENT.table && protocol === AGENT.protocol && type === AGENT.type && link !== 0
            ? { destination, link }
            : [],
        ),
        nextHops: neighbours.flatMap(({ ip, link, state, mac }) =>
          ip === NEXT_HOP && state === neighbourState.permanent && mac !== undefined
            ? { link, mac }
            : [],
        ),
      };
    },
    async apply(changes) {
      const answers = await netlink.request(changes.map(requestOf));
      return answers.map((error, index) => (isFine(error, changes[index]) ? undefined : error));
    },
    async resolve(link, gateway, sender) {
      const mac = await macOfLink(netlink, link);
      if (mac === undefined)
        throw new BrokerError("system-failure", `the NIC with index ${link} is gone`, {
          hint: "the broker retries when a link changes",
        });
      return whoHas({ link, mac, wanted: gateway, sender });
    },
  };
}

function requestOf(change: UplinkChange): NetlinkRequest {
  switch (change.change) {
    case "add-rule":
      return sourceRuleRequest("add", change.rule);
    case "delete-rule":
      return sourceRuleRequest("delete", change.rule);
    case "add-route":
      return tableRouteRequest("add", change.route);
    case "delete-route":
      return tableRouteRequest("delete", change.route);
    case "set-next-hop":
      return nextHopRequest("set", change.nextHop);
    case "delete-next-hop":
      return nextHopRequest("delete", change.nextHop);
    case "delete-agent-route":
      return deleteAgentRoute(change.route);
    default:
      return change satisfies never;
  }
}

const sourceRuleRequest = (op: "add" | "delete", rule: SourceRule): NetlinkRequest =>
  ruleRequest(
    op,
    { ...rule, priority: RULE_PRIORITY },
    `the source rule for ${rule.inputLink} and table ${rule.table}`,
  );

function tableRouteRequest(
  op: "add" | "delete",
  { kind, destination, table, link }: TableRoute,
): NetlinkRequest {
  const fields = {
    throw: { type: routeType.throw },
    link: { link, scope: scope.link },
    via: { link, flags: ON_LINK, gateway: NEXT_HOP },
  }[kind];
  const what = `${op} the ${kind} route to ${prefixAddress(destination)} in table ${table}`;
  return routeRequest(op, { destination, table, ...fields }, what);
}

function nextHopRequest(op: "set" | "delete", { link, mac }: NextHop): NetlinkRequest {
  const deletion = {
    ...deleteNeighbour(NEXT_HOP, link),
    what: `${op} the neighbour ${NEXT_HOP} of link ${link}`,
  };
  if (op === "delete") return deletion;
  const body = Buffer.concat([deletion.body, attribute(nda.mac, macToBytes(mac))]);
  return { ...deletion, type: messageType.newNeighbour, flags: flag.create | flag.replace, body };
}

const deleteAgentRoute = (route: AgentRoute): NetlinkRequest =>
  routeRequest(
    "delete",
    { ...route, ...AGENT, scope: scope.nowhere },
    `delete the guest agent's local route to ${prefixAddress(route.destination)}`,
  );

/** Adding what stands and deleting what is gone count as done. */
function isFine(error: Error | undefined, change: UplinkChange | undefined): boolean {
  if (error === undefined) return true;
  if (!(error instanceof NetlinkError) || change === undefined) return false;
  return change.change.startsWith("delete-")
    ? gone.includes(error.errno)
    : error.errno === errno.exists;
}
const gone: readonly number[] = [errno.noProcess, errno.notFound, errno.noDevice];
