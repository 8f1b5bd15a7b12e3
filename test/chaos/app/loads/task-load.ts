/** The tasks that each replica creates. Each function makes the calls of one kind of user. */
import { setTimeout as sleep } from "node:timers/promises";
import type { TaskOptions } from "fractal-tree/services";
import type { Client } from "pg";
import { sharedNowMs } from "../../records.js";
import { TASK_TYPES } from "../application.js";
import type { Caller } from "../caller.js";
import { between, DAY_MS, pick } from "../plan.js";
import { EXPLAIN_AGAIN_MS, NAMES_A_BOUND, type Behaviour, type TaskSpec } from "../records.js";

type Options = Omit<TaskOptions, "type" | "input">;
type Wanted = Partial<Omit<TaskSpec, "work">> & { readonly options?: Options };

/** The reasons for which a full queue rejects a task. */
export const OVERLOAD = ["TOO_MANY_TASKS"];
const ROLLBACKS = 0.2;
/** Less than `CALM_MS`, so that each wait that the judge may report has an explanation. */
const EXPLAIN_AFTER_MS = 2_500;
const SHORT: Behaviour = { forMs: 20 };
/** A stop gives work 7.5 s in a replica that has children. */
const WITHIN_A_STOP_MS = 6_000;
const REMINDERS_AT_ONCE = 40;
const CAMPAIGN = { tasks: 50, rare: 3 };

/** Each lane has a limit of 1. A priority changes the order only in the lanes that have `fairKey` or `limits`. */
const LANES: readonly { readonly key: string; readonly options: Options; readonly priorities: readonly number[] }[] = [
  { key: "plain", options: { limit: { key: "plain", max: 1 } }, priorities: [0] },
  { key: "mixed", options: { limit: { key: "mixed", max: 1 } }, priorities: [0, 0, 5] },
  { key: "fair", options: { limit: { key: "fair", max: 1 }, fairKey: "fair" }, priorities: [0] },
  { key: "listed", options: { limits: [{ key: "listed", max: 1 }] }, priorities: [0] },
];

export function startTaskLoad(caller: Caller): void {
  void caller.every(700, () => createSingle(caller));
  // A long task lasts for several failovers. At this rate they take 1.5 slots, whatever the plan.
  const longEveryMs = (5 * caller.plan.failoverMs) / 3;
  void caller.every(longEveryMs, () => createTask(caller, { behaviour: longBehaviour(caller) }));
  void caller.every(3_000, () => fillLane(caller));
  void caller.every(2_000, () => repeatId(caller));
  void caller.every(4_000, () => supersede(caller));
  void caller.every(10_000, () => createForTenants(caller));
  void caller.every(10_000, () => remind(caller));
  void caller.every(30_000, () => runCampaign(caller));
}

/** Creates a task that blocks its worker's event loop for longer than a lease, also in its next attempt. */
export async function createBlocking(caller: Caller): Promise<void> {
  const forMs = 1.5 * caller.plan.failoverMs;
  await createTask(caller, { behaviour: { forMs, blocksUntilMs: sharedNowMs() + 2 * forMs } });
}

export function longBehaviour({ random, plan: { failoverMs, hasOnlyDeploys = false } }: Caller): Behaviour {
  if (hasOnlyDeploys) return { forMs: between(random, 2_000, WITHIN_A_STOP_MS) };
  return { forMs: between(random, failoverMs, 4 * failoverMs), ignoresSignal: random() < 0.7 };
}

function createSingle(caller: Caller): Promise<void> {
  const { random } = caller;
  const forMs = between(random, 0, 600);
  const retry = { maxAttempts: 2, initialDelayMs: 300 };
  const succeeding: Wanted[] = [
    { behaviour: { forMs } },
    { behaviour: { forMs, ignoresSignal: true }, priority: between(random, 0, 9) },
    { behaviour: { forMs }, dueMs: sharedNowMs() + between(random, 200, 5_000) },
  ];
  const failing: Wanted[] = [
    { behaviour: { forMs, failsUntilMs: sharedNowMs() + between(random, 0, 3_000) }, options: { retry } },
    {
      behaviour: { forMs, ignoresSignal: true, slowUntilMs: sharedNowMs() + 10_000 },
      timeoutMs: 450,
      options: { retry: { ...retry, initialDelayMs: 0 } },
    },
  ];
  const wanted = pick(random, caller.plan.hasOnlyDeploys === true ? succeeding : [...succeeding, ...failing]);
  const inTransaction = sometimesInTransaction(caller, 0.3);
  const openMs = random() < 0.1 ? 3 * caller.plan.failoverMs : between(random, 0, 1_000);
  return createTask(caller, { ...wanted, taskType: pick(random, TASK_TYPES), inTransaction }, openMs);
}

async function fillLane(caller: Caller): Promise<void> {
  const { random } = caller;
  const { key, options, priorities } = pick(random, LANES);
  const due = random() < 0.3 ? { dueMs: sharedNowMs() + between(random, 1_000, 3_000) } : {};
  const runAt = due.dueMs === undefined ? {} : { runAt: wallTimeOf(due.dueMs) };
  const types = pick(random, [["job"], ["job", "mail"]]);
  const share = pick(random, [0, 0.4]);
  for (let left = between(random, 3, 10); left > 0; left--) {
    await createTask(caller, {
      ...due,
      taskType: pick(random, types),
      behaviour: { forMs: pick(random, [20, 50, 200, 700]) },
      limitKey: key,
      isOrdered: true,
      priority: pick(random, priorities),
      inTransaction: sometimesInTransaction(caller, share),
      options: { ...options, ...runAt },
    });
  }
}

