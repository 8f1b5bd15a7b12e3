/**
 * One seed: the same workload runs with and without a backlog. The same attempts must start, and no task may start much
 * later with the backlog.
 *
 * The bound does not depend on the length of the queue. A task in the table may be passed by those of its own tenant
 * that are in memory already: a window, and a second one if only some of them wait at a limit. Its tenant may also miss
 * a turn for each slot before the feeder's next round. Each of these turns costs one start for every tenant.
 *
 * A start after a failure or a snooze is counted but has no bound: in memory it goes before younger tasks, and in the
 * backlog behind its lane.
 */
import type { BacklogLimits } from "../../../../machines/tasks/backlog/contract.js";
import type { TaskRequest } from "../../../../machines/tasks/requests.js";
import { seededRandom } from "../../../../src/testing/index.js";
import type { BrokenRule, SeedReport } from "../../../simulation/seed-worker.js";
import { Queue, START_MS } from "./queue.js";
import { SeededWorkload, SLOTS, TICK_MS, WORKER, type Workload } from "./workload.js";

interface Start {
  readonly id: string;
  /** The id, with a mark for the task's second start. */
  readonly name: string;
  readonly isRetry: boolean;
}

interface History {
  readonly starts: readonly Start[];
  readonly isDrained: boolean;
  readonly decisions: number;
}

type Comparison = Pick<Workload, "tenants" | "lines" | "optional" | "unordered">;

const LIMITS: BacklogLimits = { windowSize: 4, windowBytes: 1_000, keysMax: 1_000 };
const TICKS_MAX = 400;

export function runTurns(seed: number): SeedReport & { readonly journal: readonly string[] } {
  const workload = new SeededWorkload(seededRandom(seed));
  const inMemory = play(workload, new Queue(undefined));
  const paged = play(workload, new Queue(LIMITS));
  return {
    seed,
    broken: compare(workload, inMemory, paged),
    steps: inMemory.decisions + paged.decisions,
    nodes: workload.tenants,
    calls: paged.starts.length,
    handovers: 0,
    recoveryMs: 0,
    journal: [
      workload.summary,
      `In memory: ${namesOf(inMemory).join(" ")}`,
      `With a backlog: ${namesOf(paged).join(" ")}`,
    ],
  };
}

function play({ actions, firstAttempts }: Workload, queue: Queue): History {
  const starts: Start[] = [];
  const started = new Set<string>();
  const lastTick = Math.max(...actions.keys());
  const worker = { worker: WORKER, types: ["mail", "note", "video"], capabilities: { gpu: true }, slots: SLOTS };
  queue.send({ type: "worker.register", ...worker, isPulling: false });
  for (let tick = 0; tick < TICKS_MAX && (tick <= lastTick || !queue.isEmpty); tick += 1) {
    if (queue.isEmpty && queue.assignments.length === 0 && !actions.has(tick)) continue;
    queue.advanceTo(START_MS + (tick + 1) * TICK_MS);
    for (const { id, token } of queue.assignments.splice(0)) {
      const isFirst = !started.has(id);
      const fate = firstAttempts.get(id);
      started.add(id);
      starts.push({ id, name: isFirst ? id : `${id}'`, isRetry: !isFirst && (fate === "fails" || fate === "snoozes") });
      queue.send(endOf(token, isFirst ? fate : undefined));
    }
    for (const action of actions.get(tick) ?? []) {
      if (action === "new root") queue.changeRoot();
      else queue.send(action);
    }
  }
  return { starts, isDrained: queue.isEmpty, decisions: queue.decisions };
}

function endOf(token: number, fate: string | undefined): TaskRequest {
  if (fate === undefined) return { type: "task.complete", token };
  if (fate === "is released") return { type: "task.release", token, isDeclined: false };
  return {
    type: "task.fail",
    token,
    error: { message: "no paper", retryAfterMs: TICK_MS / 2 },
    isFinal: fate === "dies",
    ...(fate === "snoozes" && { isSnooze: true }),
  };
}

export function compare(workload: Comparison, inMemory: History, paged: History): readonly BrokenRule[] {
  const { tenants, lines, optional, unordered } = workload;
  const broken: BrokenRule[] = [];
  const breaks = (invariant: string, what = invariant): void => void broken.push({ invariant, what, atMs: 0 });
  const required = ({ starts }: History): readonly Start[] => starts.filter(({ id }) => !optional.has(id));
  const ordered = (history: History): readonly Start[] => required(history).filter(({ id }) => !unordered.has(id));
  const expected = ordered(inMemory);
  const names = ordered(paged).map(({ name }) => name);
  const started = new Set(namesOf(paged));
  const bound = (lines * LIMITS.windowSize + SLOTS) * tenants;
  if (!inMemory.isDrained || !paged.isDrained) breaks("a task never ends");
  if (required(paged).length > required(inMemory).length) breaks("a task starts too often");
  for (const { name } of required(inMemory)) {
    if (!started.has(name)) breaks("a task never starts", `${name} never starts`);
  }
  for (const [place, { name, isRetry }] of expected.entries()) {
    const later = names.indexOf(name) - place;
    if (later > bound && !isRetry)
      breaks(
        "a task starts too late",
        `${name} starts ${later} places later than in memory, and the bound is ${bound}`,
      );
  }
  return broken;
}

function namesOf({ starts }: History): readonly string[] {
  return starts.map(({ name }) => name);
}
