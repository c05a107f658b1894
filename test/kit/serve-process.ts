// `cocoon-net serve` as a real process: started, killed, started again, and what its clients need to reach it.

import { join } from "node:path";
import { askSocket } from "./broker-process.ts";
import { type Running, run, start } from "./process.ts";
import { reservePort } from "./reserved-port.ts";
import { waitFor } from "./wait-for.ts";

export interface ServeProcess extends AsyncDisposable {
  /** With these `cocoon-net` and `kubectl` reach it as its operator. */
  readonly env: Record<string, string>;
  /** `https://…`, for everybody else. */
  readonly url: string;
  /** Its state folder's part for the server: tokens and certificates. */
  readonly files: string;
  pid(): number | undefined;
  /** Starts it (again) and waits until it is ready. */
  start(): Promise<void>;
  /** SIGKILL, and waits for its end. */
  kill(): Promise<void>;
}

/** `command` is cocoon-net; all files are within `folder`. */
export async function startServe(
  command: readonly string[],
  folder: string,
): Promise<ServeProcess> {
  const [state, socket] = [join(folder, "state"), join(folder, "serve.sock")];
  const reserved = reservePort();
  const { port } = reserved;
  const kubeconfig = join(folder, "kubeconfig");
  const settings = {
    COCOON_NET_STATE_DIR: state,
    COCOON_NET_SERVE_SOCKET: socket,
    COCOON_NET_LISTEN: `127.0.0.1:${port}`,
  };
  const env = { COCOON_NET_SERVER: socket, KUBECONFIG: kubeconfig, HOME: folder };
  let process: Running | undefined;
  const server: ServeProcess = {
    env,
    url: `https://127.0.0.1:${port}`,
    files: join(state, "serve"),
    pid: () => process?.pid,
    async start() {
      const started = start([...command, "serve"], { env: settings });
      process = started;
      const isReady = async () => {
        if (started.exit() !== undefined) throw new Error(`serve ended:\n${started.stderr()}`);
        const { status } = await askSocket(socket, "GET", "/readyz").catch(() => ({ status: 0 }));
        return status === 200;
      };
      await waitFor(isReady, { what: `a server that is ready:\n${started.stderr()}` });
    },
    async kill() {
      process?.kill("SIGKILL");
      await process?.exited;
    },
    async [Symbol.asyncDispose]() {
      await server.kill();
      reserved[Symbol.dispose]();
    },
  };
  await server.start();
  await run(["sh", "-c", '"$@" >"$KUBECONFIG"', "sh", ...command, "kubeconfig"], {
    env: { ...settings, KUBECONFIG: kubeconfig },
  });
  return server;
}
