// `reserve --list` and `--remove` take a MAC where they take an address.

import { expect, test } from "vitest";
import { startNode } from "#test/kit/serving-node.ts";

test("a reservation is listed and removed by its MAC, however it is typed", async () => {
  await using node = await startNode();
  const reserve = (...words: string[]) => node.cocoonNet("reserve", ...words);
  const ip = (await reserve("--mac", "52:54:00:aa:bb:01")).trim();
  const other = (await reserve("--mac", "52:54:00:aa:bb:02")).trim();
  const listed = async (...words: string[]) =>
    JSON.parse(await reserve("--list", "-o", "json", ...words));
  expect(await listed("52:54:00:aa:bb:01")).toMatchObject([{ ip }]);
  await expect(
    reserve("--remove", "52:54:00:aa:bb:01", "--mac", "52:54:00:aa:bb:02"),
  ).rejects.toThrow("no reservation matches");
  expect(await reserve("--remove", "52-54-00-AA-BB-01")).toContain(`${ip} is no longer reserved`);
  expect(await listed()).toMatchObject([{ ip: other }]);
});
