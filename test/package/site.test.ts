/** The documentation site, held against the package as it runs. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Guides } from "../../docs/site/guides.js";
import { writeSite } from "../../docs/site/site.js";
import * as main from "../../src/index.js";
import { startChromium } from "../support/chromium.js";
import { PATIENCE_MS } from "../support/patience.js";

const folder = mkdtempSync(join(tmpdir(), "fractal-tree-site-"));
const read = (path: string): string => readFileSync(join(folder, path), "utf8");

beforeAll(() => void writeSite(folder));
afterAll(() => rmSync(folder, { recursive: true }));

test("the reference has every export, and the search every option that createNode accepts", async () => {
  const [page, sections] = [read("api/fractal-tree.html"), read("assets/sections.js")];
  expect(Object.keys(main).filter((name) => !page.includes(`<h3 id="${name}">`))).toEqual([]);
  const refusal = await Promise.resolve({ misspelt: 1 } as never)
    .then(main.createNode)
    .then(() => "", String);
  const options = /the options (.*), got/.exec(refusal)?.[1]?.split(", ") ?? [];
  expect(options.length).toBeGreaterThan(30);
  expect(
    options.filter((name) => !new RegExp(`#(NodeOptions|NodeExtension|MachineNodeOptions)\\.${name}"`).test(sections)),
  ).toEqual([]);
});

test("the search works in a browser, from files and without a network", async () => {
  await using browser = await startChromium();
  const page = await browser.newPage({ offline: true });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(pathToFileURL(join(folder, "docs/operations/deploying.html")).href);
  await page.keyboard.press("/");
  await page.keyboard.insertText("outboxmax");
  await expect.poll(() => page.locator("#site-results a").first().innerText()).toContain("outboxMax");
  await page.keyboard.press("Enter");
  await page.waitForURL(/^file:.*\/api\/nats\.html#\w+\.outboxMax$/);
  expect(await page.locator(":target").innerText()).toContain("outboxMax");
});

test("the search leads to the right page first, even if not every word matches", async () => {
  await using browser = await startChromium();
  const page = await browser.newPage({ offline: true });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(pathToFileURL(join(folder, "index.html")).href);
  for (const [query, section] of Object.entries({
    "send config to children": "supervision.html#send-config",
    sendParent: "machines.html#fire-and-forget",
    "child id characters": "supervision.html#children-at-run-time",
    "fire and forget": "machines.html#fire-and-forget",
    "child health to parent": "supervision.html#report-child-health",
    "how do I retire a bankrupt site": "fleet.html#retire-a-site",
    "report health from child to parent": "supervision.html#report-child-health",
  })) {
    await page.locator("#site-search").fill(query);
    await expect
      .poll(() => page.locator("#site-results a").first().getAttribute("href"))
      .toContain(`guides/${section}`);
  }
});

test.each(["internals/protocol", "reference/machines", "internals/architecture", "internals/decisions"])(
  "%s is linked from the index, but is in neither the navigation nor the search",
  (name) => {
    const [content, navigation] = read("docs/README.html").split('<nav id="site-pages"');
    const sections = read("assets/sections.js");
    expect(content).toContain(`href="${name}.html"`);
    expect(read(`docs/${name}.html`)).toContain("<h1");
    expect(navigation).toContain('href="reference/options.html"');
    expect(navigation).not.toContain(`${name}.html`);
    expect(sections).toContain('"id":"docs/reference/options.html#');
    expect(sections).not.toContain(`"id":"docs/${name}.html#`);
  },
);

test("an option that is inherited is listed, with its default", () => {
  expect(read("api/nats.html")).toMatch(/id="NatsOptions.outboxMax">.*\n.*\n.*Default:<\/strong> 1_024/);
});

test("links become relative ones between pages, and those that lead nowhere are told", () => {
  const root = join(folder, "small");
  mkdirSync(join(root, "docs"), { recursive: true });
  writeFileSync(join(root, "README.md"), "# A\n\n## Use `it()`, now\n");
  writeFileSync(join(root, "docs/b.md"), "# B\n\n[1](../README.md#use-it-now) [2](#gone) [3](c.md)");
  const guides = new Guides(root);
  expect(guides.pages.get("docs/b.md")?.html).toContain('href="../index.html#use-it-now"');
  expect(guides.brokenLinks).toEqual(["docs/b.md: there is no docs/b.md#gone", "docs/b.md: there is no docs/c.md"]);
});
