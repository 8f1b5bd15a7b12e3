/** Each way to cancel work, against each thing that retries it: only an operator starts the work again. */
import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { type AnyActorLogic, createMachine, fromPromise } from "xstate";
import { actorKind, fromTask, fromWorkflow } from "../../src/actors.js";
import { operation } from "../../src/index.js";
import { task } from "../../src/services.js";
import { testApp, type TestApp } from "../../src/testing/index.js";
import { type StepDefinition, stepType, workflow, workSteps } from "../../src/workflows.js";
import { recorder } from "../app/shop.js";

const MINUTE = 60_000;
const retry = { maxAttempts: 3 };
const MAIL = { id: "mail", needs: [], retry };
const mailTask = task("mail", operation<void, void>(), { retry });
const mailing = workflow("mailing", operation<void, void>())
  .step("mail", stepType("mail", operation<void, void>()), () => ({ needs: [], retry }))
  .build();

/** The mail's handler runs until it is aborted. */
async function startShop() {
  let starts = 0;
  const mail = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    starts += 1;
    const { result } = await app.tasks.create({ type: "idle", delayMs: 1_000 * MINUTE });
    await Promise.race([result, once(signal, "abort")]);
    signal.throwIfAborted();
  };
  const awaitTask = async (): Promise<unknown> => (await app.tasks.create({ type: "mail" })).result;
  const awaitRun = (): Promise<unknown> => app.workflows.run([MAIL]);
  const invoking = (name: string, src: AnyActorLogic) => actorKind(name, createMachine({ invoke: { src } }), { retry });
  const kinds = {
    task: invoking("task", fromTask(mailTask)),
    run: invoking("run", fromWorkflow(mailing)),
    promise: invoking("promise", fromPromise(awaitTask)),
  };
  const app: TestApp = await testApp({
    name: "shop",
    startAt: 0,
    logger: recorder().logger,
    actors: Object.values(kinds),
    tasks: { mail, awaitTask, idle: () => {} },
    workflows: {},
  });
  const fail = (): Promise<never> => Promise.reject(new Error("broken"));
  for (const [type, executor] of Object.entries({ awaitTask, awaitRun, fail, ok: () => {} }))
    app.workflows.register(type, executor);
  await workSteps(app.node, { mail });
  return { app, kinds, starts: () => starts, [Symbol.asyncDispose]: () => app[Symbol.asyncDispose]() };
}

type Shop = Awaited<ReturnType<typeof startShop>>;
type Action = (shop: Shop) => Promise<unknown>;

interface Retrier {
  readonly start: Action;
  /** What an operator does to run the work again. */
  readonly retryByHand: Action;
  /** The mail is a step of a run that the retrier starts, so that run can be cancelled too. */
  readonly hasInnerRun?: true;
}

function run(...steps: readonly StepDefinition[]): Retrier {
  return {
    start: ({ app }) => app.workflows.start(steps, { id: "outer" }),
    retryByHand: ({ app }) => app.workflows.rerun("outer"),
  };
}

function actor(kind: keyof Shop["kinds"]): Retrier {
  return {
    start: ({ app, kinds }) => app.actors.of(kinds[kind]).create("a"),
    retryByHand: ({ app, kinds }) => app.actors.of(kinds[kind]).resume("a"),
  };
}

async function innerRun({ app }: Shop): Promise<string> {
  for (const { id } of await app.workflows.list()) if ("mail" in (await app.workflows.get(id)).steps) return id;
  throw new Error("no run has the step mail");
}

async function mailTaskOf({ app }: Shop): Promise<{ readonly id: string; readonly type: string }> {
  const found = (await app.tasks.list({ state: "running" })).find(({ type }) => type.endsWith("mail"));
  if (found === undefined) throw new Error("no mail is running");
  return found;
}

