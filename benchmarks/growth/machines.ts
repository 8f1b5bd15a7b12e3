/** A machine node with many callers that wait for a state or watch it. */
import { machineAt } from "fractal-tree";
import { ADD, door, startPair } from "./systems.js";
import { closedLoops, Counter, fill, follow, leavePending, type Load, rounds, type Workload } from "./workload.js";

export const MACHINES: readonly Workload[] = [
  { label: "a machine's event, by callers that wait for a state", size: 100, items: 6_000, start: awaited },
  { label: "a snapshot for a machine's watcher, by watchers", size: 90, items: 9_000, start: watched },
];

async function awaited(size: number): Promise<Load> {
  const pair = await startPair({ machine: door });
  const machine = machineAt(pair.parent, "parent.child");
  await fill(size, async () => leavePending(machine.until("open")));
  return closedLoops(pair, 32, () => machine.send(ADD, { onOverload: "wait" }));
}

async function watched(size: number): Promise<Load> {
  const pair = await startPair({ machine: door });
  const machine = machineAt(pair.parent, "parent.child");
  const snapshots = new Counter();
  await Promise.all([snapshots.next(size), fill(size, async () => follow(machine.watch(), snapshots.count))]);
  return rounds(pair, size, () => Promise.all([snapshots.next(size), machine.send(ADD)]));
}
