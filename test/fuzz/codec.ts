// A process that fuzzes what reads packets and calls, guided by coverage; prints what it did as JSON, 1 when a promise broke.

import { argv, exit, stdout } from "node:process";
import { parseArgs } from "node:util";
import { type Random, randomFrom } from "#test/torture/random.ts";
import { checkCall } from "./check-call.ts";
import { checkPacket } from "./check-packet.ts";
import { type Call, confCorpus, makeCall } from "./confs.ts";
import { followCoverage } from "./coverage.ts";
import { type Ran, runGuided } from "./guided.ts";
import { checkIpv6Packet, ipv6Corpus, makeIpv6Packet } from "./ipv6-packets.ts";
import { minimize } from "./minimize.ts";
import { makePacket, packetCorpus } from "./packets.ts";
import { type Regression, keepRegression, readRegressions } from "./regressions.ts";

const SCENE = { server: [10, 207, 0, 1], network: [10, 207] } as const;
const PACKET_KINDS = {
  packet: {
    corpus: packetCorpus,
    make: (random: Random, seeds: readonly Uint8Array[]) => makePacket(random, seeds, SCENE),
    check: checkPacket,
  },
  ipv6: { corpus: ipv6Corpus, make: makeIpv6Packet, check: checkIpv6Packet },
};

const { values } = parseArgs({
  args: argv.slice(2),
  options: {
    seed: { type: "string", default: "1" },
    packets: { type: "string", default: "50000" },
    confs: { type: "string", default: "10000" },
  },
});
const seed = Number(values.seed);
for (const one of readRegressions()) {
  if (one.kind === "packet" || one.kind === "ipv6")
    PACKET_KINDS[one.kind].check(Uint8Array.from(Buffer.from(one.input, "hex")));
  if (one.kind === "call") checkCall(one.input);
}
using coverage = await followCoverage(["/broker/dhcp/", "/broker/dhcp6/", "/broker/cni/"]);
const packets = await fuzzPackets("packet", randomFrom(seed), Number(values.packets));
const ipv6 = await fuzzPackets("ipv6", randomFrom(seed + 2), Math.ceil(Number(values.packets) / 5));
const confs = await fuzzCalls(randomFrom(seed + 1), Number(values.confs));
const report = {
  seed,
  packets: summary(packets),
  ipv6: summary(ipv6),
  confs: summary(confs),
  covered: coverage.covered(),
};
stdout.write(`${JSON.stringify(report, undefined, 2)}\n`);
if ([packets, ipv6, confs].some(({ failure }) => failure !== undefined)) exit(1);

async function fuzzPackets(
  kind: keyof typeof PACKET_KINDS,
  random: Random,
  count: number,
): Promise<Ran<Uint8Array>> {
  const { corpus, make, check } = PACKET_KINDS[kind];
  const seeds = [...corpus];
  const ran = await runGuided({
    count,
    coverage,
    make: () => make(random, seeds),
    check,
    keep: (input) => seeds.push(input),
  });
  if (ran.failure !== undefined) {
    const fails = (bytes: readonly number[]) => throws(() => check(Uint8Array.from(bytes)));
    const least = minimize([...ran.failure.input], fails);
    tell({
      kind,
      input: Buffer.from(least).toString("hex"),
      why: why(ran.failure.error),
    });
  }
  return ran;
}

async function fuzzCalls(random: Random, count: number): Promise<Ran<Call>> {
  const seeds = confCorpus.map((conf) => JSON.stringify(conf));
  const ran = await runGuided({
    count,
    coverage,
    make: () => makeCall(random, seeds),
    check: checkCall,
    keep: ({ stdin }) => seeds.push(stdin),
  });
  if (ran.failure !== undefined) {
    const { input, error } = ran.failure;
    const least = minimize(input.stdin.split(""), (letters) =>
      throws(() => checkCall({ ...input, stdin: letters.join("") })),
    );
    tell({ kind: "call", input: { ...input, stdin: least.join("") }, why: why(error) });
  }
  return ran;
}

function tell(found: Regression): void {
  const path = keepRegression(`${found.kind}-${seed}`, found);
  stdout.write(`TEST_SEED=${seed}: ${found.why}\nThe least input that shows it: ${path}\n`);
}

function summary({ inputs, past, kept }: Ran<unknown>) {
  return { inputs, past, share: Number((past / inputs).toFixed(3)), kept };
}

function throws(work: () => unknown): boolean {
  try {
    work();
    return false;
  } catch {
    // Any broken promise counts: a shorter way to another one is as good.
    return true;
  }
}

const why = (error: unknown): string =>
  error instanceof Error ? error.message.slice(0, 500) : String(error);
