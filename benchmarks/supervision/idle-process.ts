/** The process of the part `idle`: builds a tree, measures itself, ends. */
import { createNode, memoryTransport, type Node } from "fractal-tree";
import { setTimeout as sleep } from "node:timers/promises";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import type { IdleTree } from "./idle-trees.js";

/** Whatever their number, so that only the number changes. */
const LEAVES_PER_MID = 100;
/** Of a tree that is shut down before anything is measured. */
const WARMING_LEAVES = 200;
/** A tree that is not ready by then is measured as it is. */
const PATIENCE_MS = 60_000;

const { leaves, calmingMs, idleMs } = programInput() as IdleTree;

/** Handlers as any service has them, shared by all nodes. */
const commands = { ping: () => "pong" };

function createTree(size: number): readonly Node[] {
  const transport = memoryTransport();
  const limits = { transport, initTimeoutMs: 2 * PATIENCE_MS };
  const midIds = idsOf(Math.ceil(size / LEAVES_PER_MID));
  const leafIds = idsOf(Math.min(size, LEAVES_PER_MID));
  const children = leafIds.map((id) => ({ id }));
  const root = createNode({ ...limits, path: "root", children: midIds.map((id) => ({ id })) });
  const mids = midIds.map((id) => createNode({ ...limits, path: `root.${id}`, children }));
  const rest = mids.flatMap(({ path }) =>
    leafIds.map((id) => createNode({ ...limits, path: `${path}.${id}`, commands })),
  );
  return [root, ...mids, ...rest];
}

function idsOf(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => `n${i}`);
}

async function idleCpuPercent(windowMs: number): Promise<number> {
  const before = process.cpuUsage();
  const startedAtMs = performance.now();
  await sleep(windowMs);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 10 / (performance.now() - startedAtMs);
}

/** So that code, and what V8 keeps with it, is not taken for that of the nodes. */
async function warmUp(): Promise<void> {
  const tree = createTree(WARMING_LEAVES);
  await Promise.all(tree.map((node) => node.start()));
  await tree[0]?.until("SYNCHRONIZED");
  await tree[0]?.shutdownTree();
}

async function measure(): Promise<readonly Reading[]> {
  await warmUp();
  const heapBefore = heapBytes();
  const startedAtMs = performance.now();
  const tree = createTree(leaves);
  const createdMs = performance.now() - startedAtMs;
  await Promise.all(tree.map((node) => node.start()));
  await tree[0]?.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS }).catch(() => {});
  const synchronizedMs = performance.now() - startedAtMs;
  await sleep(calmingMs);
  const heap = heapBytes() - heapBefore;
  if (idleMs !== null) await sleep(calmingMs); // the collection goes on in other threads
  const idle =
    idleMs === null ? [] : [{ case: "CPU of the idle tree", unit: "% of a core", value: await idleCpuPercent(idleMs) }];
  const available = tree.filter(({ state }) => state === "SYNCHRONIZED").length;
  return [
    { case: "nodes SYNCHRONIZED", unit: "", value: available },
    { case: "heap per leaf", unit: "B", value: heap / leaves },
    { case: "creation of the tree", unit: "ms", value: createdMs },
    { case: "creation to SYNCHRONIZED", unit: "ms", value: synchronizedMs },
    { case: "creation to SYNCHRONIZED, per leaf", unit: "µs", value: (synchronizedMs * 1_000) / leaves },
    ...idle,
  ];
}

reportToParent(await measure());
