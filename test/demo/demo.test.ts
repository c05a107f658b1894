// The demos as the README names them: each succeeds, and the machine is as it was.
import { test } from "vitest";
import { runDemo } from "./run-demo.ts";

test.each([
  { what: "demo.sh", with: "a virtual machine", DEMO_VM: "1" },
  { what: "demo-pools.sh", with: "kubectl and two tenants", DEMO_VM: "0" },
])("$what with $with succeeds and leaves nothing behind", ({ what, DEMO_VM }) =>
  runDemo([what], DEMO_VM),
);
