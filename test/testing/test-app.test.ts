/** `testApp`: what follows its date, what its date waits for, and what it rejects. */
import { readFile } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { assign, createActor, createMachine, fromCallback, fromPromise, setup } from "xstate";
import { actorKind, operation, stepTimeMs, task } from "../../src/app.js";
import { barriers } from "../../src/services.js";
import { testActor, testApp, type TestApp, type TestAppOptions } from "../../src/testing/index.js";
import { counter, recorder } from "../app/shop.js";

const [HOUR, DAY] = [3_600_000, 86_400_000];
const START_MS = Date.parse("2027-01-17T10:00:00Z");
/** Any object does as a transaction. */
const transaction = { query: () => Promise.reject(new Error("the database must not be used")) };

function start(options: Partial<TestAppOptions> = {}): Promise<TestApp> {
  return testApp({ name: "shop", startAt: START_MS, logger: recorder().logger, ...options });
}

const hoursOf = (app: TestApp): number => (app.nowMs - START_MS) / HOUR;
const realIo = (): Promise<unknown> => readFile(import.meta.filename);

describe("pass", () => {
  it("runs timers, delays, retries, rate limits, sleeps and ticks in order, each at its own time", async () => {
    const seen: string[] = [];
    const note = async (what: string): Promise<void> => {
      await realIo();
      seen.push(`${what} ${hoursOf(app)}`);
    };
    const machine = createMachine({
      initial: "waiting",
      states: {
        waiting: { after: { [5 * HOUR]: "noting" } },
        noting: { invoke: { src: fromPromise(() => note("actor")) } },
      },
    });
    const alarm = actorKind("alarm", machine);
    const retry = { maxAttempts: 2, initialDelayMs: 3 * HOUR, maxDelayMs: DAY, jitter: 0 };
    const flaky = task("flaky", operation<void, void>(), { retry });
    const limited = task("limited", operation<void, void>(), { rateLimit: { max: 1, perMs: 6 * HOUR } });
    const tasks = {
      plain: ({ input }: { input: unknown }) => note(String(input)),
      ...flaky.handler(({ attempt }) => (attempt === 1 ? Promise.reject(new Error("once")) : note("retry"))),
      ...limited.handler(() => note("limited")),
    };
    await using app = await start({
      actors: [alarm],
      tasks,
      workflows: { executors: { wake: () => note("sleep") } },
      schedules: { daily: { cron: "0 14 * * *", task: { type: "plain", input: "tick" } } },
    });
    await app.actors.of(alarm).create("a");
    await app.tasks.create({ type: "plain", input: "delay", delayMs: HOUR });
    await app.tasks.create({ type: "plain", input: "runAt", runAt: START_MS + 7 * HOUR });
    await app.tasks.create(flaky, undefined);
    await Promise.all([app.tasks.create(limited, undefined), app.tasks.create(limited, undefined)]);
    await app.workflows.start([
      { id: "rest", sleep: 2 * HOUR },
      { id: "wake", type: "wake", dependencies: ["rest"] },
    ]);
    await app.pass(2 * DAY);
    const day = ["limited 0", "delay 1", "sleep 2", "retry 3", "tick 4", "actor 5", "limited 6", "runAt 7"];
    expect([seen, hoursOf(app)]).toEqual([[...day, "tick 28"], 48]);
  });

  it("runs nothing a millisecond early, and what is due exactly at its end", async () => {
    let runs = 0;
    await using app = await start({ tasks: { count: () => realIo().then(() => runs++) } });
    await app.tasks.create({ type: "count", delayMs: DAY });
    await app.pass(DAY - 1);
    expect(runs).toBe(0);
    await app.pass(1);
    expect(runs).toBe(1);
  });

  it("leaves the date alone while due work runs outside it", async () => {
    await using app = await start({ tasks: { now: () => stepTimeMs() } });
    expect(await (await app.tasks.create({ type: "now" })).result).toBe(START_MS);
    expect(app.nowMs).toBe(START_MS);
  });

  const door = actorKind(
    "door",
    createMachine({ initial: "shut", states: { shut: { after: { [DAY]: "open" } }, open: {} } }),
  );
  const later = (app: TestApp) => app.tasks.create({ type: "nothing", delayMs: DAY });
  const WAITS: Record<string, (app: TestApp) => Promise<unknown>> = {
    "a task's result": async (app) => await (await later(app)).result,
    "tasks.result": async (app) => app.tasks.result((await later(app)).id),
    "a run": async (app) => app.workflows.result(await app.workflows.start([{ id: "rest", sleep: DAY }])),
    "an actor's state": (app) =>
      app.actors
        .of(door)
        .create("d")
        .then(() => app.actors.of(door).until("d", "open")),
    "a lock": async (app) => {
      await app.tasks.create({ type: "hold" });
      for await (const _ of app.store.watch("held")) break;
      return (await app.locks.acquire("till")).release();
    },
    "a barrier": async (app) => {
      await app.tasks.create({ type: "arrive", delayMs: DAY });
      return (await barriers(app.node).open("both", { participants: 2, timeoutMs: null })).arrive({
        participant: "first",
      });
    },
  };

  it.each(Object.keys(WAITS))(
    "moves on while a handler waits for %s, and then waits for that handler",
    async (name) => {
      const ends: number[] = [];
      const tasks = {
        nothing: () => {},
        arrive: async () =>
          (await barriers(app.node).open("both", { participants: 2, timeoutMs: null })).arrive({
            participant: "second",
          }),
        hold: async () => {
          await using _ = await app.locks.acquire("till");
          await app.store.put("held", true);
          await (
            await later(app)
          ).result;
        },
        wait: async () => {
          await WAITS[name]?.(app);
          await realIo();
          ends.push(hoursOf(app));
        },
      };
      await using app: TestApp = await start({ actors: [door], tasks, workflows: {} });
      await app.tasks.create({ type: "wait" });
      await app.pass(3 * DAY);
      expect(ends).toEqual([24]);
    },
  );

  it("does not wait for a callback", async () => {
    const listener = actorKind("listener", createMachine({ invoke: { src: fromCallback(() => {}) } }));
    await using app = await start({ actors: [listener] });
    await app.actors.of(listener).create("l");
    await app.pass(DAY);
    expect(hoursOf(app)).toBe(24);
  });

  it("applies the retention of tasks and runs", async () => {
    await using app = await start({ tasks: { nothing: () => {} }, workflows: { retention: { endedMs: DAY } } });
    await app.tasks.create({ type: "nothing" });
    await app.workflows.start([{ id: "rest", sleep: 1 }]);
    await app.pass(1_000);
    expect([await app.tasks.list(), await app.workflows.list()]).toMatchObject([[{}], [{}]]);
    await app.pass(2 * DAY);
    expect([await app.tasks.list(), await app.workflows.list()]).toEqual([[], []]);
  });

  it("keeps the dates of two applications apart", async () => {
    const tasks = { now: () => realIo().then(stepTimeMs) };
    await using one = await start({ tasks });
    await using other = await start({ tasks });
    const created = await Promise.all(
      [one, other].map((app, days) => app.tasks.create({ type: "now", delayMs: days * DAY })),
    );
    await Promise.all([one.pass(5 * DAY), other.pass(DAY)]);
    expect(await Promise.all(created.map(({ result }) => result))).toEqual([START_MS, START_MS + DAY]);
  });

  it("does not use up a call's timeoutMs", async () => {
    await using app = await start({ actors: [door] });
    await app.actors.of(door).create("d");
    const opened = app.actors.of(door).until("d", "open", { timeoutMs: 60_000 });
    await app.pass(DAY);
    expect((await opened).value).toBe("open");
  });

  it.each([-1, Number.NaN, Infinity, "1"])("rejects %s, and keeps the date", async (ms) => {
    await using app = await start();
    await expect(app.pass(ms as number)).rejects.toMatchObject({ code: "INVALID_OPTION", option: "ms" });
    expect(app.nowMs).toBe(START_MS);
  });

  it("rejects an overlapping call, and a call after the stop", async () => {
    const app = await start();
    const first = app.pass(HOUR);
    await expect(app.pass(HOUR)).rejects.toMatchObject({ code: "WRONG_STATE" });
    await first;
    await app.stop();
    await expect(app.pass(HOUR)).rejects.toMatchObject({ code: "NODE_ENDED" });
    expect(hoursOf(app)).toBe(1);
  });
});

