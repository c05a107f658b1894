// doctor --traffic SUBJECT names the means by which a VM or pod was cut off, and no other cause.

import { beforeAll, expect, test } from "vitest";
import { everyNth, oneOf } from "#test/kit/sweep.ts";
import { type Lab, MEANS, TARGET, causeOf, startLab } from "./cut-off.ts";

let lab: Lab;
beforeAll(async () => {
  lab = await startLab();
  return () => lab[Symbol.asyncDispose]();
});

test.each(everyNth(9, MEANS))("$name", async (means) => {
  for (const guest of oneOf([lab.vm, lab.pod])) {
    await expect.poll(() => lab.reaches(guest)).toBe(true);
    await lab.sh(means.cut, guest);
    try {
      expect(await lab.reaches(guest)).toBe(false);
      const { code, faults } = await lab.trace(guest.name, "--to", TARGET);
      expect(faults).not.toEqual([]);
      for (const { detail, inferred } of faults) {
        expect(detail).toMatch(causeOf(means, guest));
        expect([inferred, detail.includes("inferred")], detail).toEqual([
          !means.isObserved,
          !means.isObserved,
        ]);
        for (const other of MEANS.filter(
          ({ cause }) => !cause.includes(" ops,") && cause !== means.cause,
        ))
          expect(detail).not.toMatch(causeOf(other, guest));
      }
      expect(code).toBe(7);
    } finally {
      await lab.sh(means.mend, guest);
    }
  }
});
