// Makes the demo node's web page reachable on the machine's loopback. The node has its own network namespace.
import { once } from "node:events";
import { type Socket, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";

const LOOPBACK = "127.0.0.1";
const MAX_CONNECTIONS = 64;

export interface WebRelay extends Disposable {
  /** The same inside and outside the node, so that the browser's Host header suits the broker. */
  readonly address: string;
}

/** Listens in the namespace `outside`. This process stays in the namespace `node` until the relay is disposed. */
export async function openWebRelay(
  outside: string,
  node: string,
  wantedPort: number,
): Promise<WebRelay> {
  const open = new Set<Socket>();
  const server = createServer((browser) => {
    open.add(browser);
    // Either side may close at any time. The browser then connects again.
    pipeline(browser, connect(browser.localPort ?? 0, LOOPBACK), browser, () =>
      open.delete(browser),
    );
  });
  server.maxConnections = MAX_CONNECTIONS;
  try {
    using _outside = enterNamespace(outside);
    await once(server.listen(wantedPort, LOOPBACK), "listening");
  } catch (cause) {
    throw new Error(`cannot serve the web page: ${String(cause)}. Set DEMO_PORT to a free port.`, {
      cause,
    });
  }
  const bound = server.address();
  const inside = enterNamespace(node);
  return {
    address: `${LOOPBACK}:${typeof bound === "object" ? bound?.port : bound}`,
    [Symbol.dispose]() {
      server.close();
      for (const browser of open) browser.destroy();
      inside[Symbol.dispose]();
    },
  };
}
