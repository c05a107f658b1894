// An environment variable is honoured or reported.

import { expect, test } from "vitest";
import { loadConfig } from "#config/load.ts";
import { MAIN } from "#test/cli/run-command.ts";
import { attempt } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("an empty variable disables a socket, as an empty flag does", async () => {
  const environment = { COCOON_NET_CONTROL_SOCKET: "", COCOON_NET_COCOON_SOCKET: "" };
  const config = await loadConfig({ environment, readFile: () => undefined });
  expect([config.controlSocket, config.cocoonSocket]).toEqual(["", ""]);
});

test("an unknown variable causes a warning without its value, and the command succeeds", async () => {
  await using folder = await temporaryFolder();
  const env = {
    COCOON_NET_BRIGDE: "secret",
    COCOON_NET_DRY_RUN: "1",
    cocoon_net_dns: "192.0.2.53",
    COCOON_NET_CONFIG: "",
    COCOON_NET_STATE_DIR: folder.path,
    COCOON_NET_SERVE_SERVICE_HOST: "192.0.2.1",
    COCOON_NET_SERVE_SERVICE_PORT_HTTPS: "443",
    COCOON_NET_SERVE_PORT: "tcp://192.0.2.1:443",
    COCOON_NET_SERVE_PORT_443_TCP_PROTO: "tcp",
  };
  const { code, stdout, stderr } = await attempt(
    [process.execPath, MAIN, "config", "check", "-o", "json"],
    { env },
  );
  expect([code, JSON.parse(stdout).valid]).toEqual([0, true]);
  expect(stderr.trimEnd().split("\n")).toEqual([
    'warning: unknown variable "COCOON_NET_BRIGDE" is ignored; did you mean COCOON_NET_BRIDGE?',
    'warning: unknown variable "COCOON_NET_DRY_RUN" is ignored; docs/reference/config.md lists every variable',
    'warning: unknown variable "cocoon_net_dns" is ignored; did you mean COCOON_NET_DNS?',
  ]);
});
