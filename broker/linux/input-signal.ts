// Says when something has come on a socket that Node cannot wait for: the kernel sends SIGIO (fcntl(2)).

import { NONBLOCK, socketCalls } from "./libc.ts";
import { lastErrno } from "#io/libc-call.ts";
import { BrokerError } from "#core/errors.ts";

const F_SETFL = 4;
const F_SETOWN = 8;
const O_ASYNC = 0o20000;

export interface InputSignal extends Disposable {
  /** Asks for one call. What came before this is not told: read the socket afterwards. */
  arm(): void;
}

/** The signal does not say for which socket it is: `came` may be called when nothing has. For the main thread alone. */
export function signalInput(socket: number, came: () => void): InputSignal {
  let armed = false;
  const set = (flags: number) => {
    if (socketCalls.fcntl(socket, F_SETFL, flags) === 0) return;
    throw new BrokerError("system-failure", `cannot wait for a socket (errno ${lastErrno()})`);
  };
  const heard = () => {
    if (!armed) return;
    armed = false;
    set(NONBLOCK);
    came();
  };
  // Before the first signal: without a listener it ends the process.
  process.on("SIGIO", heard);
  socketCalls.fcntl(socket, F_SETOWN, process.pid);
  return {
    arm() {
      if (armed) return;
      armed = true;
      set(NONBLOCK | O_ASYNC);
    },
    [Symbol.dispose]() {
      armed = false;
      set(NONBLOCK);
      process.off("SIGIO", heard);
    },
  };
}
