/** `testApp` says why a test waits, records SQL, and leaves nothing behind. */
import { createHook } from "node:async_hooks";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, liveKind, sendToActor } from "../../src/app.js";
import { runningTask, testApp, type TestApp, type TestAppOptions } from "../../src/testing/index.js";
import { workSteps } from "../../src/workflows.js";
import { recorder } from "../app/shop.js";

const DAY = 86_400_000;
const never = (): Promise<never> => new Promise(() => {});

function start(options: Partial<TestAppOptions> = {}): Promise<TestApp> {
  return testApp({ name: "shop", startAt: 0, logger: recorder().logger, shutdownTimeoutMs: 50, ...options });
}

/** Resolves with the code of the next process warning that matches. */
function warning(pattern: RegExp): Promise<unknown> {
  return new Promise((resolve) => {
    process.on("warning", function listener(warned: Error & { code?: string }) {
      if (!pattern.test(warned.message)) return;
      process.off("warning", listener);
      resolve(warned.code);
    });
  });
}

describe.concurrent("a test that waits in vain", () => {
  const door = actorKind(
    "door",
    createMachine({ initial: "shut", states: { shut: { after: { [DAY]: "open" } }, open: {} } }),
  );
  const WAITS: [RegExp, (app: TestApp) => Promise<unknown>][] = [
    [/run "r-1".*call pass/, (app) => app.workflows.run([{ id: "rest", sleep: DAY }], { id: "r-1" })],
    [
      /task "t-1".*call pass/,
      async (app) => (await app.tasks.create({ type: "stuck", id: "t-1", delayMs: DAY })).result,
    ],
    [/task "t-2".*forgotten/, async (app) => (await app.tasks.create({ type: "forgotten", id: "t-2" })).result],
    [
      /Still running: the handler of task t-3/,
      async (app) => (await app.tasks.create({ type: "stuck", id: "t-3" })).result,
    ],
    [
      /pass waits for the handler of task t-4/,
      (app) => app.tasks.create({ type: "stuck", id: "t-4" }).then(() => app.pass(DAY)),
    ],
    [
      /actor door "d".*call pass/,
      (app) =>
        app.actors
          .of(door)
          .create("d")
          .then(() => app.actors.of(door).until("d", "open")),
    ],
  ];

  it.each(WAITS)("gets the warning %s", async (pattern, wait) => {
    await using app = await start({ actors: [door], tasks: { stuck: never }, workflows: {} });
    const warned = warning(pattern);
    wait(app).catch(() => {});
    expect(await warned).toBe("TEST_WAITS");
  });
});

describe("pass", () => {
  it.each([
    [/type lost/, { workflows: {} }, (app: TestApp) => app.tasks.create({ type: "lost", waitMs: 1_000 })],
    [/type ship, which has no executor/, { workflows: {} }, (app: TestApp) => app.workflows.start([{ id: "ship" }])],
    [/the option workflows/, {}, (app: TestApp) => app.workflows.start([{ id: "rest", sleep: 1 }])],
  ])("warns of work without code: %s", async (pattern, options, create) => {
    await using app = await start(options);
    const warned = warning(pattern);
    await create(app);
    await app.pass(DAY);
    expect(await warned).toBe("TEST_UNRUNNABLE");
  });

  it("logs messages to a misspelled kind", async () => {
    actorKind("order", createMachine({}));
    const machine = createMachine({ entry: sendToActor("ordr", "o-1", { type: "pay" }) });
    const [kind, { logger, warnings }] = [actorKind("cart", machine), recorder()];
    await using app = await start({ actors: [kind], logger });
    await app.actors.of(kind).create("c");
    await app.pass(0);
    expect(warnings).toMatchObject([{ event: "actor.undelivered", to: "ordr" }]);
    await app.live.of(liveKind("cart", machine)).start("c");
    await app.pass(60_000);
    expect(warnings).toMatchObject([
      {},
      { event: "live.unknownKind", kind: "ordr" },
      { event: "live.messagesWaiting", kind: "ordr" },
    ]);
  });

  it.each([{}, { needs: [] }])("does not wait for the executor of a cancelled step %o", async (place) => {
    let isRunning = false;
    const executors = {
      deaf: () => {
        isRunning = true;
        return never();
      },
    };
    await using app = await start({ workflows: { executors } });
    await workSteps(app.node, executors);
    const id = await app.workflows.start([{ id: "deaf", ...place }]);
    await expect.poll(() => isRunning).toBe(true);
    await app.workflows.cancel(id, { mode: "immediate" });
    await app.pass(DAY);
    expect([app.nowMs, (await app.workflows.get(id)).status]).toEqual([DAY, "cancelled"]);
  });

  it("does not wait for the handler of a dead task", async () => {
    await using app = await start({ tasks: { deaf: never } });
    const { id } = await app.tasks.create({ type: "deaf", timeoutMs: 20, retry: { maxAttempts: 1 } });
    await app.pass(DAY);
    expect(await app.tasks.explain(id)).toMatchObject({ state: "dead", failures: [{ code: "TIMED_OUT" }] });
  });
});