describe("work with a transaction", () => {
  it("is stored at once", async () => {
    await using app = await start({ actors: [counter], tasks: { one: () => 1 }, workflows: {} });
    const counters = app.actors.of(counter);
    await counters.create("c");
    for (const idempotencyKey of ["a", "a", "b"])
      await counters.post("c", { type: "add" }, { transaction, idempotencyKey });
    const { result } = await app.tasks.create({ type: "one", transaction });
    const id = await app.workflows.start([{ id: "go", signal: "go" }], { transaction });
    await app.workflows.signal(id, "go", 1, { transaction });
    await app.pass(0);
    const [actor, run] = [await counters.get("c"), await app.workflows.get(id)];
    expect([actor?.context, await result, run.status]).toEqual([{ count: 2 }, 1, "completed"]);
  });

  it("counts a post again whose first copy has become a dead letter", async () => {
    await using app = await start({ actors: [counter] });
    const counters = app.actors.of(counter);
    const post = async (): Promise<void> => {
      await counters.post("c", { type: "add" }, { transaction, idempotencyKey: "k" });
      await app.pass(0);
    };
    await post();
    await counters.create("c");
    await post();
    await post();
    expect((await counters.get("c"))?.context).toEqual({ count: 1 });
    expect(await counters.deadLetters()).toHaveLength(1);
  });

  it("has the limits that it has on PostgreSQL", async () => {
    await using app = await start({ actors: [counter] });
    const debounce = { key: "k", delayMs: 1 };
    await expect(app.tasks.create({ type: "one", debounce, transaction })).rejects.toThrow("left out with debounce");
    await expect(app.actors.of(counter).send("c", { type: "add" }, { transaction } as never)).rejects.toThrow(
      "use post",
    );
    await app.actors.of(counter).post("missing", { type: "add" }, { transaction });
    await app.pass(0);
    expect(await app.actors.of(counter).deadLetters()).toHaveLength(1);
  });
});

