/** Real Chromium before the dashboard of a large tree. Each run has a new tree and an empty cache. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { startNatsServer } from "../../test/support/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading } from "../harness/bench.js";
import { forkProgram, type Program } from "../harness/child-process.js";
import type { ViewInput } from "../harness/wide-tree.js";
import type { Question } from "./dashboard-process.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

const [FIRST, DOWNLOAD, FRAME] = ["first view", "download for the first view", "frame, p95"];
const [LOOKING, LEFT] = ["more CPU while somebody looks", "more CPU after the browser has left"];
const VARIANTS = ["in memory", "over NATS"] as const;
const SIZES = {
  smoke: { windowMs: 10, frameCount: 3 },
  short: { windowMs: 1_000, frameCount: 240 },
  long: { windowMs: 2_000, frameCount: 360 },
};

export const dashboard: Bench = {
  name: "dashboard",
  question: "How fast does Chromium show 10,101 nodes, and what does that cost the tree?",
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  smokeOperations: 4,
  baseline: null,
  goals: {},
  chart: [FIRST],
  notes: [
    "Tree and handler share one process, whose CPU is counted while the tree is idle. Chromium draws without a GPU on the same machine.",
    "`more CPU` is a difference of two measurements. Over NATS the idle tree varies by several points.",
    "`first view`: from the start of navigation to the frame after the one that has all nodes. The download includes their rows.",
    "The first view is also the first that the tree ever gives: its code is cold, and all its parents answer on one core.",
    "`frame`: the time between two animation frames, 16.7 ms at best, while 500 nodes change each second.",
  ],
  stage,
};

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const { startChromium } = await import("../../test/support/chromium.js"); // slow to load for the other benchmarks
  await using server = await startNatsServer();
  await using browser = await startChromium();
  const { windowMs, frameCount } = SIZES[length];
  const size = { width: Math.ceil(Math.sqrt(operations ?? 10_000)), windowMs };
  await measure(
    VARIANTS.map((variant) => ({
      variant,
      measure: () =>
        measureTree(browser, { ...size, servers: variant === "over NATS" ? server.url : null }, frameCount),
    })),
  );
}

async function measureTree(browser: Browser, input: ViewInput, frameCount: number): Promise<readonly Reading[]> {
  await using page = await browser.newPage({ viewport: { width: 1360, height: 860 } });
  page.setDefaultTimeout(PATIENCE_MS);
  await using tree = forkProgram(new URL("dashboard-process.ts", import.meta.url), input);
  const { url, percent: idle } = (await tree.message()) as { url: string; percent: number };
  const first = await firstView(page, url, 1 + input.width + input.width ** 2);
  await sleep(input.windowMs); // the garbage of the first view
  const looking = await cpuOf(tree);
  await page.goto("about:blank");
  const left = await cpuOf(tree);
  await tree.ask({ changesPerSecond: 500 } satisfies Question);
  await page.goto(url);
  await sleep(2 * input.windowMs);
  const cpu = { "CPU without a dashboard": idle, [LOOKING]: looking - idle, [LEFT]: left - idle };
  return [
    ...first,
    ...(await frames(page, frameCount)),
    ...Object.entries(cpu).map(([name, value]) => ({ case: name, unit: "% of a core", value })),
  ];
}

async function cpuOf(tree: Program): Promise<number> {
  return ((await tree.ask({})) as { percent: number }).percent;
}

async function firstView(page: Page, url: string, nodes: number): Promise<readonly Reading[]> {
  await using wire = await countingProxy(url);
  await page.goto(wire.url, { waitUntil: "commit" });
  const ms = await page.evaluate<number>(`(async () => {
    do await new Promise(requestAnimationFrame); while (!document.querySelector('[aria-rowcount="${nodes + 1}"]'));
    await new Promise(requestAnimationFrame);
    return performance.now();
  })()`);
  return [
    { case: FIRST, unit: "ms", value: ms },
    { case: DOWNLOAD, unit: "kB", value: wire.bytes() / 1_000 },
  ];
}

/** Counts the bytes on the wire, headers included. Its connections outlast it. */
async function countingProxy(target: string) {
  const url = new URL(target);
  const port = Number(url.port);
  let bytes = 0;
  const server = createServer((socket) => {
    const upstream = connect(port, url.hostname).on("data", ({ length }) => (bytes += length));
    pipeline(socket.setNoDelay(), upstream, socket, () => {});
  });
  await once(server.listen(0, url.hostname), "listening");
  url.port = String((server.address() as AddressInfo).port);
  return { url: url.href, bytes: () => bytes, [Symbol.asyncDispose]: async () => void server.close() };
}

/** Counts the changes that reach the page, too: frames without them would prove nothing. */
async function frames(page: Page, count: number): Promise<readonly Reading[]> {
  const { times, changes } = await page.evaluate<{ times: number[]; changes: number }>(`(async () => {
    const [seen, parse] = [{ times: [], changes: 0 }, JSON.parse];
    JSON.parse = (text, event = parse(text)) => ((seen.changes += event.changed?.length ?? 0), event);
    while (seen.times.length <= ${count}) seen.times.push(await new Promise(requestAnimationFrame));
    return seen;
  })()`);
  const gaps = times
    .slice(1)
    .map((atMs, place) => atMs - (times[place] as number))
    .toSorted((left, right) => left - right);
  return [
    { case: FRAME, unit: "ms", value: gaps[Math.floor(gaps.length * 0.95)] as number },
    { case: "frame, longest", unit: "ms", value: Math.max(...gaps) },
    {
      case: "changes that reached the page",
      unit: "/s",
      value: (changes * 1_000) / gaps.reduce((sum, ms) => sum + ms),
    },
  ];
}
