// Chromium inside a network namespace, and the checks that every state of the page must pass.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import axe from "axe-core";
import { type Browser, type Page, chromium } from "playwright-core";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";

const PATIENCE_MS = 120_000;

export async function openBrowser({
  namespace,
  folder,
}: {
  namespace: NetworkNamespace;
  folder: string;
}): Promise<Browser> {
  const executablePath = join(folder, "browser");
  await writeFile(
    executablePath,
    `#!/bin/sh\nexec nsenter --net='${namespace.path}' chromium "$@"\n`,
    { mode: 0o755 },
  );
  return chromium.launch({ executablePath, args: ["--disable-gpu", "--no-proxy-server"] });
}

/** `faults` collects script errors, violations of the content policy and requests to other servers. */
export async function openPage(browser: Browser, url: string) {
  const page = await browser.newPage({
    viewport: { width: 1200, height: 600 },
    timezoneId: "UTC",
    locale: "en-GB",
    ignoreHTTPSErrors: true,
  });
  const faults: string[] = [];
  page.setDefaultTimeout(PATIENCE_MS);
  page.on("pageerror", ({ message }) => faults.push(message));
  page.on("console", (line) => /Content.Security/.test(line.text()) && faults.push(line.text()));
  page.on("request", (request) => request.url().startsWith(url) || faults.push(request.url()));
  await page.goto(url);
  return { page, faults };
}

/** Accessibility violations and sideways overflow. With `SCREENSHOTS=folder` it also saves a picture. */
export async function audit(page: Page, state: string): Promise<string[]> {
  const folder = process.env["SCREENSHOTS"];
  if (folder !== undefined)
    await page.screenshot({ path: join(folder, `${state}.png`), caret: "initial" });
  if (await page.evaluate("!window.axe")) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>("axe.run({ preload: false })");
  const overflows = await page.evaluate("document.documentElement.scrollWidth > innerWidth");
  return [
    ...violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
    ...(overflows ? ["overflow"] : []),
  ];
}
