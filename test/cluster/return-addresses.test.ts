// An address that has moved without a lease does not pin its subnet for ever.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { DAY } from "#core/time.ts";
import { returnUnused } from "#broker/moves/return-addresses.ts";
import { moveAddress } from "#cluster/moves/make-move.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { ONE, TWO, at, begin } from "#test/kit/moving-guest.ts";

const SPARE = ip("10.1.1.3");

test("it returns after a day, unless it is in use by then", async () => {
  await using world = await begin();
  const two = world.nodes[1]!;
  await world.move(SPARE, TWO);
  const { signal } = new AbortController();
  const options = { central: world, hands: world.hands, period: 5, began: () => undefined, signal };
  const goHome = (address: typeof SPARE, to: string) =>
    moveAddress({ ...options, now: () => 0 }, { ip: address, to, unused: true });
  const never = () => expect.unreachable("a step for a block without a node");
  let now = 0;
  const returns = returnUnused({
    node: TWO,
    ledger: two.ledger,
    holdings: () => holdingsOf(two.pool()),
    owner: { write: never, settle: never },
    ports: { isPresent: never, left: never },
    joined: () => ({ central: world, member: two.joined, ended: signal }),
    cloud: { move: goHome, detach: never },
    now: () => now,
    returned: never,
    homeless: () => undefined,
  });
  for (now of [0, DAY - 1]) await returns.begin(signal);
  expect(world.holders(SPARE)).toEqual(at(TWO));
  now = DAY;
  await returns.begin(signal);
  expect(world.holders(SPARE)).toEqual(at(ONE));

  const leased = ip("10.1.1.2");
  await world.move(leased, TWO);
  await expect(goHome(leased, ONE)).rejects.toThrow("it is in use again");
});
