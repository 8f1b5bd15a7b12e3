/** `fromTask` and `fromWorkflow` in virtual time. The actors' simulation adds the faults. */
import { describe, expect, expectTypeOf, it } from "vitest";
import { assign, createActor, createMachine, type InputFrom, type OutputFrom, setup } from "xstate";
import { z } from "zod";
import { type ActorHostOptions, actorKind, actors, fromTask, fromWorkflow, memoryActors } from "../../../src/actors.js";
import { HandlerError, operation } from "../../../src/index.js";
import { task, taskFailureOf, tasks } from "../../../src/services.js";
import { testActor } from "../../../src/testing/index.js";
import { stepType, workflow, workflows } from "../../../src/workflows.js";
import { Cluster } from "../cluster/kit.js";

type Errors = { DECLINED: { reason: string } };
const charge = task("charge", operation<{ text: string }, string, Errors>());
const checked = task("checked", operation({ input: z.object({ text: z.string().min(2) }), output: z.string() }));
const pack = stepType("pack", operation<string, string, Errors>());
// The run returns a string although its type is an object, so that tasks and runs can share their tests.
const shipping = workflow("shipping", operation<{ text: string }, { label: string }>())
  .step("pack", pack, ({ variable }) => ({ input: variable("text") }))
  .returns(({ resultOf }) => resultOf("pack") as never);
const LOGIC = {
  task: fromTask(charge, { retry: { maxAttempts: 2, initialDelayMs: 1 } }),
  run: fromWorkflow(shipping),
  checked: fromTask(checked),
};

function perform(text: string): string {
  if (text === "bad") throw new HandlerError("DECLINED", { details: { reason: "no funds" } });
  return text.toUpperCase();
}

/** Each event's type names the logic that it invokes. `unhandled` invokes the task without an `onError`. */
function orderKind(describeError: (error: unknown) => unknown) {
  const input = ({ event }: { readonly event: { readonly text: string } }): object => ({ text: event.text });
  const onDone = { target: "idle", actions: assign(({ event }) => ({ outcome: event["output"] })) };
  const onError = { target: "idle", actions: assign(({ event }) => ({ outcome: describeError(event["error"]) })) };
  const states = {
    idle: { on: { task: "task", run: "run", checked: "checked", unhandled: "unhandled" } },
    task: { invoke: { src: "task", input, onDone, onError } },
    run: { invoke: { src: "run", input, onDone, onError } },
    checked: { invoke: { src: "checked", input, onDone } },
    unhandled: { invoke: { src: "task", input, onDone } },
  };
  const machine = createMachine({ context: { outcome: null }, initial: "idle", states } as never, { actors: LOGIC });
  return actorKind("order", machine, { idleMs: 10, retry: { maxAttempts: 1 } });
}

async function startShop(options: Omit<ActorHostOptions, "state"> = {}) {
  const cluster = new Cluster();
  const node = cluster.node("a");
  await cluster.settle(node.until("SYNCHRONIZED"));
  const flows = workflows(node, { executors: pack.implement(({ input }) => perform(input)) });
  const kind = orderKind(
    (error) => taskFailureOf(charge, error) ?? flows.of(shipping).failureOf(error) ?? String(error),
  );
  const host = await cluster.settle(actors(node).host([kind], { state: memoryActors(), ...options }));
  const orders = actors(node).of(kind);
  const state = { isFixed: false, calls: [] as string[] };
  const handler = charge.handler(
    ({ input: { text } }) => (state.calls.push(text), state.isFixed ? "fixed" : perform(text)),
  );
  return {
    cluster,
    flows,
    host,
    orders,
    state,
    queue: tasks(node),
    work: () => cluster.settle(tasks(node).work(handler)),
    /** Returns the actor two seconds later. */
    async send(this: void, type: string, text: string, id = "o") {
      await cluster.settle(orders.create(id));
      await cluster.settle(orders.send(id, { type, text }));
      await cluster.world.run(2_000);
      return await cluster.settle(orders.explain(id));
    },
  };
}

describe.for(["task", "run"])("a %s", (type) => {
  it("gives its result to onDone", async () => {
    const shop = await startShop();
    await shop.work();
    const text = "x".repeat(50_000);
    expect((await shop.send(type, text)).context).toEqual({ outcome: text.toUpperCase() });
  });

  it("gives its declared error to onError", async () => {
    const shop = await startShop();
    await shop.work();
    const { context } = await shop.send(type, "bad");
    expect(context).toMatchObject({ outcome: { code: "DECLINED", details: { reason: "no funds" } } });
  });

  it("has a stand-in in testActor that wraps an error likewise", async () => {
    const outcomes = new Set<unknown>();
    const flows = (await startShop()).flows.of(shipping);
    const kind = orderKind((error) => (taskFailureOf(charge, error) ?? flows.failureOf(error))?.code);
    await testActor(kind, {
      events: [{ type, text: "a" }],
      invocations: { [type]: [{ output: "A" }, { error: new HandlerError("DECLINED") }] },
      faults: ["move"],
      check: ({ context }) => outcomes.add(context["outcome"]),
    });
    expect(outcomes).toEqual(new Set([null, "A", "DECLINED"]));
  });
});

it("lets the actor sleep, and explains the way to the task and back", async () => {
  const { cluster, host, queue, send } = await startShop();
  const { invocations, summary } = await send("task", "a");
  const { id = "" } = invocations[0]?.handoff ?? {};
  expect(summary).toContain(`the task charge (${id})`);
  expect((await cluster.settle(queue.explain(id))).actor).toEqual({ kind: "order", id: "o" });
  await cluster.world.run(2_000);
  expect(host.status()).toMatchObject([{ awake: 0, invocations: 0, outbox: 0 }]);
});

