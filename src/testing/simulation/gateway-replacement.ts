/**
 * Replaces a process that has supervised children inside it, while it is frozen or cut off and they have calls.
 * Among random faults, such a process is nearly always killed or orphaned before it can wake with old calls.
 */
import { seededRandom } from "../world/prng.js";
import { isActive, type SimulatedProcess, type Span } from "./process.js";
import type { SimulatedTree } from "./simulated-tree.js";
import type { Workload } from "./workload.js";

const FROZEN_SHARE = 0.7;
/** Each round takes a second. Together they outlast every plan's longest beat and tolerated pause. */
const ROUNDS = 4;
const ROUND_MS = 1_000;
const RECOVERY_MS = 60_000;
/** Longer than the calls' deadline, and than the heartbeats take to slow down again. */
const SETTLE_MS = 12_000;

export async function replaceGateway(tree: SimulatedTree, workload: Workload): Promise<void> {
  const { plan, clock, journal } = tree;
  const old = plan.gateway === null ? undefined : tree.holder(plan.gateway);
  const root = tree.holder("t");
  if (old === undefined || root === undefined || !tree.isWhole()) return;
  const random = seededRandom(plan.seed * 3 + 9);
  const callFrom = async (caller: SimulatedProcess, rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      if (isActive(caller)) workload.commandBelow(caller, old.path, random);
      await clock.advance(ROUND_MS);
    }
  };
  const wake = random() < FROZEN_SHARE ? tree.pause(old) : null;
  await callFrom(root, 1);
  tree.spawn(old.path);
  // Otherwise it would read that it is fenced in the same instant as the calls, before it has passed them on.
  const reconnect = cutOff(tree, old);
  await callFrom(wake === null ? old : root, ROUNDS);
  wake?.();
  await callFrom(old, 1);
  reconnect();
  await clock.advance(SETTLE_MS);
  if (!(await clock.runUntil(() => tree.isWhole(), { withinMs: RECOVERY_MS })))
    journal.violated("heals", `not whole after ${old.name} was replaced:\n${tree.describe()}`);
}

/** The nodes within the process still reach each other. Returns the function that ends the cut. */
function cutOff(tree: SimulatedTree, { name, host }: SimulatedProcess): () => void {
  tree.journal.note(`cut off ${name}`);
  const others = tree.everyone().filter((process) => process.host !== host);
  const names = others.map((process) => process.host.name);
  tree.network.partition([host.name], names);
  const span: Span = [tree.nowMs, Infinity];
  tree.cutOffs.push(span);
  return () => {
    tree.network.heal();
    span[1] = tree.nowMs;
  };
}
