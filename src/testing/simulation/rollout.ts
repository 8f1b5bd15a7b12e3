/** A rolling deploy in a tree that is well: a newer process takes a path while the older one is at work, and no call is lost. */
import type { Random } from "../../base/time/clock.js";
import { seededRandom } from "../world/prng.js";
import { canHandOver } from "./plan.js";
import type { SimulatedProcess } from "./process.js";
import type { SimulatedTree } from "./simulated-tree.js";
import type { Workload } from "./workload.js";

/** Calls before the newer process starts, and from then on. */
const CALLS_BEFORE = 3;
const CALLS_AFTER = 7;
/** In which the older process has finished and left, and the newer one has done what waited, milliseconds. */
const DONE_WITHIN_MS = 15_000;

export async function rollOut(tree: SimulatedTree, workload: Workload): Promise<void> {
  const random = seededRandom(tree.plan.seed * 3 + 8);
  const candidates = tree.living().filter((process) => isReplaceable(tree, process));
  const former = candidates[Math.floor(random() * candidates.length)];
  if (former === undefined) return;
  await work(tree, workload, { path: former.path, random, calls: CALLS_BEFORE });
  const newer = tree.spawn(former.path);
  await work(tree, workload, { path: former.path, random, calls: CALLS_AFTER });
  // Who still has much to do answers nobody in time.
  const isDone = (): boolean => tree.isWhole() && tree.living().every(({ open }) => open === 0);
  await tree.clock.runUntil(isDone, { withinMs: DONE_WITHIN_MS });
  // The faults have replaced this path so often within a minute that the incumbent stays.
  if (former.endReason === "shutdown" || newer.endReason === "duplicatePath") return;
  tree.journal.violated("handover", `${former.name} did not leave in order: ${former.endReason ?? "it lives"}`);
}

interface Work {
  readonly path: string;
  readonly random: Random;
  readonly calls: number;
}

/** Calls that take up to 1.5 s, one every 100 ms. */
async function work(tree: SimulatedTree, workload: Workload, { path, random, calls }: Work): Promise<void> {
  for (let call = 0; call < calls; call++) {
    workload.expectDone(path, random);
    await tree.clock.advance(100);
  }
}

/** Children that were added at run time cannot be handed over either. */
function isReplaceable(tree: SimulatedTree, process: SimulatedProcess): boolean {
  return canHandOver(tree.plan, process) && process.node.children().length === 0;
}
