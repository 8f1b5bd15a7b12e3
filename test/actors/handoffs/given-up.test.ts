/** Tasks and runs that their actor no longer waits for, and what an actor says of those that it does wait for. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { type AnyActorLogic, createMachine } from "xstate";
import { actorKind, actors, fromTask, fromWorkflow, memoryActors } from "../../../src/actors.js";
import { TaskChannel } from "../../../src/actors/handoffs/task-channel.js";
import { WorkflowChannel } from "../../../src/actors/handoffs/workflow-channel.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { operation } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { task, tasks } from "../../../src/services.js";
import { stepType, workflow, workflows, workSteps } from "../../../src/workflows.js";
import { Cluster } from "../cluster/kit.js";

const ONCE = { maxAttempts: 1 };
const charge = task("charge", operation<void, void>(), { retry: ONCE });
const step = (name: string) => stepType(name, operation<void, void>());
const [pay, hold, free, label] = [step("charge"), step("hold"), step("free"), step("label")];
const declare = (name: string) => workflow(name, operation<void, void>());
const payment = declare("payment").step("pay", pay).build();
const shipping = declare("shipping")
  .step("hold", hold, () => ({ undo: free }))
  .step("label", label, () => ({ dependencies: ["hold"] }))
  .step("tidy", step("tidy"), () => ({ dependencies: ["label"], runOnCancel: true }))
  .build();
const LOGIC = {
  task: fromTask(charge),
  run: fromWorkflow(payment),
  child: fromWorkflow(
    declare("parent")
      .step("child", payment, () => ({}))
      .build(),
  ),
  remote: fromWorkflow(
    declare("remote")
      .step("pay", pay, () => ({ needs: [], timeoutMs: 100 }))
      .build(),
  ),
  shipping: fromWorkflow(shipping),
  checkout: fromWorkflow(
    declare("checkout")
      .step("child", shipping, () => ({}))
      .build(),
  ),
} satisfies Record<string, AnyActorLogic>;

/** Each event enters the state of its name. The `unhandled` states have no `onError`. */
function orderKind() {
  const invoking = Object.keys(LOGIC).map((src) => [src, { invoke: { src, onDone: "done", onError: "failed" } }]);
  const unhandled = { invoke: { src: "task", onDone: "done" } };
  const unhandledRun = { invoke: { src: "run", onDone: "done" } };
  const unhandledChild = { invoke: { src: "checkout", onDone: "done" } };
  const states = {
    idle: {},
    done: {},
    failed: {},
    unhandled,
    unhandledRun,
    unhandledChild,
    ...Object.fromEntries(invoking),
  };
  const on = Object.fromEntries(Object.keys(states).map((name) => [name, `.${name}`]));
  const machine = createMachine({ initial: "idle", states, on } as never, { actors: LOGIC });
  return actorKind("order", machine, { retry: ONCE });
}

async function startShop({ hasWorker = true } = {}) {
  const cluster = new Cluster();
  const node = cluster.node("a");
  await cluster.settle(node.until("SYNCHRONIZED"));
  /** The calls that have succeeded, the names of those that fail, and how long each takes. */
  const world = { calls: [] as string[], failing: new Set<string>(), takesMs: new Map<string, number>() };
  const perform = (name: string) => async (): Promise<void> => {
    await sleep(node.clock, world.takesMs.get(name) ?? 0);
    if (world.failing.has(name)) throw new Error(`${name} is down`);
    world.calls.push(name);
  };
  const executors = Object.fromEntries(
    ["charge", "hold", "free", "label", "tidy"].map((each) => [each, perform(each)]),
  );
  const flows = workflows(node, { executors: hasWorker ? executors : {} });
  const queue = tasks(node);
  if (hasWorker) await cluster.settle(queue.work(charge.handler(perform("charge"))));
  if (hasWorker) await cluster.settle(workSteps(node, executors));
  const kind = orderKind();
  await cluster.settle(actors(node).host([kind], { state: memoryActors() }));
  const orders = actors(node).of(kind);
  const settle = <Value>(promise: Promise<Value>): Promise<Value> => cluster.settle(promise);
  const pass = (ms: number) => cluster.world.run(ms);
  /** Returns the actor a second later. */
  const send = async (type: string, id = "o") => {
    await settle(orders.create(id));
    await settle(orders.send(id, { type }));
    await pass(1_000);
    return await settle(orders.explain(id));
  };
  return { ...world, observer: new Observer(node), flows, queue, orders, settle, pass, send };
}

