// What iproute2 shows of links: state, counters, tc filters and queues. Only commands that diagnose use it.

import { runCommand } from "./command.ts";

interface Counters {
  readonly packets: number;
  readonly dropped: number;
  readonly errors: number;
}

/** The fields of `ip -json -details -statistics link` that we read. */
export interface LinkFacts {
  readonly ifindex: number;
  readonly ifname: string;
  /** The index of a veth's peer. */
  readonly link_index?: number;
  readonly flags: readonly string[];
  readonly mtu: number;
  readonly address?: string;
  readonly master?: string;
  readonly xdp?: object;
  readonly stats64?: { readonly rx: Counters; readonly tx: Counters };
  readonly link_type?: string;
  readonly linkinfo?: {
    readonly info_kind?: string;
    readonly info_data?: { readonly stp_state?: number; readonly vlan_filtering?: number };
    readonly info_slave_data?: { readonly state?: string; readonly locked?: boolean };
  };
}

/** All links, or the named one. `ip` starts at once, in the namespace of the calling thread. */
export async function readLinks(name?: string): Promise<readonly LinkFacts[]> {
  const only = name === undefined ? [] : ["dev", name];
  return JSON.parse(
    await runCommand("ip", ["-json", "-details", "-stats", "link", "show", ...only]),
  );
}

/** The lines that a command prints, with single spaces. None if it fails: the fact is then unknown. */
export async function linesFrom(program: string, ...words: string[]): Promise<readonly string[]> {
  const text = await runCommand(program, words).catch(() => "");
  return text.split("\n").flatMap((line) => line.trim().replaceAll(/\s+/g, " ") || []);
}

/** Each tc filter with its actions, such as `pref 1 u32 match 00000000/00000000 at 0 gact action drop`. */
export async function readFilters(
  link: string,
  direction: "ingress" | "egress" | "root",
): Promise<readonly string[]> {
  const lines = await linesFrom("tc", "filter", "show", "dev", link, direction);
  return lines
    .filter((line) => !/^(index|random|used_hw)/.test(line))
    .join(" ")
    .split(/(?:^| )filter (?:parent \S+ )?/)
    .filter((filter) => / (handle|order) /.test(filter))
    .map((filter) =>
      filter.replaceAll(
        / (chain 0|fh \S+ order .*? bkt \d+|terminal|flowid|not_in_hw|action order \d+:)/g,
        "",
      ),
    );
}

export interface Queue {
  /** Such as `pfifo 8001: root limit 0p`. */
  readonly text: string;
  readonly sent: number;
  readonly dropped: number;
  readonly waiting: number;
}

export async function readQueues(link: string): Promise<readonly Queue[]> {
  const text = (await linesFrom("tc", "-s", "qdisc", "show", "dev", link)).join("\n");
  return [...text.matchAll(/^qdisc (.*)\n.* (\d+) pkt .*dropped (\d+).*\nbacklog \S+ (\d+)p/gm)]
    .filter(([, queue = ""]) => !/^(noqueue|clsact|ingress) /.test(queue))
    .map(([, queue = "", sent, dropped, waiting]) => ({
      text: queue.replace(/ refcnt \d+/, ""),
      sent: Number(sent),
      dropped: Number(dropped),
      waiting: Number(waiting),
    }));
}
