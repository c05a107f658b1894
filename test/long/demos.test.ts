// The demos that `make test` leaves out: each succeeds and leaves the machine as it was.
import { test } from "vitest";
import { runDemo } from "#test/demo/run-demo.ts";

test.each<[string, ...string[]]>([
  ["demo-gke.sh"],
  ["demo-volcengine.sh"],
  ["demo-cluster.sh", "etcd"],
  ["demo-cluster.sh", "redis"],
  ["demo-reclaim.sh"],
  ["demo-pools.sh"],
])("%# %s succeeds and leaves nothing behind", (...command) => runDemo(command));
