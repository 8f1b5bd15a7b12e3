/** Reads what the application has stored, through the API of one replica and with SQL. */
import { setTimeout as sleep } from "node:timers/promises";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import { account, ACTORS, ledger } from "./application.js";
import type { Caller } from "./caller.js";
import { readCheckpointOwners } from "./loads/checkpoint-load.js";
import {
  type AppRecord,
  type Effect,
  idsOf,
  type Outcome,
  recordsOf,
  type Stored,
  type StoredTask,
  type WaitingActor,
  WAITS,
} from "./records.js";
import { lastingDifferences, type Reading, readView, VIEW_LAG_MS } from "./view.js";

const BACKLOG_ROWS = "select from fractal_tree.task_backlog union all select from fractal_tree.task_inbox";
const READS_AT_ONCE = 50;

export async function readStored(caller: Caller, records: readonly AppRecord[]): Promise<Stored> {
  const { app, plan, storage } = caller;
  const query = async <Row extends object>(text: string): Promise<Row[] | null> =>
    plan.storage === "postgres" ? await queryOnce<Row>({ connectionString: storage }, text) : null;
  const idsIn = async (kind: typeof account | typeof ledger, ids: readonly string[]): Promise<string[]> => {
    const views = await readEach(ids, (id) => app.actors.of(kind).get(id));
    return Object.values(views).flatMap((view) => view.context.ids);
  };
  const taskIds = new Set(recordsOf(records, "created").map(({ id }) => id));
  const view = plan.storage === "postgres" ? await readView(storage) : null;
  const ids = new Set([...taskIds, ...(view ?? []).map(({ id }) => id)]);
  const tasks = await readEach([...ids], (id) => readTask(caller, id));
  const readLater = async (some: readonly string[]): Promise<Reading> => {
    await sleep(VIEW_LAG_MS);
    return { view: await readView(storage), tasks: await readEach(some, (id) => readTask(caller, id)) };
  };
  return {
    committed: (await query<{ id: string }>("select id from commits"))?.map(({ id }) => id) ?? [],
    backlog: { counted: (await app.tasks.stats()).backlog ?? 0, rows: (await query(BACKLOG_ROWS))?.length ?? 0 },
    events: await idsIn(account, [...ACTORS, ...recordsOf(records, "begun").map(({ id }) => id)]),
    notes: await idsIn(ledger, ACTORS),
    waiting: await readWaiting(caller),
    tasks: Object.fromEntries(Object.entries(tasks).filter(([id]) => taskIds.has(id))),
    ...(view !== null && { viewDifferences: await lastingDifferences({ view, tasks }, readLater) }),
    runs: await readEach(idsOf(records, "submitted", "run"), (id) => readRun(caller, id)),
    effects: await query<Effect>("select run, step, execution from effects"),
    imports: await readEach(
      recordsOf(records, "importCreating").map(({ id }) => id),
      (id) => readTask(caller, id),
    ),
    approvals: await readEach(
      recordsOf(records, "approved").map(({ id }) => id),
      (id) => readRun(caller, id),
    ),
    ...(await readSurveys(caller, records)),
  };
}

async function readSurveys(caller: Caller, records: readonly AppRecord[]): Promise<Pick<Stored, "surveys">> {
  const ids = recordsOf(records, "surveyCreating").map(({ id }) => id);
  if (ids.length === 0) return {};
  const tasks = await readEach(ids, (id) => readTask(caller, id));
  return { surveys: { tasks, withCheckpoints: await readCheckpointOwners(caller) } };
}

async function readTask({ app }: Caller, id: string): Promise<StoredTask | null> {
  const task = await app.tasks.get(id);
  if (task === null) return null;
  const { state, result, attempts, interruptions, explanation } = task;
  return { state, value: result, attempts, interruptions, explanation };
}

async function readRun(caller: Caller, id: string): Promise<Outcome | null> {
  const run = await caller.unless(["WORKFLOW_NOT_FOUND"], () => caller.app.workflows.get(id));
  return run && { state: run.status, value: run.output };
}

async function readWaiting(caller: Caller): Promise<WaitingActor[]> {
  const purchases = caller.app.actors.of(caller.purchase);
  const listed = await Promise.all(WAITS.map((state) => purchases.list({ state })));
  const explain = async ({ id }: { readonly id: string }): Promise<WaitingActor[]> => {
    const { context, summary, invocations } = await purchases.explain(id);
    const handoff = invocations[0]?.handoff;
    const work = handoff && (await (handoff.type === "task" ? readTask : readRun)(caller, handoff.id));
    const why = `${summary}; its work: ${JSON.stringify(work ?? "none")}`;
    return context.visit === null ? [] : [{ id, visit: context.visit.id, why }];
  };
  return (await Promise.all(listed.flat().map(explain))).flat();
}

async function readEach<Value>(
  ids: readonly string[],
  read: (id: string) => Promise<Value | null>,
): Promise<Record<string, Value>> {
  const values: Record<string, Value> = {};
  const readOne = async (id: string): Promise<void> => {
    const value = await read(id);
    if (value !== null) values[id] = value;
  };
  for (let start = 0; start < ids.length; start += READS_AT_ONCE)
    await Promise.all(ids.slice(start, start + READS_AT_ONCE).map(readOne));
  return values;
}
