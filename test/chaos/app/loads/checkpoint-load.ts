/** Surveys: tasks that store checkpoints, and snooze for a day unless their time of approval has come. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { contract } from "fractal-tree";
import { type AppOptions, operation, snooze, task, type TaskContext } from "fractal-tree/app";
import { queryOnce } from "../../../support/servers/postgres-replica.js";
import type { ProcessJournal } from "../../process-journal.js";
import { sharedNowMs } from "../../records.js";
import type { Caller } from "../caller.js";
import { between, DAY_MS } from "../plan.js";
import { type AppEvent, type AppRecord, recordsOf } from "../records.js";

const WORK_MAX_MS = 200;
/** Between the look at the approval and the snooze, so that many wakes meet a running attempt. */
const BEFORE_SNOOZE_MS = 600;
const APPROVAL_MAX_MS = 1_500;
/** The store keeps a value of this size in pieces. */
const LARGE_BYTES = 60_000;

const survey = task("survey", operation<{ approvedMs: number }, void>());

export function surveyHandler(journal: ProcessJournal<AppEvent>): NonNullable<AppOptions["tasks"]> {
  const handle = async (context: TaskContext<{ approvedMs: number }>): Promise<void> => {
    const { id, signal } = context;
    const execution = randomUUID();
    let outcome: "returned" | "failed" = "failed";
    const recordAbort = (): void => journal.write({ type: "aborted", execution, reason: String(signal.reason) });
    journal.write({ type: "started", execution, work: id, id, isSurvey: true });
    signal.addEventListener("abort", recordAbort);
    try {
      await runSurvey(journal, context);
      outcome = "returned";
    } finally {
      signal.removeEventListener("abort", recordAbort);
      journal.write({ type: "ended", execution, outcome });
    }
  };
  return survey.handler(handle, { slots: 4 });
}

async function runSurvey(
  journal: ProcessJournal<AppEvent>,
  { id, input, checkpoint }: TaskContext<{ approvedMs: number }>,
): Promise<void> {
  const attempt = { id, sinceMs: sharedNowMs() };
  const pass = async (name: string, bytes = 0): Promise<void> => {
    const { value } = await checkpoint(name, () => {
      journal.write({ type: "checkpointRan", ...attempt, name });
      return sleep(Math.random() * WORK_MAX_MS, { value: randomUUID(), padding: new Uint8Array(bytes) });
    });
    journal.write({ type: "checkpointResolved", ...attempt, name, value });
  };
  await pass("plan");
  await Promise.all([pass("small"), pass("large", LARGE_BYTES)]);
  if (sharedNowMs() < input.approvedMs) {
    await sleep(BEFORE_SNOOZE_MS);
    throw snooze(DAY_MS);
  }
  await pass("report");
  journal.write({ type: "surveyReturned", ...attempt });
}

export function startCheckpointLoad(caller: Caller): void {
  void caller.every(1_500, async () => {
    const id = caller.nextId("survey");
    const approvedMs = sharedNowMs() + between(caller.random, 0, APPROVAL_MAX_MS);
    caller.journal.write({ type: "surveyCreating", id, approvedMs });
    await caller.unless(["TOO_MANY_TASKS"], () => caller.app.tasks.create(survey, { approvedMs }, { id }));
    await wake(caller, id, approvedMs);
  });
}

/** Makes the wakes that a killed replica owes, or that a restore has taken back. Any further wake would hide a lost one. */
export async function wakeRemaining(caller: Caller, records: readonly AppRecord[]): Promise<void> {
  const restoredMs = recordsOf(records, "restoring")[0]?.atMs ?? 0;
  const woken = new Set(recordsOf(records, "surveyWoken").flatMap(({ id, atMs }) => (atMs > restoredMs ? id : [])));
  const remaining = recordsOf(records, "surveyCreating").filter(({ id }) => !woken.has(id));
  await Promise.all(remaining.map(({ id, approvedMs }) => wake(caller, id, approvedMs)));
}

async function wake(caller: Caller, id: string, approvedMs: number): Promise<void> {
  while (sharedNowMs() < approvedMs) await sleep(Math.max(1, approvedMs - sharedNowMs()));
  await caller.repeat(() => caller.app.tasks.wake(id));
  caller.journal.write({ type: "surveyWoken", id });
}

interface OwnersReply {
  /** Absent while the root is not sure that it leads. */
  readonly answer?: {
    readonly entries: readonly { readonly value: { readonly id: string } }[];
    readonly next: string | null;
  };
}

/** `app.store` hides the keys of checkpoints, so they are read from the root. */
const host = contract("ft-host", 1, { ask: operation<object, OwnersReply>() });

/** Returns the ids of the tasks that have checkpoints. It reads the storage, because the API shows no leftovers. */
export async function readCheckpointOwners({ app, plan, storage }: Caller): Promise<string[]> {
  if (plan.storage === "postgres") {
    const text = "select distinct convert_from(id, 'utf8') as id from fractal_tree.task_checkpoints";
    return (await queryOnce<{ id: string }>({ connectionString: storage }, text)).map(({ id }) => id);
  }
  const ids: string[] = [];
  for (let after: string | null = null; ;) {
    const request = { type: "store.list", prefix: "ft/checkpoints/1/owners/", after, limit: 1_000 };
    const reply: OwnersReply = await app.node.request(host.ask, { service: "store", request });
    if (reply.answer === undefined) {
      await sleep(100);
      continue;
    }
    ids.push(...reply.answer.entries.map(({ value }) => value.id));
    after = reply.answer.next;
    if (after === null) return ids;
  }
}
