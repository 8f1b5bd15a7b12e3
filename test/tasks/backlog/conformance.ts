/** What the task queue does with any window. With a window of 2, nearly every task here is in the backlog. */
import type { InTransaction } from "../../../src/tasks/task-api.js";
import { expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type App, type AppOptions, fromTask, operation, snooze, task } from "../../../src/app.js";
import type { RunningTask, Task, TaskOptions } from "../../../src/services.js";
import { eventually } from "../../support/eventually.js";
import { limitFindings } from "../../support/findings.js";

export type StartQueue = (options: Omit<AppOptions, "name" | "storage">) => Promise<App>;

const MANY = 12;
const NUMBERS = Array.from({ length: MANY }, (_, index) => index);
const HOUR_MS = 3_600_000;

const echo = ({ input }: RunningTask): unknown => input;
const never = ({ signal }: RunningTask): Promise<void> =>
  new Promise((resolve) => signal.addEventListener("abort", () => resolve()));

/** Creates tasks with the inputs 0, 1, …. */
export function createMany(
  { tasks }: App,
  options: (TaskOptions & InTransaction) | ((index: number) => TaskOptions),
  count = MANY,
): Promise<Task[]> {
  const optionsOf = typeof options === "function" ? options : () => options;
  return Promise.all(Array.from({ length: count }, (_, input) => tasks.create({ input, ...optionsOf(input) })));
}

export function resultsOf(created: readonly Task[]): Promise<unknown[]> {
  return Promise.all(created.map(({ result }) => result));
}

/**
 * Runs the `mail` tasks in ten slots, and returns their inputs in the order in which the root assigned them.
 * Handlers may start in another order, because pushed assignments race with those in the answers to the worker.
 */
export async function assignmentOrder({ tasks }: App, created: readonly Task[]): Promise<unknown[]> {
  const attempts: RunningTask[] = [];
  await tasks.work({ mail: (attempt) => (attempts.push(attempt), attempt.input) }, { slots: 10 });
  await resultsOf(created);
  return attempts.toSorted((one, other) => one.token - other.token).map(echo);
}

