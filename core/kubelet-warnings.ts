// Where a kubelet's settings promise more than the node's pool gives. Pure.

import { problemOf } from "#core/problems/table.ts";
import type { Report } from "#core/problems/row.ts";

export interface KubeletFacts {
  readonly maxPods: number | undefined;
  readonly isDualStack: boolean;
}

export function kubeletWarnings(
  { maxPods = 0, isDualStack }: KubeletFacts,
  poolSize: number,
): readonly Report[] {
  return [
    ...(maxPods > poolSize ? [problemOf("kubelet/max-pods", { maxPods, poolSize })] : []),
    ...(isDualStack ? [problemOf("kubelet/dual-stack")] : []),
  ];
}
