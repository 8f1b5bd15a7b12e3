/** A tree and a client that looks at it, in one process, whose CPU is therefore that of both. Over NATS every level has its own connection. */
import { setTimeout as sleep } from "node:timers/promises";
import { createClient, createNode, memoryTransport, type Transport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { Screen } from "../../src/cli/terminal/screen.js";
import { Top } from "../../src/cli/terminal/top.js";
import { TreePage } from "../../src/cli/terminal/tree-page.js";
import type { Reading } from "../bench.js";
import { programInput, reportToParent } from "../child-process.js";
import { median } from "../rows.js";

export interface ViewInput {
  readonly servers: string | null;
  /** Children of the root, and of each of those. */
  readonly width: number;
  /** How long CPU is counted each time, milliseconds. */
  readonly windowMs: number;
}

const { servers, width, windowMs } = programInput() as ViewInput;
const memory = memoryTransport();
const connect = async (): Promise<Transport> => (servers === null ? memory : connectNats({ servers, tree: "view" }));

async function startLevel(paths: readonly string[]): Promise<void> {
  // Beats come at their final pace from the start, so that the idle tree costs the same in each window.
  const heartbeat = { minMs: 2_000, maxMs: 2_000 };
  const alike = { transport: await connect(), heartbeat, version: "1.0", commands: { ping: () => "pong" } };
  for (let at = 0; at < paths.length; at += 500) {
    const nodes = paths.slice(at, at + 500).map((path) => createNode({ path, ...alike }));
    await Promise.all(nodes.map((node) => node.start().then(() => node.until("SYNCHRONIZED"))));
  }
}

async function viewMs(): Promise<number> {
  const startedAtMs = performance.now();
  const rows = await client.tree("root");
  const ms = performance.now() - startedAtMs;
  const whole = rows.filter(({ version }) => version === "1.0").length;
  if (whole !== 1 + width + width ** 2) throw new Error(`the view has only ${whole} whole rows`);
  return ms;
}

/** The median of three windows: one of them may have a collection of garbage. */
async function cpuPercent(): Promise<number> {
  const percents: number[] = [];
  while (percents.length < 3) {
    const before = process.cpuUsage();
    await sleep(windowMs);
    const { user, system } = process.cpuUsage(before);
    percents.push((user + system) / 10 / windowMs);
  }
  return median(percents);
}

/** CPU for a frame of 50 lines, after news and a key that changes them all. */
function frameMs(frames = 150): number {
  const page = new TreePage(view, () => ({}));
  const top = new Top({ pages: {}, allowsActions: false, changed() {}, quit() {} }, page);
  const screen = new Screen({ colors: true });
  const times = Array.from({ length: frames }, () => {
    const startedAtMs = performance.now();
    page.take({ changed: [], removed: [] });
    top.press("ctrl-f");
    screen.update(top.frame({ columns: 160, rows: 50 }));
    return performance.now() - startedAtMs;
  });
  return median(times);
}

const below = (path: string): string[] => Array.from({ length: width }, (_, at) => `${path}.n${at}`);
for (const level of [["root"], below("root"), below("root").flatMap(below)]) await startLevel(level);
const client = createClient({ root: "root", name: "bench", transport: await connect() });
await sleep(500 + windowMs);
const idle = await cpuPercent();
const [first, ...later] = [await viewMs(), await viewMs(), await viewMs(), await viewMs()];
const view = await client.followTree("root");
const following = await cpuPercent();
reportToParent([
  { case: "first whole view", unit: "ms", value: first },
  { case: "whole view", unit: "ms", value: median(later) },
  { case: "CPU while nobody looks", unit: "% of a core", value: idle },
  { case: "more CPU while it is followed", unit: "% of a core", value: following - idle },
  { case: "a frame of top", unit: "ms", value: frameMs() },
] satisfies Reading[]);
