// An address that has moved without a lease does not pin its subnet for ever.

import { expect, test, vi } from "vitest";
import { ip } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { DAY, MINUTE } from "#core/time.ts";
import { returnUnused } from "#broker/moves/return-addresses.ts";
import { moveAddress } from "#cluster/moves/make-move.ts";
import { settle } from "#cluster/settle.ts";
import { editHoldings, holdingsOf } from "#state/pool-holdings.ts";
import { ONE, SUBNET, TWO, at, begin } from "#test/kit/moving-guest.ts";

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
    undetached: never,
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

test("a cloud that does not take a freed address is reported, and asked again", async () => {
  await using world = await begin();
  const [one, two] = [world.nodes[0]!, world.nodes[1]!];
  await world.move(SPARE, TWO);
  await one.kill();
  await settle(world.store, [], [{ key: world.keys.block(SUBNET) }]);
  const { signal } = new AbortController();
  const refusal = new BrokerError("cloud-unavailable", "the cloud is down");
  const detach = vi.fn().mockRejectedValueOnce(refusal);
  const [undetached, returned] = [vi.fn(), vi.fn()];
  let file = two.pool();
  let now = 0;
  const returns = returnUnused({
    node: TWO,
    ledger: two.ledger,
    holdings: () => holdingsOf(file),
    owner: { write: async (change) => (file = editHoldings(change)(file)), settle: vi.fn() },
    ports: { isPresent: () => false, left: vi.fn() },
    joined: () => ({ central: world, member: two.joined, ended: signal }),
    cloud: { move: () => expect.unreachable("a move without a home"), detach },
    now: () => now,
    returned,
    homeless: vi.fn(),
    undetached,
  });
  for (now of [0, MINUTE]) await returns.begin(signal);
  expect([undetached.mock.calls, returned.mock.calls]).toEqual([[[[SPARE], refusal]], []]);
  await returns.begin(signal);
  expect(returned.mock.calls).toEqual([[SPARE, undefined]]);
});

test("a block whose key is lost for a moment, or in a new cluster's first seconds, keeps its addresses", async () => {
  await using world = await begin();
  const [one, two] = [world.nodes[0]!, world.nodes[1]!];
  await world.move(SPARE, TWO);
  await one.kill();
  const { store, keys } = world;
  const { key, value } = (await store.get([keys.block(SUBNET)]))[0]!;
  const { signal } = new AbortController();
  const returned = vi.fn();
  let file = two.pool();
  let now = 0;
  const returns = returnUnused({
    node: TWO,
    ledger: two.ledger,
    holdings: () => holdingsOf(file),
    owner: { write: async (change) => (file = editHoldings(change)(file)), settle: vi.fn() },
    ports: { isPresent: () => false, left: vi.fn() },
    joined: () => ({ central: world, member: two.joined, ended: signal }),
    now: () => now,
    returned,
    homeless: vi.fn(),
    undetached: vi.fn(),
  });
  async function lookAfter(...changes: { key: string; value?: string }[]) {
    if (changes.length > 0) await settle(store, [], changes);
    now += MINUTE;
    await returns.begin(signal);
  }

  await lookAfter({ key });
  await lookAfter({ key, value });
  await lookAfter({ key });
  await lookAfter({ key: keys.recovery, value: "{}" });
  await lookAfter();
  await lookAfter({ key: keys.recovery });
  expect(returned.mock.calls).toEqual([]);
  await lookAfter();
  expect(returned.mock.calls).toEqual([[SPARE, undefined]]);
});
