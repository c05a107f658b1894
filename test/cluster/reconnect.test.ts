// How long a node waits before it connects to the store again.

import { expect, test } from "vitest";
import { BrokerError } from "#core/errors.ts";
import { reconnectWait } from "#broker/cluster/membership.ts";

const lost = new BrokerError("store-refused", "the store went back");
const away = new BrokerError("store-unavailable", "no answer");

test.each([
  ["a first refusal", lost, undefined, 10, 250],
  ["a store that stays away", away, away, 10, 250],
  ["a second loss on a connection that worked", lost, lost, 20_000, 250],
  ["a refusal that is repeated at once", lost, lost, 10, 5_000],
])("after %s", (_, error, before, lasted, least) => {
  expect(reconnectWait(error, before, lasted)[0]).toBe(least);
});
