/** How the CPU time of joins grows with the size of a room that two replicas watch. */
import type { Measure, Reading } from "../harness/bench.js";
import { cpuMsOf, Replicas, type Stage } from "./replicas.js";

export async function measureJoins(measure: Measure, stage: Stage, count: number): Promise<void> {
  await using replicas = new Replicas(stage);
  const watcher = await replicas.start("watcher");
  const holder = await replicas.start("holder");
  await holder.start({ from: 0, count: 10 * count });
  let rooms = 0;

  async function fill(size: number): Promise<Reading[]> {
    const room = `room-${++rooms}`;
    const beforeMs = await cpuMsOf([watcher, holder]);
    await Promise.all([watcher.untilMembers(room, size), holder.join(room, size)]);
    return [{ case: "joins, CPU", unit: "ms", value: (await cpuMsOf([watcher, holder])) - beforeMs }];
  }

  await fill(10 * count); // Compilation would inflate the smaller size, and hide a cost that grows.
  await measure([
    { variant: "live actors", measure: () => fill(count) },
    { variant: "ten times as many", measure: () => fill(10 * count) },
  ]);
}
