/** The cost of schedules that are not due: a root with 10,000 of them beside a root with none. */
import type { Bench, Reading } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";

const SCHEDULES = 10_000;
const IDLE_MS = { smoke: 10, short: 10_000, long: 20_000 };
/** Until the lease under which they were declared has ended, and garbage is collected. */
const SETTLE_MS = 15_000;
const EMPTY = "no schedules";
const FULL = "10,000 schedules";
const CPU = "idle, CPU time";
const RECORDS = "idle, log records";

export const schedules: Bench = {
  name: "schedules",
  question: "What do 10,000 schedules cost while none of them is due?",
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  smokeOperations: 10,
  baseline: EMPTY,
  goals: { [`${FULL}, ${CPU}`]: { of: "ratio", is: "<=", limit: 2 } },
  chart: [CPU],
  notes: [
    "The schedules have 1,440 different times of day, in a month that is half a year away. The log is in memory.",
  ],
  stage: ({ length, operations, minutes }, measure) => {
    const idleMs = minutes === null ? IDLE_MS[length] : minutes * 60_000;
    const settleMs = length === "smoke" ? 0 : SETTLE_MS;
    return measure([
      { variant: EMPTY, measure: () => idle(0, settleMs, idleMs) },
      { variant: FULL, measure: () => idle(operations ?? SCHEDULES, settleMs, idleMs) },
    ]);
  },
};

/** Each root has a new process, in which V8 does not spend idle time on collecting the garbage of the start. */
async function idle(count: number, settleMs: number, idleMs: number): Promise<readonly Reading[]> {
  const input = { count, settleMs, idleMs };
  await using program = forkProgram(new URL("schedules-process.ts", import.meta.url), input, ["--no-memory-reducer"]);
  const { cpuUs, records } = (await program.message()) as Readonly<Record<"cpuUs" | "records", number>>;
  return [
    { case: CPU, unit: "µs/s", value: (1_000 * cpuUs) / idleMs },
    { case: RECORDS, unit: "per minute", value: (60_000 * records) / idleMs },
  ];
}
