// Every query of the Grafana dashboard returns data from a real Prometheus that scrapes a real broker.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { stageNode } from "#test/operate/staged-node.ts";

const {
  panels,
}: { panels: { title: string; targets: { expr: string; legendFormat?: string }[] }[] } = JSON.parse(
  await readFile(new URL("../../packaging/dashboard.json", import.meta.url), "utf8"),
);

test("every panel shows a number, with the labels that its legend uses", async () => {
  await using folder = await temporaryFolder();
  await using staged = await stageNode({ daemon: ["--store", `embedded:${folder.path}/store`] });
  const { node } = staged;
  const config = join(folder.path, "prometheus.yaml");
  await writeFile(
    config,
    JSON.stringify({
      scrape_configs: [
        {
          job_name: "nodes",
          scrape_interval: "1s",
          static_configs: [{ targets: ["127.0.0.1:9092"] }],
        },
      ],
    }),
  );
  await using _prometheus = node.namespace.spawn([
    "prometheus",
    `--config.file=${config}`,
    `--storage.tsdb.path=${folder.path}/data`,
    "--web.listen-address=127.0.0.1:9090",
  ]);
  const get = (url: string) => node.namespace.exec(["busybox", "wget", "-Y", "off", "-qO-", url]);
  async function query(expr: string): Promise<{ metric: object; value: [number, string] }[]> {
    const filled = expr.replaceAll("$instance", ".+").replaceAll("$__rate_interval", "5m");
    return JSON.parse(
      await get(`http://127.0.0.1:9090/api/v1/query?query=${encodeURIComponent(filled)}`),
    ).data.result;
  }
  async function shown({ title, targets }: (typeof panels)[number]) {
    for (const { expr, legendFormat = "" } of targets) {
      const labels = [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, name]) => [
        name,
        expect.any(String),
      ]);
      await expect
        .poll(() => query(expr), { message: title, interval: 250 })
        .toContainEqual({
          metric: expect.objectContaining(Object.fromEntries(labels)),
          value: [expect.any(Number), expect.stringMatching(/^\d/)],
        });
    }
  }
  // A full pool has no forecast, and only a full one has refusals.
  const forecasts = panels.filter(({ title }) => title.includes("runs out"));
  for (const panel of forecasts) await shown(panel);
  await callPlugin(node, node.namespace.path, { verb: "DEL", id: "unknown" });
  await staged.fill();
  for (const panel of panels) if (!forecasts.includes(panel)) await shown(panel);

  expect(await get("http://127.0.0.1:9092/readyz")).toBe('{"ok":true}');
  const families = (await get("http://127.0.0.1:9092/metrics")).match(
    /^# TYPE (process|nodejs)_/gm,
  );
  expect(families).toHaveLength(31);
});