it("explains the way from a run to its actor", async () => {
  const { cluster, flows, send } = await startShop();
  await send("run", "a");
  const [run] = await cluster.settle(flows.list());
  expect((await cluster.settle(flows.explain(run?.id ?? ""))).actor).toEqual({ kind: "order", id: "o" });
});

it("takes onError once, after the last attempt, and leaves the dead letter", async () => {
  const { cluster, queue, state, send, work } = await startShop();
  await work();
  const { revision } = await send("task", "bad");
  expect([revision, state.calls]).toEqual([3, ["bad", "bad"]]);
  expect(await cluster.settle(queue.list({ state: "dead" }))).toHaveLength(1);
});

it("pauses an actor without onError, which gets the result of a redrive when it is resumed", async () => {
  const { cluster, orders, queue, state, send, work } = await startShop();
  await work();
  const { status, invocations } = await send("unhandled", "bad");
  expect(status).toBe("paused");
  state.isFixed = true;
  await cluster.settle(queue.redrive(invocations[0]?.handoff?.id ?? ""));
  await cluster.settle(orders.resume("o"));
  expect((await cluster.settle(orders.until("o", "idle"))).context).toEqual({ outcome: "fixed" });
});

it("starts no task while heldResultsMax results are held", async () => {
  const { cluster, orders, state, send, work } = await startShop({ heldResultsMax: 1 });
  await work();
  await send("unhandled", "bad", "paused");
  const { undelivered } = await send("task", "next");
  expect(state.calls).not.toContain("next");
  expect(undelivered).toMatchObject([{ reason: expect.stringContaining("heldResultsMax") }]);
  await cluster.settle(orders.delete("paused"));
  expect((await cluster.settle(orders.until("o", "idle"))).context).toEqual({ outcome: "NEXT" });
});

it("starts the task of an imported actor", async () => {
  const { cluster, orders, work } = await startShop();
  await work();
  const plain = createActor(orderKind(String).machine).start();
  plain.send({ type: "task", text: "a" });
  await cluster.settle(orders.import("o", plain.getPersistedSnapshot()));
  expect((await cluster.settle(orders.until("o", "idle"))).context).toEqual({ outcome: "A" });
});

it("is typed by the declaration", () => {
  expectTypeOf<InputFrom<typeof LOGIC.task>>().toEqualTypeOf<{ text: string }>();
  expectTypeOf<OutputFrom<typeof LOGIC.task>>().toEqualTypeOf<string>();
  expectTypeOf<InputFrom<typeof LOGIC.run>>().toEqualTypeOf<{ text: string }>();
  expectTypeOf<OutputFrom<typeof LOGIC.run>>().toEqualTypeOf<{ label: string }>();
});

describe("bad input", () => {
  it("rejects what is not declared, and options that would share a task", () => {
    expect(() => fromTask("charge" as never)).toThrow("task(name, operation)");
    expect(() => fromWorkflow(shipping.definition as never)).toThrow("returns() or build()");
    expect(() => fromTask(charge, { idempotencyKey: "k" } as never)).toThrow("a task of its own");
    expect(() => fromWorkflow(shipping, { id: "r" } as never)).toThrow(
      expect.objectContaining({ code: "INVALID_OPTION" }),
    );
  });

  it("rejects the event whose input fails the schema, and changes nothing", async () => {
    const { cluster, orders, queue, send } = await startShop();
    await expect(send("checked", "a")).rejects.toThrow(/valid for the task checked/);
    expect(await cluster.settle(orders.get("o"))).toMatchObject({ value: "idle", revision: 1 });
    expect(await cluster.settle(queue.list())).toEqual([]);
  });

  it("finds such input in testActor", async () => {
    const options = { events: [{ type: "checked", text: "a" }], invocations: { checked: [] } };
    await expect(testActor(orderKind(String), options)).rejects.toThrow(/valid for the task checked/);
  });

  const counted = operation({ input: z.void(), output: z.object({ count: z.string().transform(Number) }) });
  it.each([
    ["task", fromTask(task("count", counted))],
    [
      "workflow",
      fromWorkflow(
        workflow("count", counted)
          .sleep("wait", 1)
          .returns(() => ({ count: "5" })),
      ),
    ],
  ])("checks and parses the output of a %s in testActor", async (type, src) => {
    const onDone = {
      target: "over",
      guard: ({ event }: { event: { output: { count: unknown } } }) => event.output.count === 5,
    };
    const states = { counting: { invoke: { src: "count", onDone } }, over: {} };
    const kind = actorKind(
      "counter",
      createMachine({ initial: "counting", states } as never, { actors: { count: src } }),
    );
    const withOutput = (output: unknown) => testActor(kind, { invocations: { count: [{ output }] }, faults: [] });
    await expect(withOutput("wrong")).rejects.toThrow(`invocations.count must be a valid result of the ${type} count`);
    expect((await withOutput({ count: "5" })).unreached).toEqual([]);
  });

  it("takes onError for an input that the root refuses", async () => {
    const { context } = await (await startShop()).send("task", "x".repeat(100_000));
    expect(context["outcome"]).toMatch(/RequestRefusedError.*bytes/);
  });

  it("rejects a host whose root has no task queue, or whose node has no workflows", async () => {
    const cluster = new Cluster({ isHosting: false });
    const kindOf = (src: keyof typeof LOGIC) =>
      actorKind(src, setup({ actors: { src: LOGIC[src] } }).createMachine({}));
    await expect(cluster.host("a", [kindOf("task")])).rejects.toMatchObject({ code: "NOT_HOSTED" });
    await expect(cluster.host("b", [kindOf("run")])).rejects.toThrow("call workflows(node, options) before host()");
  });
});
