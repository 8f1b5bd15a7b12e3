/** A child that is started, terminated, restarted and deleted at run time. */
import type { Random } from "../../base/time/clock.js";
import type { SimulatedProcess } from "./process.js";
import type { SimulatedTree } from "./simulated-tree.js";

const EXPECTED = new Set([
  "WRONG_STATE",
  "NODE_ENDED",
  "CHILD_EXISTS",
  "CHILD_NOT_FOUND",
  "CHILD_RUNNING",
  "CHILD_NOT_STARTED",
]);

/** Every operation settles, in one of the ways that it states. */
export async function comeAndGo(tree: SimulatedTree, process: SimulatedProcess, random: Random): Promise<void> {
  const id = `x${Math.floor(random() * 3)}`;
  const { node, host } = process;
  const kinds = ["inProcess", "process"] as const;
  const start = tree.starter(kinds[Math.floor(random() * 2)] ?? "process", () => process);
  const restarts = ["transient", "temporary", "permanent"] as const;
  const restart = restarts[Math.floor(random() * 3)] ?? "temporary";
  const rest = (): Promise<void> => new Promise((resolve) => void host.clock.setTimeout(resolve, random() * 2_000));
  await attempt(tree, process, () => node.startChild({ id, start, restart, shutdown: 500 }));
  await rest();
  if (random() < 0.3) await attempt(tree, process, () => node.terminateChild(id));
  if (random() < 0.3) await attempt(tree, process, () => node.restartChild(id));
  await rest();
  await attempt(tree, process, () => node.terminateChild(id));
  await attempt(tree, process, async () => node.deleteChild(id));
}

async function attempt(tree: SimulatedTree, process: SimulatedProcess, act: () => Promise<unknown>): Promise<void> {
  // What a dead process had in mind to do is nobody's open promise.
  if (!process.host.isAlive) return;
  process.open++;
  try {
    await act();
  } catch (error) {
    const { code = "", message = "" } = error as { code?: string; message?: string };
    if (!EXPECTED.has(code)) tree.journal.violated("one-outcome", `${process.name}: ${code} ${message}`);
  }
  if (process.host.isAlive) process.open--;
}
