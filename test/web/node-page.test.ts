// The node's page in Chromium, against a real broker: the operator's five questions, and every state of the page.

import { expect, test } from "vitest";
import { COCOON_IPAM } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { addressOf, callEnvironment, callPlugin, confText } from "#test/kit/plugin-call.ts";
import { runPlugin } from "#test/kit/plugin-process.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { audit, openBrowser, openPage } from "./browser.ts";

const URL = "http://127.0.0.1:8080/";
const daemon = ["--web-addr", ":8080"];
const MARKUP = "<img>";

test("the page answers the five questions", async () => {
  await using node = await startNode({ subnet: "172.20.7.0/25", daemon });
  await using net = await namespaces("pods");
  await using browser = await openBrowser(node);
  const { page, faults } = await openPage(browser, URL);
  const text = (selector: string) => expect.poll(() => page.locator(selector).innerText());
  const addPod = async (id: string, name = id) => {
    const env = {
      ...callEnvironment(net.pods.path, { verb: "ADD", id }),
      CNI_ARGS: `IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=${name}`,
    };
    return addressOf(await runPlugin(COCOON_IPAM, { env, stdin: confText(node, { verb: "ADD" }) }));
  };
  const addHolders = async (from: number, to: number) => {
    const ips = [];
    for (let n = from; n < to; n++)
      if (n % 7 === 3) await node.vms.boot(client(n));
      else ips.push(await addPod(`web-${n}`));
    await configure(ips);
  };
  // The broker releases an address that its pod does not use.
  await net.pods.exec(["ip", "link", "add", "eth0", "type", "veth", "peer", "name", "peer0"]);
  const configure = (ips: string[]) =>
    net.pods.exec(["sh", "-c", 'for ip; do ip address add "$ip" dev eth0; done', "sh", ...ips]);

  // Is the node well?
  await text("h1").toBe("All is well");
  await text("main").toContain("No address is in use");
  await text(".legend").toContain("125 free");
  expect(await audit(page, "empty")).toEqual([]);

  // Where is db-0?
  const [database, job] = [await addPod("db-0"), await addPod("job-1")];
  await configure([database, job]);
  const then = Math.ceil(Date.now() / 1_000) * 1_000 + 1_000;
  await addHolders(2, 80);
  await page.keyboard.press("/");
  await page.keyboard.type("DB-0");
  await text("#details").toMatch(new RegExp(`^shop/db-0\\s+Address\\s+${database}\\s`));
  expect(await page.locator('.shapes [data-faded="false"]').count()).toBe(1);
  await page.getByRole("searchbox").fill("");

  // Who had this address at that time?
  await expect.poll(Date.now).toBeGreaterThan(then + 1_000);
  await callPlugin(node, net.pods.path, { verb: "DEL", id: "job-1" });
  await net.pods.exec(["ip", "address", "del", `${job}/32`, "dev", "eth0"]);
  for (let step = 0; step < 4; step++) await page.getByRole("application").press("ArrowRight");
  await text("#details").toMatch(/Past leases\s+shop\/job-1\s+(today|yesterday)\s/);
  await text("#details").toContain("cooling down");
  await page
    .getByLabel("Exact time")
    .fill(new Date(then).toISOString().replace(/(:00)?\.000Z/, ""));
  await text("#details").toMatch(/^shop\/job-1.*Kind\s+pod.*Until/s);
  await page.getByRole("slider").press("Home");
  await text("main").toContain("The history does not reach back");
  await page.getByRole("button", { name: "Now" }).click();
  await page.locator(`[title="${database}"]`).click();
  await text("#details").toContain("shop/db-0");
  expect(await audit(page, "normal")).toEqual([]);

  // When will the pool run out, and how do I enlarge it?
  await configure([await addPod("markup", MARKUP)]);
  await addHolders(80, 125);
  await text(".health").toMatch(/125 of 125.*full.*cocoon-net pool add/s);
  await page.emulateMedia({ colorScheme: "dark" });
  expect(await audit(page, "full")).toEqual([]);

  // Why has this VM no address?
  for (let n = 200; n < 210; n++) await node.vms.send({ type: "discover", mac: client(n) });
  await text(".health").toMatch(/^11 things.*8 more/s);
  await text(".health").not.toContain(client(200));
  await page.getByRole("searchbox").fill(client(200));
  await text(".health").toContain(client(200));
  await page.getByRole("searchbox").fill("<img");
  await text("#details h2").toBe(`shop/${MARKUP}`);
  expect(await page.locator("img").count()).toBe(0);
  await page.setViewportSize({ width: 380, height: 1300 });
  expect(await audit(page, "troubled")).toEqual([]);

  await node.broker.kill();
  await text("h1").toBe("Connection lost");
  await node.broker.start();
  await text(".connection").toBe("live");
  expect(faults).toEqual([]);
});

test("a broken VM and a stopped one stand out, and a problem leads to its VM", async () => {
  await using node = await startNode({ subnet: "10.94.0.0/26", daemon });
  await using browser = await openBrowser(node);
  const ips: string[] = [];
  for (const [n, name] of ["web", "db", "batch"].entries()) {
    await node.cocoonNet("vm", "set", name, "--mac", client(n + 1));
    ips.push(await node.vms.boot(client(n + 1)));
  }
  node.vms.unplug(client(3));
  const port = node.vms.plug(client(2)).name;
  await node.namespace.exec(["ip", "link", "set", port, "nomaster"]);
  const { page, faults } = await openPage(browser, URL);
  await page.getByRole("link", { name: "Show db" }).click();
  await expect.poll(() => page.locator("#details").innerText()).toMatch(/^db\s.*Problem\s+VM db /s);
  const shapes = () =>
    Promise.all(ips.map((ip) => page.locator(`[title="${ip}"]`).getAttribute("class")));
  await expect.poll(shapes).toEqual(["cell vm", "cell broken", "cell stopped"]);
  expect(await page.getByRole("table").innerText()).toMatch(
    /Kind\s+State.*VM\s+running.*VM\s+has a problem.*VM\s+gone/s,
  );
  expect([...faults, ...(await audit(page, "broken"))]).toEqual([]);
});

test("a /16 is one canvas, and a click selects an address", async () => {
  await using node = await startNode({ subnet: "10.94.0.0/16", daemon });
  await using browser = await openBrowser(node);
  await node.vms.boot(client(1));
  const { page, faults } = await openPage(browser, URL);
  await page.locator("canvas").click();
  await expect.poll(() => page.locator("#details").innerText()).toMatch(/^10\.94\.12\d\..*free/s);
  const colours = await page.evaluate(
    `[...new Uint32Array(document.querySelector("canvas").getContext("2d").getImageData(1, 0, 3, 1).data.buffer)]`,
  );
  expect(new Set(colours as number[]).size, "gateway, VM and free address").toBe(3);
  expect([...faults, ...(await audit(page, "large"))]).toEqual([]);
});
