// When leases.json is written, on a simulated clock.

import { expect, onTestFinished, test, vi } from "vitest";
import { ip } from "#core/address/address.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { settle } from "#test/kit/leasing-on.ts";
import { noMirror, servicesOn } from "#test/kit/services-on.ts";

async function advance(milliseconds: number) {
  for (let passed = 0; passed < milliseconds; passed += 10) {
    vi.advanceTimersByTime(10);
    await settle();
  }
}

test.each([10, 700])(
  "the write for each VM begins within 50 ms, where a write takes %i ms",
  async (duration) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    const stop = new AbortController();
    onTestFinished(() => {
      stop.abort();
      vi.useRealTimers();
    });
    let rows = 0;
    const write = (entries: readonly unknown[]) => {
      rows = entries.length;
      return new Promise<string>((resolve) => setTimeout(() => resolve(""), duration));
    };
    const { vms, mirroring } = servicesOn({
      mirror: { ...noMirror, digest: (entries) => String(entries.length), write },
    });
    void mirroring.run(stop.signal);
    await advance(20);
    for (const guest of [1, 2, 3]) {
      await vms.bind({
        mac: mac(guest),
        ip: ip(`10.9.0.${guest + 1}`),
        mode: "selecting",
        seconds: 3_600,
      });
      await advance(50);
      expect(rows).toBe(guest);
      await advance(duration);
    }
  },
);

test("VMs that keep coming postpone the write, but it begins within 90 ms", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    vi.useRealTimers();
  });
  const write = vi.fn<() => Promise<string>>(async () => "");
  const { vms, mirroring } = servicesOn({ mirror: { ...noMirror, write } });
  void mirroring.run(stop.signal);
  await advance(20);
  const writes: number[] = [];
  for (let guest = 1; guest <= 9; guest++) {
    const address = ip(`10.9.0.${guest + 1}`);
    await vms.bind({ mac: mac(guest), ip: address, mode: "selecting", seconds: 3_600 });
    await advance(10);
    writes.push(write.mock.calls.length);
  }
  expect([writes[5], writes[8]]).toEqual([0, 1]);
});