/** A shop in which the work of this state has failed once, and would now succeed. */
async function afterOutage(state: string) {
  const shop = await startShop();
  shop.failing.add("charge");
  // A step's task dies only of a timeout or a crash: an error of its executor is the task's result.
  shop.takesMs.set("charge", 200);
  expect((await shop.send(state)).value).toBe("failed");
  shop.takesMs.clear();
  shop.failing.clear();
  return shop;
}

/** Holds back what a channel sends as `end`, until the returned function is called. */
function delayEnds(channel: typeof TaskChannel | typeof WorkflowChannel): () => void {
  const spy = vi.spyOn(channel.prototype, "end").mockRejectedValue(new Error("the service is down"));
  return () => spy.mockRestore();
}

function firstId(items: readonly { readonly id: string }[]): string {
  return items[0]?.id ?? "";
}

afterEach(() => void vi.restoreAllMocks());

describe("a task", () => {
  it("is skipped and counted by redriveMany, which retries the one that is awaited", async () => {
    const { queue, failing, calls, send, settle, pass } = await startShop();
    failing.add("charge");
    await send("task", "left");
    await send("unhandled", "paused");
    failing.clear();
    expect(await settle(queue.list({ state: "dead" }))).toMatchObject([
      { actor: { id: "left" }, isAwaited: false },
      { actor: { id: "paused" }, isAwaited: true },
    ]);
    expect(await settle(queue.redriveMany())).toEqual({ count: 1, skipped: 1, reasons: { GIVEN_UP: 1 } });
    await pass(1_000);
    expect(calls).toEqual(["charge"]);
  });

  it("stays cancelled after its actor was deleted", async () => {
    const { queue, orders, send, settle, pass } = await startShop({ hasWorker: false });
    await send("task");
    await settle(orders.delete("o"));
    await pass(1_000);
    expect(await settle(queue.redriveMany({ state: "cancelled" }))).toMatchObject({ count: 0, skipped: 1 });
  });

  it.for(["task", "remote"])("of the state %s is redriven only with force", async (state) => {
    const { queue, calls, settle, pass } = await afterOutage(state);
    const id = firstId(await settle(queue.list({ state: "dead" })));
    await expect(settle(queue.redrive(id))).rejects.toMatchObject({ reason: "GIVEN_UP" });
    await expect(settle(queue.redrive(id, { force: "yes" as never }))).rejects.toThrow("force");
    await settle(queue.redrive(id, { force: true }));
    await pass(1_000);
    expect(calls).toEqual(["charge"]);
  });

  it("is cancelled if it was redriven between the actor's onError and the release", async () => {
    const deliver = delayEnds(TaskChannel);
    const { queue, settle, pass } = await afterOutage("task");
    await settle(queue.pause(charge));
    expect(await settle(queue.redriveMany())).toEqual({ count: 1 });
    deliver();
    await pass(3_000);
    expect(await settle(queue.list())).toMatchObject([{ state: "cancelled" }]);
  });
});

describe("a run", () => {
  it.for(["run", "child"])("of the state %s starts its steps again only with force", async (state) => {
    const { flows, calls, settle, pass } = await afterOutage(state);
    const id = firstId(await settle(flows.list({ name: "payment" })));
    const rejection = "the actor order o no longer waits for";
    await expect(settle(flows.rerun(id))).rejects.toThrow(rejection);
    await expect(settle(flows.rerun(id, { dryRun: true }))).rejects.toThrow(rejection);
    await expect(settle(flows.rollback(id, 1))).rejects.toThrow(rejection);
    await expect(settle(flows.updateStep(id, "pay", { status: "completed" }))).rejects.toThrow(rejection);
    expect(await settle(flows.explain(id))).toMatchObject({ actor: { id: "o" }, isAwaited: false });
    expect(await settle(flows.list({ parent: null }))).toMatchObject([{ isAwaited: false }]);
    await settle(flows.rerun(id, { force: true }));
    await pass(1_000);
    expect(calls).toEqual(["charge"]);
  });

  it("is re-run without force while its paused actor waits for it", async () => {
    const { flows, orders, failing, send, settle, pass } = await startShop();
    failing.add("charge");
    const { invocations } = await send("unhandledRun");
    expect(invocations).toMatchObject([{ handoff: { state: "failed", attempts: 1, isBlocked: true } }]);
    failing.clear();
    await settle(flows.rerun(invocations[0]?.handoff?.id ?? ""));
    await pass(1_000);
    await settle(orders.resume("o"));
    await settle(orders.until("o", "done"));
  });

  it("is cancelled if it was re-run between the actor's onError and the release", async () => {
    const deliver = delayEnds(WorkflowChannel);
    const { flows, takesMs, settle, pass } = await afterOutage("run");
    const id = firstId(await settle(flows.list()));
    takesMs.set("charge", 10_000);
    await settle(flows.rerun(id));
    deliver();
    await pass(15_000);
    expect((await settle(flows.get(id))).status).toBe("cancelled");
  });
});