it.each([{ timeoutMs: 20 }, { totalTimeoutMs: 20, retry: { maxAttempts: 3, initialDelayMs: 1 } }])(
  "times a step out without pass, and keeps the date: %o",
  async (limit) => {
    await using app = await start({ workflows: { executors: { slow: ({ signal }) => once(signal, "abort") } } });
    await expect(app.workflows.run([{ id: "slow", ...limit }])).rejects.toThrow("took longer than 20 ms");
    expect(app.nowMs).toBe(0);
  },
);

it("records the SQL writes that commit, and executes only writes to the store", async () => {
  const [first, second] = [{ text: "insert into a", values: [1] }, never];
  await using app = await start({
    workflows: {
      executors: {
        book: ({ write, attempt }) => {
          write(second);
          write({ type: "put", key: "booked", value: attempt });
          if (attempt === 1) throw new Error("once");
        },
      },
    },
  });
  await app.workflows.start([{ id: "book", retry: { maxAttempts: 2 } }], { writes: [first] });
  await app.pass(DAY);
  expect([app.writes, (await app.store.get("booked"))?.value]).toEqual([[first, second], 2]);
});

it("runs nothing after its stop", async () => {
  const machine = createMachine({ entry: sendToActor("ordr", "o-1", { type: "pay" }), after: { 10: {} } });
  const kind = actorKind("cart", machine, { idleMs: 10 });
  const scheduled = new Map<number, string>();
  const late: string[] = [];
  let isStopped = false;
  const hook = createHook({
    init: (id, type) => {
      const { stack = "" } = isStopped || !["Immediate", "Timeout"].includes(type) ? {} : new Error();
      if (stack.includes("/src/")) scheduled.set(id, stack);
    },
    before: (id) => void (isStopped && scheduled.has(id) && late.push(scheduled.get(id) as string)),
  }).enable();
  using _ = { [Symbol.dispose]: () => void hook.disable() };
  const app = await start({ actors: [kind], tasks: { deaf: never }, workflows: { executors: { deaf: never } } });
  await app.actors.of(kind).create("c");
  await app.tasks.create({ type: "deaf", timeoutMs: 600 });
  app.workflows.run([{ id: "deaf", timeoutMs: 600 }]).catch(() => {});
  await app.stop();
  isStopped = true;
  await sleep(1_000);
  expect([scheduled.size > 0, late]).toEqual([true, []]);
});

describe("runningTask", () => {
  it("fills in the fields that are left out", async () => {
    const task = runningTask({ input: { to: "ada" }, attempt: 5 });
    expect(task).toMatchObject({
      input: { to: "ada" },
      attempt: 5,
      attemptsMax: 5,
      meta: null,
      signal: { aborted: false },
    });
    await expect(task.progress(1)).resolves.toBeUndefined();
  });

  it("has the fields that a handler gets", async () => {
    await using app = await start({ tasks: { fields: (task) => Object.keys(task).toSorted() } });
    expect(await (await app.tasks.create({ type: "fields" })).result).toEqual(Object.keys(runningTask()).toSorted());
  });

  it("rejects an unknown field", () => {
    expect(() => runningTask({ atempt: 2 } as never)).toThrow("atempt");
  });
});
