// docs/kubernetes.md on a real dual-stack cluster, with the distribution's containerd and the image's CNI plugins.

import { testClusterLife } from "#test/kubernetes/lab/cluster-life.ts";

// test/long/kubernetes-containerd-2.test.ts has a cluster without IPv6.
testClusterLife(undefined, true);
