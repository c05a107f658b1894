// Tells systemd how the broker is (sd_notify(3)): ready, status, alive, stopping.

import type { Logger } from "pino";
import { notifyEnvironment } from "#config/load.ts";

export interface Notifier {
  ready(status: string): void;
  status(text: string): void;
  /** Sends WATCHDOG=1 at half the time that systemd allows, as long as `healthy` says so. */
  startWatchdog(healthy: () => boolean): void;
  stopping(): void;
  /** Has systemd keep a copy of the descriptor. The next process gets it under this name, unless the service was stopped. */
  readonly store: (name: string, fd: number) => void;
  /** Ends the watchdog. */
  close(): void;
}

/** Sends one datagram to a Unix socket, and answers with what went wrong, if anything. */
export type SendDatagram = (path: string, text: string, fd?: number) => string | undefined;

/** Without a socket every method does nothing. `onError` hears once of each kind of failure; the service goes on. */
export function createNotifier(options: {
  readonly sendDatagram: SendDatagram;
  readonly socket?: string;
  readonly watchdogMicroseconds?: number;
  readonly onError: (message: string) => void;
}): Notifier {
  const told = new Set<string>();
  const send = (message: string, fd?: number): void => {
    if (options.socket === undefined) return;
    const fault = options.sendDatagram(options.socket, message, fd);
    if (fault === undefined || told.has(fault)) return;
    told.add(fault);
    options.onError(`cannot notify systemd on ${options.socket}: ${fault}`);
  };
  let watchdog: NodeJS.Timeout | undefined;
  return {
    ready: (status) => send(`READY=1\nSTATUS=${oneLine(status)}`),
    status: (text) => send(`STATUS=${oneLine(text)}`),
    startWatchdog(healthy) {
      if (options.socket === undefined || options.watchdogMicroseconds === undefined) return;
      clearInterval(watchdog);
      const half = Math.max(1, Math.floor(options.watchdogMicroseconds / 2_000));
      watchdog = setInterval(() => healthy() && send("WATCHDOG=1"), half);
      watchdog.unref();
    },
    stopping: () => send("STOPPING=1\nSTATUS=stopping"),
    // systemd would otherwise close a socket whose queue has overflowed.
    store: (name, fd) => send(`FDSTORE=1\nFDNAME=${name}\nFDPOLL=0`, fd),
    close() {
      clearInterval(watchdog);
    },
  };
}

const oneLine = (text: string): string => text.replaceAll(/\s+/g, " ").slice(0, 512);

/** The one of this process, as systemd started it; nothing is told outside systemd. */
export const openNotifier = (sendDatagram: SendDatagram, log: Pick<Logger, "warn">): Notifier =>
  createNotifier({
    ...notifyEnvironment(),
    sendDatagram,
    onError: (message) => log.warn(message),
  });