async function repeatId(caller: Caller): Promise<void> {
  const { random } = caller;
  const sharedId = caller.nextId("shared");
  const options = random() < 0.5 ? { id: sharedId } : { idempotencyKey: sharedId };
  for (let left = between(random, 2, 3); left > 0; left--) {
    const due = random() < 0.3 ? { dueMs: sharedNowMs() + 1_000 } : {};
    await createTask(caller, { ...due, sharedId, options, inTransaction: sometimesInTransaction(caller, 0.5) });
    await sleep(pick(random, [0, 0, 100, 2_000]));
  }
}

async function supersede(caller: Caller): Promise<void> {
  const key = caller.nextId("key");
  const options = caller.random() < 0.5 ? { debounce: { key, delayMs: 300 } } : { replace: { key }, delayMs: 300 };
  for (let left = 3; left > 0; left--) {
    await createTask(caller, { taskType: "reminder", replaces: key, options });
    await sleep(between(caller.random, 0, 500));
  }
}

/** A tenant's burst exceeds its limit by more than a small window, so the other tasks wait in the backlog. */
async function createForTenants(caller: Caller): Promise<void> {
  const createOne = (): Promise<void> => {
    const key = `tenant-${between(caller.random, 1, 5)}`;
    return createTask(caller, {
      limitKey: key,
      behaviour: { forMs: 100 },
      options: { fairKey: key, limit: { key, max: 1 } },
    });
  };
  await Promise.all(Array.from({ length: 15 }, createOne));
}

async function remind(caller: Caller): Promise<void> {
  const { random, plan } = caller;
  const first = between(random, 0, plan.reminders);
  const createOne = (_: unknown, place: number): Promise<void> => {
    const key = `tomorrow-${(first + place) % plan.reminders}`;
    const dueMs = sharedNowMs() + DAY_MS;
    return createTask(caller, { taskType: "reminder", replaces: key, dueMs, options: { replace: { key } } });
  };
  await Promise.all(Array.from({ length: Math.min(plan.reminders, REMINDERS_AT_ONCE) }, createOne));
}

/** Many tasks of one priority come faster than they can run, and a few of the opposite priority come meanwhile. */
async function runCampaign(caller: Caller): Promise<void> {
  const { random, plan } = caller;
  const campaign = caller.nextId("campaign");
  const slots = plan.slots * plan.roles.filter((role) => role === "worker").length;
  const shared = pick<Wanted>(random, [
    { campaign, behaviour: { forMs: 120 * slots } },
    { campaign, behaviour: { forMs: 100 }, limitKey: campaign, options: { limits: [{ key: campaign, max: 1 }] } },
  ]);
  const isUrgent = random() < 0.3;
  const createLater = async (afterMs: number, priority: number): Promise<void> => {
    await sleep(afterMs);
    await createTask(caller, { ...shared, priority });
  };
  await Promise.all([
    ...Array.from({ length: CAMPAIGN.tasks }, (_, place) =>
      isUrgent ? createLater(80 * place, 9) : createLater(0, 0),
    ),
    ...Array.from({ length: CAMPAIGN.rare }, () => createLater(between(random, 500, 3_000), isUrgent ? 0 : 9)),
  ]);
}

function sometimesInTransaction({ plan, random }: Caller, share: number): boolean {
  return random() < share && plan.storage === "postgres";
}

function wallTimeOf(sharedMs: number): number {
  return Math.round(Date.now() + sharedMs - sharedNowMs());
}

export async function createTask(
  caller: Caller,
  { options: given = {}, ...wanted }: Wanted,
  openMs = 0,
): Promise<void> {
  const { app, journal, random } = caller;
  const spec: TaskSpec = { work: caller.nextId("task"), taskType: "job", behaviour: SHORT, ...wanted };
  const { work, taskType: type, behaviour, priority, timeoutMs, dueMs } = spec;
  const options: TaskOptions = {
    type,
    input: { work, behaviour },
    ...(spec.sharedId === undefined && given.debounce === undefined && { id: work }),
    ...(priority !== undefined && { priority }),
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(dueMs !== undefined && { runAt: wallTimeOf(dueMs) }),
    ...given,
  };
  // Without a transaction, only a replica's own call can replace a task, or tell whether a shared id is new.
  const canConnect = spec.inTransaction === true || (spec.replaces === undefined && spec.sharedId === undefined);
  const connected = canConnect ? await caller.sometimesConnected() : null;
  const call = async (transaction?: Client): Promise<void> => {
    const all = { ...options, ...(transaction && { transaction }) };
    const { id, isNew } =
      connected === null ? await app.tasks.create(all) : { ...(await connected.tasks.create(all)), isNew: true };
    journal.write({ type: "created", work, id, isNew });
    if (spec.replaces === undefined && spec.campaign === undefined) void explainIfLate(caller, spec, id);
  };
  journal.write({ type: "creating", spec: connected === null ? spec : { ...spec, isConnected: true } });
  if (spec.inTransaction === true) await caller.transact({ id: work, commits: random() >= ROLLBACKS, openMs }, call);
  else await caller.unless(OVERLOAD, call);
}

async function explainIfLate({ app, journal }: Caller, { work, dueMs = 0 }: TaskSpec, id: string): Promise<void> {
  await sleep(Math.max(0, dueMs - sharedNowMs()) + EXPLAIN_AFTER_MS);
  for (;;) {
    const task = await app.tasks.explain(id).catch(() => null);
    if (task === null) return;
    if (task.state === "completed") return journal.write({ type: "settled", work });
    journal.write({ type: "explained", work, explanation: `${task.state}: ${task.explanation}` });
    // What holds up a key changes while its tasks wait.
    if (task.state !== "limited" || NAMES_A_BOUND.test(task.explanation)) return;
    await sleep(EXPLAIN_AGAIN_MS);
  }
}