export function queueConformance(start: StartQueue): void {
  const open: StartQueue = async (options) => {
    const app = await start(options);
    onTestFinished(() => app.stop());
    return app;
  };

  it("runs tasks once each, by priority and then in the order of their creation", async () => {
    const app = await open({});
    const low = await createMany(app, { type: "mail" });
    const high = await app.tasks.create({ type: "mail", input: "urgent", priority: 9 });
    expect(await assignmentOrder(app, [high, ...low])).toEqual(["urgent", ...NUMBERS]);
    expect(await resultsOf([high, ...low])).toEqual(["urgent", ...NUMBERS]);
  });

  it("snoozes tasks without using their attempts, and runs them when they are rescheduled", async () => {
    const app = await open({});
    const snoozed = new Set<string>();
    await app.tasks.work({
      mail({ id, attempt }) {
        if (snoozed.has(id)) return attempt;
        snoozed.add(id);
        throw snooze(HOUR_MS);
      },
    });
    const created = await createMany(app, { type: "mail", retry: { maxAttempts: 1 }, limit: { key: "k", max: 1 } });
    await eventually(async () => expect((await app.tasks.stats()).tasks.delayed).toBe(MANY));
    const changes = await Promise.all(created.map(({ id }) => app.tasks.reschedule(id, { delayMs: 0 })));
    expect(changes).not.toContain(false);
    expect(await resultsOf(created)).toEqual(NUMBERS.map(() => 1));
  });

  it("advances and postpones delayed tasks, and leaves any other as it is", async () => {
    const app = await open({ tasks: { mail: echo } });
    const created = await createMany(app, (index) => ({ type: "mail", id: `t${index}`, delayMs: HOUR_MS }));
    const runAt = new Date(Date.now() + 2 * HOUR_MS);
    for (const id of ["t0", "t10"]) {
      expect(await app.tasks.reschedule(id, { runAt })).toBe(true);
      expect(await app.tasks.get(id)).toMatchObject({ state: "delayed", dueMs: runAt.getTime() });
    }
    for (const id of ["t1", "t11"]) await app.tasks.reschedule(id, { delayMs: 0 });
    expect(await resultsOf(created.filter(({ id }) => id === "t1" || id === "t11"))).toEqual([1, 11]);
    const waiting = await createMany(app, { type: "print" });
    for (const { id } of [...waiting, { id: "t11" }, { id: "unknown" }])
      expect(await app.tasks.reschedule(id, { runAt })).toBe(false);
    expect((await app.tasks.stats()).tasks).toMatchObject({ delayed: MANY - 2, waiting: MANY, completed: 2 });
    for (const options of [{}, { delayMs: 0, runAt }, { delayMs: -1 }, { runAt: new Date(NaN) }])
      await expect(app.tasks.reschedule("t0", options)).rejects.toMatchObject({ code: "INVALID_OPTION" });
  });

  it("keeps actors waiting for their tasks through a snooze and a reschedule", async () => {
    const render = task("render", operation<undefined, string>(), { retry: { maxAttempts: 1 } });
    const states = { rendering: { invoke: { src: fromTask(render), onDone: "done" } }, done: {} };
    const page = actorKind("page", createMachine({ initial: "rendering", states }));
    let isReady = false;
    const tasks = render.handler(() => (isReady ? "pdf" : Promise.reject(snooze(HOUR_MS))));
    const app = await open({ actors: [page], tasks });
    const pages = app.actors.of(page);
    await Promise.all(NUMBERS.map((id) => pages.create(String(id))));
    await eventually(async () => expect((await app.tasks.stats()).tasks.delayed).toBe(MANY));
    isReady = true;
    for (const { id } of await app.tasks.list()) await app.tasks.reschedule(id, { delayMs: 0 });
    for (const id of NUMBERS) await eventually(async () => expect((await pages.get(String(id)))?.value).toBe("done"));
  });

  it("runs awaited tasks from the backlog in the slots of their waiters", async () => {
    const app = await open({});
    const albums = await createMany(app, { type: "album" });
    const album = async ({ input }: RunningTask): Promise<unknown> =>
      await (
        await app.tasks.create({ type: "mail", input })
      ).result;
    await app.tasks.work({ album, mail: echo }, { slots: 3 });
    expect(await resultsOf(albums)).toEqual(NUMBERS);
  });

  it("finds a task by its id and by its idempotency key", async () => {
    const app = await open({});
    const first = await createMany(app, (index) => ({ type: "mail", id: `id\0${index}`, idempotencyKey: `k${index}` }));
    const unnamed = await app.tasks.create({ type: "mail", input: "own" });
    const byId = await createMany(app, (index) => ({ type: "mail", id: `id\0${index}` }));
    const byKey = await createMany(app, (index) => ({ type: "mail", idempotencyKey: `k${index}` }));
    const again = [...byId, ...byKey, await app.tasks.create({ type: "mail", id: unnamed.id })];
    expect(again.map(({ id, isNew }) => [id, isNew])).toEqual(
      [...first, ...first, unnamed].map(({ id }) => [id, false]),
    );
    const other = app.tasks.create({ type: "print", id: "id\u000011" });
    await expect(other).rejects.toMatchObject({ code: "ID_CONFLICT" });
    await app.tasks.work({ mail: echo });
    expect(await resultsOf(again)).toEqual([...NUMBERS, ...NUMBERS, "own"]);
    expect((await app.tasks.stats()).tasks.completed).toBe(MANY + 1);
  });

  it("describes, lists and counts tasks that wait", async () => {
    const app = await open({});
    const ids = (await createMany(app, { type: "mail", needs: ["smtp"] })).map(({ id }) => id);
    const later = await createMany(app, { type: "mail", delayMs: HOUR_MS });
    const obstacle = expect.stringContaining("no worker") as string;
    expect(await app.tasks.get(ids[11] ?? "")).toMatchObject({ state: "waiting", input: 11, obstacle });
    const delayed = await app.tasks.explain(later[11]?.id ?? "");
    expect(delayed).toMatchObject({ state: "delayed", dueMs: delayed.createdMs + HOUR_MS });
    expect(await app.tasks.get("missing")).toBeNull();
    const list = async (options: object) => (await app.tasks.list(options)).map(({ id }) => id);
    expect(await list({ state: "waiting" })).toEqual(ids);
    expect(await list({ capability: "smtp", offset: 1, limit: 5 })).toEqual(ids.slice(1, 6));
    expect(await list({ state: "waiting", order: "newest", offset: 3 })).toEqual(ids.toReversed().slice(3));
    expect(await list({ type: "mail" })).toHaveLength(2 * MANY);
    expect(await app.tasks.stats()).toMatchObject({ tasks: { waiting: MANY, delayed: MANY }, unrunnable: MANY });
    expect(await app.tasks.queues()).toMatchObject([{ type: "mail", waiting: MANY, next: ids[0], isUnrunnable: true }]);
  });

  it("counts and explains the tasks that wait for a limit", async () => {
    const app = await open({ tasks: { mail: echo } });
    const rated = (type: string, max: number) => ({ type, rateLimit: { key: "slow", max, perMs: HOUR_MS } });
    await (
      await createMany(app, rated("mail", 1))
    )[0]?.result;
    const raised = await createMany(app, rated("mail", 50), 3);
    const last = (await createMany(app, { type: "print", limit: { key: "one", max: 1 } })).at(-1);
    expect(await app.tasks.queues()).toMatchObject([{ type: "print", waiting: 1 }]);
    expect(await app.tasks.queues({ includeLimited: true })).toMatchObject([
      { type: "print", waiting: 1, limited: MANY - 1, isUnrunnable: true },
      { type: "mail", waiting: 0, limited: MANY + 2, isUnrunnable: false },
    ]);
    expect((await app.tasks.explain(last?.id ?? "")).explanation).toMatch(/the key one.*no worker .* handles print/);
    expect((await app.tasks.explain(raised[2]?.id ?? "")).explanation).toContain("the rate limit slow");
    expect(await limitFindings(app.node)).toMatchObject([{ found: `${MANY + 2} tasks wait behind an old rate limit` }]);
    await createMany(app, rated("fax", 50), 3);
    expect(await app.tasks.queues({ includeLimited: true, offset: 1, limit: 1 })).toMatchObject([
      { type: "fax", waiting: 0, limited: 3 },
    ]);
  });

  it("cancels, resolves, redrives and claims single tasks", async () => {
    const app = await open({});
    const { tasks } = app;
    const [cancelled, resolved, claimed] = (await createMany(app, { type: "mail" })).slice(-3) as [Task, Task, Task];
    expect(await tasks.cancel(cancelled.id, { ifState: "running" })).toBe("waiting");
    await expect(tasks.redrive(cancelled.id)).rejects.toMatchObject({ reason: "NOT_ENDED" });
    expect(await tasks.cancel(cancelled.id)).toBe("cancelled");
    await expect(cancelled.result).rejects.toMatchObject({ code: "TASK_FAILED" });
    expect([await tasks.resolve(resolved.id, "by hand"), await resolved.result]).toEqual(["completed", "by hand"]);
    const byHand = await tasks.work({}, { types: ["mail"] });
    await (await byHand.claim(claimed.id))?.complete("claimed");
    expect(await claimed.result).toBe("claimed");
    await tasks.redrive(cancelled.id);
    await tasks.work({ mail: echo });
    expect(await tasks.result(cancelled.id)).toBe(9);
  });

  it("cancels in bulk while tasks are running, and redrives them", async () => {
    const app = await open({});
    const kept = await createMany(app, { type: "print" });
    await createMany(app, (index) => ({ type: "mail", delayMs: index % 2 === 0 ? 0 : HOUR_MS }));
    await app.tasks.work({ mail: never });
    expect(await app.tasks.cancelMany({ type: "mail" })).toEqual({ count: MANY });
    expect((await app.tasks.stats()).tasks).toMatchObject({ cancelled: MANY, waiting: MANY, delayed: 0, running: 0 });
    expect(await app.tasks.redriveMany({ state: "cancelled" })).toEqual({ count: MANY });
    await app.tasks.work({ print: echo });
    expect(await resultsOf(kept)).toEqual(NUMBERS);
  });

  it("runs other tasks while a type is paused, a key is limited and a capability is missing", async () => {
    const app = await open({});
    await app.tasks.pause("print");
    const paused = await createMany(app, { type: "print" }, 30);
    const needy = await createMany(app, { type: "mail", needs: ["gpu"] }, 30);
    const rateLimit = { key: "slow", max: 1, perMs: HOUR_MS };
    const limited = await createMany(app, { type: "mail", rateLimit }, 30);
    await app.tasks.work({ mail: echo, print: echo });
    expect(await resultsOf(await createMany(app, { type: "mail" }))).toEqual(NUMBERS);
    expect((await app.tasks.explain(paused[29]?.id ?? "")).explanation).toContain("paused");
    expect(await limited[0]?.result).toBe(0);
    await eventually(async () => expect((await app.tasks.stats()).tasks).toMatchObject({ waiting: 60, limited: 29 }));
    await app.tasks.resume("print");
    await app.tasks.work({ mail: echo }, { capabilities: ["gpu"] });
    expect(await resultsOf([...paused, ...needy])).toHaveLength(60);
  });

  it("keeps the order and the limit of each of many keys", async () => {
    const app = await open({});
    const created = await createMany(app, (index) => ({ type: "mail", limit: { key: `k${index % 10}`, max: 1 } }), 50);
    const starts = new Map<number, number[]>();
    const note = (input: number): unknown => starts.set(input % 10, [...(starts.get(input % 10) ?? []), input]).size;
    await app.tasks.work({ mail: ({ input }) => note(input as number) }, { slots: 4 });
    await resultsOf(created);
    for (const [key, inputs] of starts) expect(inputs).toEqual([0, 10, 20, 30, 40].map((tens) => tens + key));
  });

  it.for([{}, { limits: [{ key: "all", max: 1 }] }])("lets fair keys take turns, with %j", async (options) => {
    const app = await open({});
    const large = await createMany(app, { type: "mail", input: "large", fairKey: "large", ...options }, 30);
    const small = await createMany(app, { type: "mail", input: "small", fairKey: "small", ...options }, 4);
    const order = await assignmentOrder(app, [...large, ...small]);
    expect(order.lastIndexOf("small")).toBeLessThan(15);
  });

  it("starts delayed tasks when they are due, and expires those that wait too long", async () => {
    const app = await open({ tasks: { mail: () => Date.now() } });
    const runAt = Date.now() + 150;
    const expiring = await createMany(app, { type: "print", waitMs: 50 });
    for (const startMs of await resultsOf(await createMany(app, { type: "mail", runAt })))
      expect(startMs).toBeGreaterThanOrEqual(runAt);
    await Promise.allSettled(expiring.map(({ result }) => result));
    expect((await app.tasks.stats()).tasks).toMatchObject({ expired: MANY, completed: MANY });
  });

  it("keeps the history of tasks that wait for a retry, and runs other tasks of their type", async () => {
    const mail = ({ input, progress }: RunningTask): unknown =>
      input === "healthy" ? input : progress(input).then(() => Promise.reject(new Error("the partner is down")));
    const app = await open({ tasks: { mail } });
    const retry = { initialDelayMs: HOUR_MS };
    const failing = await createMany(app, (index) => ({ type: "mail", idempotencyKey: `k${index}`, retry }));
    await eventually(async () => expect((await app.tasks.stats()).tasks.delayed).toBe(MANY));
    expect(await (await app.tasks.create({ type: "mail", input: "healthy" })).result).toBe("healthy");
    const { id } = await app.tasks.create({ type: "mail", idempotencyKey: "k11" });
    expect(id).toBe(failing[11]?.id);
    const history = { attempts: 1, progress: 11, failures: [{ message: "the partner is down" }] };
    const delayed = await app.tasks.explain(id);
    expect(delayed).toMatchObject({ ...history, state: "delayed", dueMs: delayed.sinceMs + HOUR_MS });
    expect(await app.tasks.cancelMany({ type: "mail" })).toEqual({ count: MANY });
    expect(await app.tasks.explain(id)).toMatchObject({ ...history, state: "cancelled", createdMs: delayed.createdMs });
  });

  it("counts the attempts of tasks that fail again and again", async () => {
    const attempts: number[] = [];
    const mail = ({ attempt }: RunningTask): Promise<void> => {
      attempts.push(attempt);
      return Promise.reject(new Error(`failure ${attempt}`));
    };
    const app = await open({ tasks: { mail } });
    await createMany(app, { type: "mail", delayMs: HOUR_MS });
    const retry = { maxAttempts: 3, initialDelayMs: 5 };
    const { id, result } = await app.tasks.create({ type: "mail", retry, limit: { key: "one", max: 1 } });
    await expect(result).rejects.toMatchObject({ code: "TASK_FAILED" });
    expect(attempts).toEqual([1, 2, 3]);
    expect((await app.tasks.explain(id)).failures).toMatchObject(attempts.map((n) => ({ message: `failure ${n}` })));
  });

  it("gives actors their tasks' results, and cancels the task of an actor that has left the state", async () => {
    const render = task("render", operation<number, number>());
    const invoke = { src: fromTask(render), input: () => 1, onDone: "done" };
    const states = { busy: { invoke, on: { leave: "left" } }, done: {}, left: {} };
    const page = actorKind("page", createMachine({ initial: "busy", states }));
    const app = await open({ actors: [page] });
    const pages = app.actors.of(page);
    await createMany(app, { type: "render" });
    await Promise.all([pages.create("stays"), pages.create("leaves")]);
    await eventually(async () => expect((await app.tasks.stats()).tasks.waiting).toBe(MANY + 2));
    await pages.send("leaves", { type: "leave" });
    await eventually(async () => expect((await app.tasks.stats()).tasks.cancelled).toBe(1));
    await app.tasks.work({ render: echo });
    await eventually(async () => expect((await pages.get("stays"))?.value).toBe("done"));
  });

  it("starts, cancels and ends the tasks of actors with fair keys and several limits", async () => {
    const render = task("render", operation<string, string>());
    const src = fromTask(render, (fairKey) => ({
      fairKey,
      limits: [
        { key: fairKey, max: 1 },
        { key: "all", max: 1 },
      ],
    }));
    const stateOf = (input: string) => ({ invoke: { src, input, onDone: "done" }, on: { leave: "left" } });
    const idle = { on: { large: "large", small: "small" } };
    const states = { idle, large: stateOf("large"), small: stateOf("small"), done: {}, left: {} };
    const page = actorKind("page", createMachine({ initial: "idle", states }));
    const app = await open({ actors: [page] });
    const pages = app.actors.of(page);
    const ids = NUMBERS.map(String);
    for (const [index, id] of ids.entries()) {
      await pages.create(id);
      await pages.send(id, { type: index < 10 ? "large" : "small" });
    }
    await eventually(async () => expect(await app.tasks.list()).toHaveLength(MANY));
    await Promise.all(["0", "9"].map((id) => pages.send(id, { type: "leave" })));
    await eventually(async () => expect((await app.tasks.stats()).tasks.cancelled).toBe(2));
    const starts: unknown[] = [];
    await app.tasks.work({ render: ({ input }) => String(starts.push(input)) }, { slots: 4 });
    for (const id of ids.filter((each) => each !== "0" && each !== "9"))
      await eventually(async () => expect((await pages.get(id))?.value).toBe("done"));
    expect(starts).toHaveLength(MANY - 2);
    expect(starts.lastIndexOf("small")).toBeLessThan(MANY - 3);
  });
}