describe("a child run that has ended", () => {
  it("starts again only through its parent while its actor waits, and is then cancelled with the actor", async () => {
    const { flows, orders, calls, failing, takesMs, send, settle, pass } = await startShop();
    failing.add("label");
    await send("unhandledChild");
    failing.clear();
    const parent = firstId(await settle(flows.list({ parent: null })));
    const child = firstId(await settle(flows.list({ parent })));
    const pointer = `it is a part of run ${parent}; re-run that run`;
    await expect(settle(flows.rerun(child))).rejects.toThrow(pointer);
    await expect(settle(flows.rollback(child, 1))).rejects.toThrow(pointer);
    await expect(settle(flows.updateStep(child, "label", { status: "completed" }))).rejects.toThrow(pointer);
    takesMs.set("label", 5_000);
    await settle(flows.rerun(parent));
    await pass(1_000);
    await settle(orders.delete("o"));
    await pass(15_000);
    expect(calls.filter((name) => name === "hold" || name === "free")).toEqual(["hold", "free", "hold", "free"]);
  });

  it("needs force without an actor too, unless its parent has failed or completed", async () => {
    const { flows, failing, settle, pass } = await startShop();
    const failedChildOf = async (retry: { maxAttempts: number; initialDelayMs?: number }) => {
      const parent = await settle(flows.start([{ id: "child", workflow: payment.definition, retry }]));
      await pass(1_000);
      return { parent, child: firstId(await settle(flows.list({ parent }))) };
    };
    failing.add("charge");
    const retrying = await failedChildOf({ maxAttempts: 2, initialDelayMs: 60_000 });
    await expect(settle(flows.rerun(retrying.child))).rejects.toThrow("re-run that run");
    await settle(flows.cancel(retrying.parent));
    await expect(settle(flows.rerun(retrying.child))).rejects.toThrow("was cancelled");
    expect(await settle(flows.rerun(retrying.child, { force: true }))).toMatchObject({ reset: ["pay"] });
    expect(await settle(flows.rerun((await failedChildOf(ONCE)).child))).toMatchObject({ reset: ["pay"] });
  });
});

describe("the dashboard and the command line", () => {
  const BY = { who: "ada" };

  it.for([
    ["task", "0 tasks queued again; 1 skipped: the actor or workflow step no longer waits"],
    ["run", "0 runs retried; 1 skipped: the actor no longer waits"],
  ] as const)("show that a %s is given up, skip it in bulk, and force it alone", async ([type, effect]) => {
    const { observer, calls, settle, pass } = await afterOutage(type);
    const { items } = await settle(observer.read(`${type}s`, {}));
    expect(items).toMatchObject([{ actor: { id: "o" }, isAwaited: false }]);
    const id = firstId(items);
    const { lines } = await settle(observer.read("explain", { kind: type, id }));
    expect(lines).toContain("started by the actor order o, which no longer waits for it");
    expect(await settle(observer.act(`${type}.retryMany`, {}, BY))).toMatchObject({ effect, count: 0, skipped: 1 });
    await expect(settle(observer.act(`${type}.retry`, { id }, BY))).rejects.toThrow("no longer waits");
    await settle(observer.act(`${type}.retry`, { id, force: true }, BY));
    await pass(1_000);
    expect(calls).toEqual(["charge"]);
  });

  it("skip the children of a run that is given up", async () => {
    const { observer, flows, settle } = await afterOutage("child");
    const parent = firstId(await settle(flows.list({ parent: null })));
    expect(await settle(observer.act("run.retryMany", { parent }, BY))).toMatchObject({ skipped: 1, failed: 0 });
  });
});

