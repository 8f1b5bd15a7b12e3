/** The cost of schedules that are not due: a root with 10,000 of them beside a root with none. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, hostStatus, schedules as schedulesOf } from "fractal-tree/services";
import type { Bench, Reading } from "./bench.js";

const SCHEDULES = 10_000;
const IDLE_MS = 20_000;
/** Until the lease under which they were declared has ended, and garbage is collected. */
const SETTLE_MS = 15_000;
const EMPTY = "no schedules";
const FULL = "10,000 schedules";
const CPU = "idle, CPU time";
const RECORDS = "idle, log records";

export const schedules: Bench = {
  name: "schedules",
  question: "What do 10,000 schedules cost while none of them is due?",
  runs: 3,
  warmUps: 0,
  baseline: EMPTY,
  goals: { [`${FULL}, ${CPU}`]: { of: "ratio", is: "<=", limit: 2 } },
  chart: [CPU],
  notes: [
    "The schedules have 1,440 different times of day, in a month that is half a year away. The log is in memory.",
  ],
  stage: ({ operations, minutes }, measure) => {
    const idleMs = minutes === null ? IDLE_MS : minutes * 60_000;
    return measure([
      { variant: EMPTY, measure: () => idle(0, idleMs) },
      { variant: FULL, measure: () => idle(operations ?? SCHEDULES, idleMs) },
    ]);
  },
};

async function idle(count: number, idleMs: number): Promise<readonly Reading[]> {
  await using root = createNode({ path: "bench", transport: memoryTransport(), ...hosting(memoryLog()) });
  await root.start();
  const month = ((new Date().getUTCMonth() + 6) % 12) + 1;
  for (let index = 0; index < count; index++) {
    const cron = `${index % 60} ${Math.floor(index / 60) % 24} 1 ${month} *`;
    await schedulesOf(root).declare(`tenant-${index}`, { cron, timeZone: "Europe/Berlin", task: { type: "report" } });
  }
  await sleep(Math.min(SETTLE_MS, idleMs));
  const { index: before } = await hostStatus(root);
  const started = process.cpuUsage();
  await sleep(idleMs);
  const { user, system } = process.cpuUsage(started);
  const { index: after } = await hostStatus(root);
  return [
    { case: CPU, unit: "µs/s", value: (1_000 * (user + system)) / idleMs },
    { case: RECORDS, unit: "per minute", value: (60_000 * (after - before)) / idleMs },
  ];
}
