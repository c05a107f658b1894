// Finds the CNI networks that let another allocator give out addresses on our bridge, or that lead to the broker. Pure.

/** The bridge of the bridge plugin, and so of flannel, unless a configuration names another. */
const DEFAULT_BRIDGE = "cni0";

type Json = Readonly<Record<string, unknown>>;
const objectOf = (value: unknown): Json =>
  typeof value === "object" && value !== null ? (value as Json) : {};

/** The bridge on which a plugin of the configuration gives addresses that do not come from the broker. */
export function foreignBridgeOf(configuration: unknown): string | undefined {
  const { plugins } = objectOf(configuration);
  for (const plugin of (Array.isArray(plugins) ? plugins : [configuration]).map(objectOf)) {
    const isFlannel = plugin["type"] === "flannel";
    const { type = "bridge", bridge = DEFAULT_BRIDGE } = isFlannel
      ? objectOf(plugin["delegate"])
      : { type: "", ...plugin };
    const allocator = objectOf(plugin["ipam"])["type"] ?? (isFlannel ? "host-local" : undefined);
    const isForeign = ![undefined, "", "cocoon-ipam", "dhcp"].some((own) => own === allocator);
    if (type === "bridge" && typeof bridge === "string" && isForeign) return bridge;
  }
  return undefined;
}

/**
 * `broker`: the configuration holds our plugin, or is Multus and names our network. `next`: it is Multus without a fixed
 * network, which delegates to the next file.
 */
export function delegationOf(configuration: unknown): "broker" | "next" | undefined {
  const text = JSON.stringify(configuration);
  if (text.includes('"type":"cocoon-ipam"')) return "broker";
  if (!/"type":"multus(-shim)?"/.test(text)) return undefined;
  const network = /"clusterNetwork":"([^"]+)"/.exec(text)?.[1];
  if (network !== undefined) return network.includes("cocoon-net") ? "broker" : undefined;
  return text.includes('"delegates":[{') ? undefined : "next";
}
