// Builds the containers' conflist for this host: from the installed plugins and the operator's additions.

import { type BrokerError, toBrokerError } from "#core/errors.ts";
import { isInImage } from "#state/image.ts";
import { chainedPlugins, withAdditions } from "./additions.ts";
import {
  type Conflist,
  type ContainerConflistOptions,
  OPTIONAL_PLUGINS,
  containerChain,
  containerConflist,
  containerNetwork,
} from "./conflist.ts";
import { probeVersions } from "./probe.ts";
import { readConflist } from "./write.ts";

export interface ContainerNetworkOptions extends Omit<ContainerConflistOptions, "plugins"> {
  readonly confFolder: string;
  readonly pluginFolders: readonly string[];
  /** The node is the pods' network in a Kubernetes cluster. */
  readonly kubernetes?: boolean;
}

export interface ContainerNetwork {
  readonly conflist: Conflist;
  /** A plugin in the existing file cannot be run. It stays in the chain, and containers fail until it is fixed. */
  readonly problem: BrokerError | undefined;
}

/** Throws a BrokerError when `bridge` or `cocoon-ipam` cannot be run, or the plugins share no CNI version. */
export async function buildContainerNetwork(
  options: ContainerNetworkOptions,
): Promise<ContainerNetwork> {
  const { confFolder, pluginFolders } = options;
  const wanted = OPTIONAL_PLUGINS.filter(
    ({ needsKubernetes }) => !needsKubernetes || options.kubernetes === true,
  );
  const [required, existing, ...optional] = await Promise.all([
    probeVersions(pluginFolders, containerChain),
    readConflist(confFolder, containerNetwork),
    ...wanted.map(({ type }) => probeVersions(pluginFolders, [type]).catch(() => [])),
  ]);
  const plugins = [...required, ...optional.flat()];
  const build = (): Conflist =>
    withAdditions(containerConflist({ ...options, plugins, daemonSet: isInImage() }), existing);
  let problem: BrokerError | undefined;
  // The conflist may offer only the CNI versions that the added plugins support too.
  for (const added of chainedPlugins(build())) {
    if (plugins.some(({ plugin }) => plugin === added)) continue;
    try {
      plugins.push(...(await probeVersions(pluginFolders, [added])));
    } catch (thrown) {
      problem ??= toBrokerError(thrown);
    }
  }
  return { conflist: build(), problem };
}
