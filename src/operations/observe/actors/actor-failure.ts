/**
 * Finds the task or run whose failure an actor has handled. The actor keeps no id of it, so this looks for the actor
 * among the latest failures.
 */
import type { Remedy } from "../../../../machines/state/remedies.js";
import type { TaskSummary } from "../../../../machines/tasks/reading/descriptions.js";
import { tasks } from "../../../tasks/tasks.js";
import { param } from "../params.js";
import { reading, type Source } from "../source.js";
import type { Owned } from "../words.js";

const SEARCHED_MAX = 1_000;
const TASK_KEPT_MS = 10;
/** The actor's host and the service that ended the work have different clocks. */
const SKEW_MS = 5_000;

export interface HandledFailure {
  readonly type: "task" | "workflow";
  readonly id: string;
  readonly name: string;
  readonly state: TaskSummary["state"] | "failed";
  readonly atMs: number;
  readonly explanation: string;
  /** The run that the advice in `explanation` is about, which may be another one. */
  readonly remedy?: Remedy;
}

interface Wanted {
  readonly kind: string;
  readonly id: string;
  /** When the actor was created: an earlier actor may have had its id. */
  readonly fromMs: number;
  /** When it handled the failure. */
  readonly untilMs: number;
}

export const ACTOR_FAILURE_READINGS = {
  /** Null if no such task or run is found: it is no longer kept, or the failed invocation was neither. */
  actorFailure: reading(
    { kind: param.text, id: param.text, fromMs: param.integer(), untilMs: param.integer() },
    async (source, wanted): Promise<HandledFailure | null> => {
      const found = await Promise.all([
        failedTask(source, "dead", wanted),
        failedTask(source, "expired", wanted),
        failedRun(source, wanted),
      ]);
      return found.filter((each) => each !== null).toSorted((one, other) => other.atMs - one.atMs)[0] ?? null;
    },
  ),
};

async function failedTask({ endpoint, memo }: Source, state: TaskSummary["state"], wanted: Wanted) {
  const latest = await memo.get(
    ["latest tasks", state],
    () => tasks(endpoint).list({ state, order: "newest", limit: SEARCHED_MAX }),
    ({ length }) => length * TASK_KEPT_MS,
  );
  const task = latest.find((each) => isHandled(each, each.sinceMs, wanted));
  if (task === undefined) return null;
  const { explanation } = await tasks(endpoint).explain(task.id);
  return { type: "task", id: task.id, name: task.type, state, atMs: task.sinceMs, explanation } as const;
}

async function failedRun({ runs }: Source, wanted: Wanted) {
  const flows = await runs();
  const query = { status: "failed", parent: null, orderBy: "endedMs", limit: SEARCHED_MAX } as const;
  const latest = await flows.list({ ...query, endedBeforeMs: wanted.untilMs + SKEW_MS });
  const run = latest.find((each) => isHandled(each, each.endedMs ?? 0, wanted));
  if (run === undefined) return null;
  const { explanation, remedy } = await flows.explain(run.id);
  return {
    type: "workflow",
    id: run.id,
    name: run.name,
    state: "failed",
    atMs: run.endedMs ?? 0,
    explanation,
    ...(remedy && { remedy }),
  } as const;
}

function isHandled({ actor, isAwaited }: Owned, endedMs: number, { kind, id, fromMs, untilMs }: Wanted): boolean {
  const isInTime = endedMs >= fromMs - SKEW_MS && endedMs <= untilMs + SKEW_MS;
  return actor?.kind === kind && actor.id === id && isAwaited !== true && isInTime;
}