const RETRIERS: Readonly<Record<string, Retrier>> = {
  "its own retry": {
    start: ({ app }) => app.tasks.create({ type: "mail", id: "t", retry }),
    retryByHand: ({ app }) => app.tasks.redrive("t"),
  },
  "a task that awaits it": {
    start: ({ app }) => app.tasks.create({ type: "awaitTask", id: "t", retry }),
    retryByHand: ({ app }) => app.tasks.redrive("t"),
  },
  "a step": run(MAIL),
  "a mapped step": run({ ...MAIL, map: { over: ["a"] } }),
  "a step whose executor awaits it": run({ id: "awaitTask", retry }),
  "an undo": {
    ...run({ id: "ok", undo: { type: "mail", needs: [], retry } }, { id: "fail", dependencies: ["ok"] }),
    retryByHand: ({ app }) => app.workflows.retryUndo("outer"),
  },
  "a step whose executor awaits its run": { ...run({ id: "awaitRun", retry }), hasInnerRun: true },
  "a parent workflow": { ...run({ id: "child", workflow: [MAIL], retry }), hasInnerRun: true },
  "a grandparent workflow": {
    ...run({ id: "child", workflow: [{ id: "child", workflow: [MAIL], retry }], retry }),
    hasInnerRun: true,
  },
  "an actor that invokes it": actor("task"),
  "an actor whose promise awaits it": actor("promise"),
  "an actor that invokes its run": {
    ...actor("run"),
    hasInnerRun: true,
    async retryByHand(shop) {
      const id = await innerRun(shop);
      if ((await shop.app.workflows.get(id)).status === "failed") await shop.app.workflows.rerun(id);
      await actor("run").retryByHand(shop);
    },
  },
};

const cancelTask: Action = async (shop) => shop.app.tasks.cancel((await mailTaskOf(shop)).id);

const CANCELLATIONS: readonly { readonly way: string; readonly cancel: Action; readonly needsInnerRun?: true }[] = [
  { way: "by its id", cancel: cancelTask },
  { way: "in bulk", cancel: async (shop) => shop.app.tasks.cancelMany({ type: (await mailTaskOf(shop)).type }) },
  {
    way: "with its run",
    cancel: async (shop) => shop.app.workflows.cancel(await innerRun(shop), { mode: "immediate" }),
    needsInnerRun: true,
  },
];

// These tests mostly wait, because the date moves in real time while a handler runs.
describe.concurrent.each(CANCELLATIONS)("a task that is cancelled $way", ({ cancel, needsInnerRun }) => {
  const retriers = Object.entries(RETRIERS).filter(([, { hasInnerRun }]) => hasInnerRun ?? needsInnerRun !== true);

  it.for(retriers)("is restarted only by hand, and not by %s", async ([, { start, retryByHand }], { expect }) => {
    await using shop = await startShop();
    await start(shop);
    await shop.app.pass(1_000);
    await cancel(shop);
    await shop.app.pass(MINUTE);
    expect(shop.starts()).toBe(1);
    await retryByHand(shop);
    await shop.app.pass(1_000);
    expect(shop.starts()).toBe(2);
  });
});

it("does not retry a failed child workflow in which a branch was cancelled", async () => {
  await using shop = await startShop();
  const child = [MAIL, { id: "rest", sleep: MINUTE }, { id: "fail", dependencies: ["rest"] }];
  await run({ id: "child", workflow: child, retry }).start(shop);
  await shop.app.pass(1_000);
  await shop.app.workflows.cancel(await innerRun(shop), { branch: "mail", mode: "immediate" });
  await shop.app.pass(2 * MINUTE);
  expect(shop.starts()).toBe(1);
  expect((await shop.app.workflows.get("outer")).status).toBe("failed");
});

it("does not let an actor's resume undo a cancellation of the same millisecond", async () => {
  await using shop = await startShop();
  const { start, retryByHand } = actor("task");
  await start(shop);
  await shop.app.pass(1_000);
  await cancelTask(shop);
  await shop.app.pass(MINUTE);
  await retryByHand(shop);
  await shop.app.pass(0);
  await cancelTask(shop);
  await shop.app.pass(MINUTE);
  expect(shop.starts()).toBe(2);
});
