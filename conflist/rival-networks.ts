// Finds the CNI networks that let another allocator give out addresses on our bridge. Pure.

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
