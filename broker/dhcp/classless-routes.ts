// Classless static routes (RFC 3442): width, the significant octets of the destination, router.

import { type Ip, ipFromNumber, ipv4FromUint } from "#core/address/address.ts";
import { type Prefix, containsIp, prefixAddress, prefixOf } from "#core/address/prefix.ts";
import type { RouteSetting } from "#core/dhcp-values.ts";
import { type Shape, ipv4 } from "./option-shapes.ts";

/** A router of 0.0.0.0 says that the destination is on the link itself. */
export interface ClasslessRoute {
  readonly destination: Prefix;
  readonly router: Ip;
}

const MAX_WIDTH = 32;

export const classlessRoutes: Shape<readonly ClasslessRoute[]> = {
  decode(bytes) {
    const routes: ClasslessRoute[] = [];
    let at = 0;
    while (at < bytes.length) {
      const width = bytes[at] ?? 0;
      const octets = Math.ceil(width / 8);
      const end = at + 1 + octets + 4;
      if (width > MAX_WIDTH || end > bytes.length) return undefined;
      const router = ipv4.decode(bytes.subarray(end - 4, end));
      if (router === undefined) return undefined;
      routes.push({
        destination: destinationOf(bytes.subarray(at + 1, at + 1 + octets), width),
        router,
      });
      at = end;
    }
    return routes.length === 0 ? undefined : routes;
  },
  encode(routes) {
    const bytes: number[] = [];
    for (const { destination, router } of routes) {
      const address = ipv4.encode(prefixAddress(destination));
      bytes.push(destination.length, ...address.subarray(0, Math.ceil(destination.length / 8)));
      bytes.push(...ipv4.encode(router));
    }
    return Uint8Array.from(bytes);
  },
};

/** Whether a client in the subnet can reach the route's router. A client may refuse the whole lease for one that it cannot. */
export const isOnLink = ({ router }: RouteSetting, subnet: Prefix): boolean =>
  router === undefined || router === ipv4FromUint(0) || containsIp(subnet, router);

/** The routes of a client in the subnet, with a default route among them: clients that get option 121 ignore option 3. */
export function routesFor(
  settings: readonly RouteSetting[],
  subnet: Prefix,
  gateway: Ip,
): readonly ClasslessRoute[] {
  const routes = settings
    .filter((route) => isOnLink(route, subnet))
    .map(({ destination, router = gateway }) => ({ destination, router }));
  if (routes.length === 0 || routes.some(({ destination }) => destination.length === 0))
    return routes;
  return [{ destination: prefixOf(ipv4FromUint(0), 0), router: gateway }, ...routes];
}

/** A default route among the routes also applies to guests that do not request them. */
export const defaultRouter = (settings: readonly RouteSetting[], subnet: Prefix, gateway: Ip): Ip =>
  routesFor(settings, subnet, gateway).find(
    ({ destination, router }) => destination.length === 0 && router !== ipv4FromUint(0),
  )?.router ?? gateway;

function destinationOf(octets: Uint8Array, width: number): Prefix {
  let value = 0n;
  for (let index = 0; index < 4; index++) value = (value << 8n) | BigInt(octets[index] ?? 0);
  return prefixOf(ipFromNumber(4, value), width);
}
