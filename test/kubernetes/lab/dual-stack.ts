// The IPv6 side of a dual-stack lab. IPv6 is its first family, so every Service without `ipFamilies` has only IPv6.

import { ipv6Of, ROUTER } from "./control-plane.ts";
import { ADDRESSES, type Lab } from "./lab.ts";
import { IPV6_PORTS, NODES, addressesOf, ask } from "./traffic.ts";

/** Tries the pods' IPv6 paths from both nodes. Returns those whose server or source address is wrong. */
export async function wrongIpv6Paths(lab: Lab): Promise<string[]> {
  const at = await addressesOf(lab, 6);
  const url = (address = "unknown", port: number = IPV6_PORTS.server) => `[${address}]:${port}`;
  const router = ipv6Of(ROUTER);
  const wrong: string[] = [];
  for (const [here, there] of [NODES, ["two", "one"]] as const) {
    const [node, pod] = [ipv6Of(ADDRESSES[here]), `pod-${here}`];
    const paths: (readonly [from: string, target: string, answer: string])[] = [
      ...NODES.flatMap((end) =>
        [`web-${end}`, `service/web6-${end}`].map(
          (name) => [pod, url(at[name]), `web-${end} saw [${at[pod]}]`] as const,
        ),
      ),
      [pod, url(router), `outside saw [${node}]`],
      [here, url(at[`web-${there}`]), `web-${there} saw [${node}]`],
      ["outside", url(node, IPV6_PORTS[here]), `web-${here} saw [${router}]`],
      ["outside", url(node, IPV6_PORTS.host), `web-${here} saw [${router}]`],
    ];
    await Promise.all(
      paths.map(async ([from, target, expected]) => {
        const answer = await ask(lab, from, target);
        if (answer !== expected) wrong.push(`${from} to ${target}: ${answer}, not ${expected}`);
      }),
    );
    const connect = `busybox nc -w 3 ${at["service/kubernetes"]} 443`;
    if ((await lab.control.trySh(`kubectl exec ${pod} -- ${connect}`)).code !== 0)
      wrong.push(`${pod} to the API server: no answer`);
  }
  return wrong;
}