describe("options", () => {
  it("ignore the storage and NATS of production", async () => {
    await using app = await start({ storage: "file:/not/there", nats: "not a URL" });
    expect(app.health.ready).toBe(true);
  });

  it.each(["2027-01-17T10:00", "2027-02-30", "2027-13-01", "tomorrow", Number.NaN])(
    "reject startAt %s",
    async (startAt) => {
      await expect(start({ startAt })).rejects.toMatchObject({ code: "INVALID_OPTION", option: "startAt" });
    },
  );
});

describe("stepTimeMs", () => {
  const machine = setup({
    types: { context: {} as { times: number[] } },
    delays: { nextHour: () => HOUR - (stepTimeMs() % HOUR) },
    actions: { note: assign({ times: ({ context }) => [...context.times, stepTimeMs()] }) },
  }).createMachine({
    context: () => ({ times: [stepTimeMs()] }),
    initial: "waiting",
    states: { waiting: { after: { nextHour: "rung" } }, rung: { entry: "note" } },
  });
  const bell = actorKind("bell", machine, { history: { keepMs: DAY } });

  it("is the time that the history records and that timers count from", async () => {
    await using app = await start({ actors: [bell], startAt: START_MS + 1_234 });
    await app.actors.of(bell).create("b");
    await app.pass(2 * HOUR);
    const times = [START_MS + 1_234, START_MS + HOUR];
    expect((await app.actors.of(bell).get("b"))?.context).toEqual({ times });
    expect((await app.actors.of(bell).history("b")).map(({ atMs }) => atMs)).toEqual(times);
  });

  it("is the same in both runs of testActor", async () => {
    expect(await testActor(bell)).toMatchObject({ unreached: [] });
  });

  it("is the current time on plain XState", () => {
    const beforeMs = Date.now();
    const [atMs = 0] = createActor(machine).getSnapshot().context.times;
    expect([beforeMs <= atMs, atMs <= Date.now()]).toEqual([true, true]);
  });
});
