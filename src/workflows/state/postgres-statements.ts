/** The statements whose texts or values depend on what is asked. `s` is the schema, quoted. */
import type { Plan, RunChange, RunSummary, StepRecord } from "../../../machines/workflows/records.js";
import { GENERATION } from "../../base/postgres/generation.js";
import type { Commit, CommitOutcome, RunQuery, SqlSession, StoredRun, UserWrite } from "./state-manager.js";

type Statement = [text: string, values: unknown[]];

/** The server's generation, and for each commit whether it was written; null if another generation was expected. */
export type CommitRow = readonly [generation: string, won: readonly boolean[] | null];

export const CONFLICT: CommitOutcome = { type: "conflict" };

export function outcomeOf([generation, won]: CommitRow, place: number): CommitOutcome {
  return won?.[place] === true ? { type: "committed", cursor: generation } : CONFLICT;
}

/**
 * Returns a `CommitRow`. With `expected`, it writes only in that generation of the server (WM2).
 * `lockTimeoutMs` applies to this statement alone, also inside a transaction.
 * Lists travel as lines, which neither JSON nor an id breaks: to quote them as arrays costs more than to write them.
 */
export function commitStatement(
  s: string,
  commits: readonly Commit[],
  expected: unknown,
  lockTimeoutMs?: number,
): Statement {
  const [changes, places, ids, statuses, states]: [string[], number[], string[], string[], string[]] = [
    [],
    [],
    [],
    [],
    [],
  ];
  for (const [place, { change }] of commits.entries()) {
    const first = states.length;
    for (const step of change.steps) {
      places.push(place + 1);
      ids.push(step.id);
      statuses.push(step.status);
      states.push(JSON.stringify(step));
    }
    const rest = JSON.stringify({ ...change, steps: undefined, plan: undefined });
    changes.push(`{"steps":[${states.slice(first).join()}],${rest.slice(1)}`);
  }
  const summaries = commits.map(({ summary }) => JSON.stringify(summary));
  const writers = commits.map(({ change }) => change.writer);
  const plans = commits.map(({ change }) => JSON.stringify(change.plan ?? null));
  const lists = [summaries, writers, changes, plans, places, ids, statuses, states];
  const [limit, restore] =
    lockTimeoutMs === undefined
      ? ["", ""]
      : [
          `, current_setting('lock_timeout') as usual, set_config('lock_timeout', '${lockTimeoutMs}', true)`,
          ", set_config('lock_timeout', usual, true)",
        ];
  return [
    `select json_build_array(generation,
       case when generation = coalesce($9, generation) then ${s}.workflow_commit(${ARGUMENTS}) end)::text as json${restore}
     from (select ${GENERATION} as generation${limit}) server`,
    [...lists.map((list) => list.join("\n")), expected],
  ];
}

const ARGUMENTS = ["jsonb", "text", "text", "text", "integer", "text", "text", "text"]
  .map((type, place) => `string_to_array($${place + 1}, E'\\n')::${type}[]`)
  .join();

export function listStatement(s: string, query: RunQuery): Statement {
  const { status, parent, step, limit = 100, offset = 0 } = query;
  const values: unknown[] = [limit, offset];
  const and = (condition: string, value: unknown): string =>
    value === undefined ? "" : ` and ${condition.replace("$", () => `$${values.push(value)}`)}`;
  const conditions = [
    and("workflow_id = any($)", query.ids),
    and("status = any($)", typeof status === "string" ? [status] : status),
    and("name = $", query.name),
    and("tags <> '[]' and tags ? $", query.tag),
    and("waits_for <> '[]' and waits_for ? $", query.waitsFor),
    parent === null ? " and parent_id is null" : and("parent_id = $", parent),
    and("created_ms >= $", query.createdSinceMs),
    and("created_ms < $", query.createdBeforeMs),
    and("ended_ms < $", query.endedBeforeMs),
  ];
  if (step !== undefined) {
    const wanted = `t.status <> 'pending'${and("task_id = $", step.id)}${and("t.status = $", step.status)}`;
    conditions.push(` and exists (select from ${s}.task_states t where t.workflow_id = w.workflow_id and ${wanted})`);
  }
  const order = `order by ${query.orderBy === "endedMs" ? "ended_ms" : "created_ms"} desc, workflow_id desc limit $1 offset $2`;
  return [`select summary::text as json from ${s}.workflow_states w where true${conditions.join("")} ${order}`, values];
}

export type LoadRow = readonly [cursor: string | null, run: [RunSummary, Plan, RunChange, StepRecord[] | null] | null];

/** Takes the id of a run, and returns a `LoadRow`. */
export function loadStatement(s: string, isForWrite: boolean): string {
  const history = `from ${s}.workflow_state_history h where h.workflow_id = $1 and h.version`;
  return `select json_build_array(${isForWrite ? GENERATION : "null"}, (
     select json_build_array(summary, (select plan ${history} = w.plan_version), (select change ${history} = w.version),
       (select json_agg(state) from ${s}.task_states where workflow_id = $1))
     from ${s}.workflow_states w where workflow_id = $1))::text as json`;
}

export function storedRunOf([cursor, row]: LoadRow): StoredRun | null {
  if (row === null) return null;
  const [summary, plan, { recalls = [] }, steps] = row;
  return { summary, plan, steps: steps ?? [], recalls, cursor };
}

export async function makeWrites(session: SqlSession, writes: readonly UserWrite[]): Promise<void> {
  for (const write of writes) {
    if (typeof write === "function") await write(session);
    else if ("text" in write) await session.query(write.text, [...(write.values ?? [])]);
  }
}