describe("a state with a workflow that is entered again", () => {
  const UNDONE_FIRST = ["hold", "label", "tidy", "free", "hold", "label", "tidy"];

  /** A shop whose first run has held the stock, and prints its label for another nine seconds. */
  async function whileShipping() {
    const shop = await startShop();
    shop.takesMs.set("label", 10_000);
    await shop.send("shipping");
    shop.takesMs.clear();
    return shop;
  }

  it.for([
    ["at once", ["shipping"]],
    ["from another state", ["idle", "shipping"]],
    ["three times", ["shipping", "shipping", "shipping"]],
  ] as const)("%s starts its run after the earlier undo", async ([, events]) => {
    const { orders, calls, send, settle } = await whileShipping();
    for (const event of events) await send(event);
    await settle(orders.until("o", "done"));
    expect(calls).toEqual(UNDONE_FIRST);
  });

  it("waits also if the actor was deleted and created again", async () => {
    const { orders, calls, send, settle } = await whileShipping();
    await settle(orders.delete("o"));
    await send("shipping");
    await settle(orders.until("o", "done"));
    expect(calls).toEqual(UNDONE_FIRST);
  });

  it("waits also if the cancel is delivered late, when the earlier run has completed", async () => {
    const { orders, calls, send, settle, pass } = await whileShipping();
    const deliver = delayEnds(WorkflowChannel);
    await send("shipping");
    await pass(12_000);
    deliver();
    await settle(orders.until("o", "done"));
    expect(calls).toEqual(UNDONE_FIRST);
  });

  it("holds up neither another actor nor another workflow", async () => {
    const { send } = await whileShipping();
    await send("shipping");
    expect((await send("shipping", "other")).value).toBe("done");
    expect((await send("run")).value).toBe("done");
  });

  it("waits for a failed undo, says so, and goes on after retryUndo", async () => {
    const { orders, flows, failing, calls, send, settle, pass } = await whileShipping();
    failing.add("free");
    await send("shipping");
    await pass(60_000);
    const id = firstId(await settle(flows.list({ waitsFor: "retryUndo" })));
    const { summary, invocations } = await settle(orders.explain("o"));
    expect(summary).toMatch(new RegExp(`earlier run.*${id}.*retryUndo`));
    expect(invocations).toMatchObject([{ handoff: { isBlocked: true } }]);
    failing.clear();
    await settle(flows.retryUndo(id));
    await settle(orders.until("o", "done"));
    expect(calls).toEqual(UNDONE_FIRST);
  });
});

describe("the explanation of an actor", () => {
  it.for([
    ["task", "waiting", "no worker in the tree handles charge"],
    ["run", "running", "step pay cannot run: no executor"],
    ["child", "running", "step pay cannot run: no executor"],
    ["remote", "running", "no worker in the tree handles step:charge"],
  ])("says why the work of the state %s cannot run", async ([type = "", state, why = ""]) => {
    const { summary, invocations } = await (await startShop({ hasWorker: false })).send(type);
    expect(summary).toContain(why);
    expect(invocations).toMatchObject([{ handoff: { state, attempts: 0, isBlocked: true } }]);
  });

  it("tells a running task from a paused and a dead one", async () => {
    const { queue, failing, takesMs, send, settle } = await startShop();
    const handoffOf = async (type: string, id: string) => (await send(type, id)).invocations[0]?.handoff;
    failing.add("charge");
    expect(await handoffOf("unhandled", "a")).toMatchObject({ state: "dead", attempts: 1, attemptsMax: 1 });
    takesMs.set("charge", 10_000);
    expect(await handoffOf("task", "b")).toMatchObject({ state: "running", isBlocked: false });
    await settle(queue.pause(charge));
    expect(await handoffOf("task", "c")).toMatchObject({ state: "waiting", isBlocked: true });
  });

  it("is given also while the service does not answer", async () => {
    const { send } = await startShop({ hasWorker: false });
    vi.spyOn(TaskChannel.prototype, "describe").mockReturnValue(new Promise(() => {}));
    expect((await send("task")).invocations).toMatchObject([{ handoff: { state: "unknown" } }]);
  });
});
