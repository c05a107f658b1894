// Detects that this program runs from the broker's container image, where it cannot see the host's files.

import { existsSync } from "node:fs";

/** The standard CNI plugins that the image brings. No package has this folder. */
export const IMAGE_PLUGINS = "/usr/lib/cocoon-net/cni";

export const isInImage = (): boolean => existsSync(IMAGE_PLUGINS);

/** The host's root folder. The DaemonSet's pod shares the host's processes. */
export const hostRoot = (): string => (isInImage() ? "/proc/1/root" : "/");

/** A container without the host's processes is its own process 1, so {@link hostRoot} is the image. */
export const isHostHidden = (): boolean => existsSync(hostRoot() + IMAGE_PLUGINS);

export const hasKubelet = (): boolean => isInImage() || existsSync("/var/lib/kubelet/pods");
