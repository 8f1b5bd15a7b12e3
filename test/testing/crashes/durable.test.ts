/** The step that has paused a durable actor is repeated from its report. */
import { describe, expect, it, vi } from "vitest";
import {
  type AnyStateMachine,
  assign,
  createMachine,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from "xstate";
import { actors } from "../../../src/actors.js";
import { actorKind, enqueueTask, eventTimeMs, operation, sendToActor, stepTimeMs, task } from "../../../src/app.js";
import { reportPayloadOf } from "../../../src/operations/observe/crashes.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import type { PayloadPolicy } from "../../../src/operations/observe/payloads.js";
import { replayCrash, testApp } from "../../../src/testing/index.js";
import { Cluster } from "../../actors/cluster/kit.js";
import { crashOfChild, crashOfLiveActor, type Fields, WITH_REPORTS } from "./crashed.js";

const machineOf = (config: object, implementations = {}): AnyStateMachine =>
  createMachine({ id: "order", ...config }, implementations);
const cannotTell = (why: string) => ({ code: "WRONG_STATE", message: expect.stringContaining(why) });
const receipt = task("receipt", operation<{ cents: number }, void>());
const courier = actorKind("courier", machineOf({ entry: sendToActor("order", "o1", { type: "go", card: "4111" }) }));

function faultyPrice(isFixed: boolean): number {
  if (!isFixed) throw new RangeError("no price");
  return 1;
}

const pricing = (isFixed: boolean) => ({ actions: assign({ price: () => faultyPrice(isFixed) }) });
const inState = (busy: object) => ({ initial: "busy", states: { busy, failed: {} } });

/** Creates the actor, sends it the message `go`, and lets its timers fire. */
async function paused(
  machine: AnyStateMachine,
  { node = WITH_REPORTS, kindOptions }: { node?: object; kindOptions?: object } = {},
) {
  const lines: { event: string; report?: object }[] = [];
  const error = (fields: object): void => void lines.push(JSON.parse(JSON.stringify(fields)));
  const logger = { debug() {}, info() {}, warn() {}, error };
  const order = actorKind("order", machine, { retry: { maxAttempts: 2 }, ...kindOptions });
  const tasks = receipt.handler(() => {});
  await using app = await testApp({ name: "shop", logger, parts: { node }, actors: [order, courier], tasks });
  await app.actors.of(order).create("o1");
  await app.actors.of(courier).create("c1");
  await app.pass(60_000);
  const observer = new Observer(app.node);
  const read = (payloads: PayloadPolicy) =>
    observer.read("actor", { kind: "order", id: "o1", withCrash: true }, { payloads });
  const before = await app.actors.of(order).explain("o1");
  const readings = { shown: await read(true), withheld: await read(false), hiding: await read({ hide: ["card"] }) };
  expect(before.status).toBe("paused");
  expect(before).not.toHaveProperty("crash");
  expect(await app.actors.of(order).explain("o1")).toEqual(before);
  return { ...readings, line: lines.find(({ event }) => event === "actor.paused") ?? { event: "" } };
}

const STORED_CAUSES: Record<string, (isFixed: boolean) => AnyStateMachine> = {
  "a message": (ok) => machineOf({ on: { go: pricing(ok) } }),
  "an after": (ok) => machineOf(inState({ after: { 5_000: pricing(ok) } })),
  "a delayed event": (ok) =>
    machineOf({
      entry: raise(() => ({ type: "bill", isFixed: false }), { delay: 5_000 }),
      on: { bill: { guard: ({ event }: Fields) => faultyPrice(event.isFixed === false ? ok : true) > 0 } },
    }),
  "a child's answer to a message": (ok) =>
    machineOf(
      {
        invoke: { id: "stock", src: "stock" },
        on: { go: { actions: sendTo("stock", { type: "ask" }) }, answer: pricing(ok) },
      },
      { actors: { stock: machineOf({ on: { ask: { actions: sendParent({ type: "answer" }) } } }) } },
    ),
  "a child's timer that no onError takes": (ok) =>
    machineOf(inState({ invoke: { src: "stock", ...(ok && { onError: "failed" }) } }), {
      actors: { stock: machineOf(inState({ after: { 5_000: pricing(false) } })) },
    }),
  "a child's timer, once the child is fixed": (ok) =>
    machineOf(inState({ invoke: { src: "stock" } }), {
      actors: { stock: machineOf(inState({ after: { 5_000: pricing(ok) } })) },
    }),
  "a child's first step, once the child is fixed": (ok) =>
    machineOf(
      { on: { go: { actions: spawnChild("stock", { id: "stock" }) } } },
      { actors: { stock: machineOf({ context: () => ({ price: faultyPrice(ok) }) }) } },
    ),
  "a timer that is retried after its deadline": (ok) =>
    machineOf({
      context: () => ({ dueAtMs: stepTimeMs() + 5_000 }),
      ...inState({
        after: { 5_000: { guard: ({ context }: Fields) => faultyPrice(ok || eventTimeMs() > context.dueAtMs) > 0 } },
      }),
    }),
  "a step that enqueues a task": (ok) =>
    machineOf({ on: { go: { actions: [enqueueTask(receipt, { cents: 1 }), pricing(ok).actions] } } }),
};

const INVOCATIONS: typeof STORED_CAUSES = {
  "its result": (ok) => machineOf(inState({ invoke: { src: fromPromise(async () => 7), onDone: pricing(ok) } })),
  "its error": (ok) =>
    machineOf(
      inState({ invoke: { src: fromPromise(async () => faultyPrice(false)), ...(ok && { onError: "failed" }) } }),
    ),
};

const REPEATED = [expect.stringMatching(/^(?!WrongStateError|InvalidOptionError).*no price/s), "active"];

/** How a replay ends before the fix and after it. */
async function outcomes(order: (isFixed: boolean) => AnyStateMachine, report: object): Promise<string[]> {
  const replay = (isFixed: boolean) => replayCrash(order(isFixed), report).then(({ status }) => status, String);
  return [await replay(false), await replay(true)];
}

describe("a paused actor", () => {
  it.each(Object.entries(STORED_CAUSES))("has a report in the tools and the log for %s", async (_, order) => {
    const { shown, line } = await paused(order(false));
    expect(await outcomes(order, shown)).toEqual(REPEATED);
    expect(await outcomes(order, line)).toEqual(REPEATED);
  });

  it.each(Object.entries(INVOCATIONS))("has a report only in the log for an invocation and %s", async (_, order) => {
    const { shown, line } = await paused(order(false));
    await expect(replayCrash(order(false), shown)).rejects.toThrow("For an invocation, use logCrashReports");
    expect(await outcomes(order, line)).toEqual(REPEATED);
  });

  it("has a report at a later host, although the host that paused it had no revealPayloads", async () => {
    const order = STORED_CAUSES["an after"] as (isFixed: boolean) => AnyStateMachine;
    const kind = actorKind("order", order(false), { retry: { maxAttempts: 1 } });
    const cluster = new Cluster();
    await cluster.host("first", [kind]);
    const orders = actors(cluster.root).of(kind);
    await cluster.settle(orders.create("o1"));
    await cluster.settle(orders.until("o1", ({ status }: { status: string }) => status === "paused"));
    await cluster.settle(cluster.world.node("first").stop());
    const later = cluster.node("later", { revealPayloads: true });
    await cluster.settle(later.until("SYNCHRONIZED"));
    await cluster.settle(actors(later).host([kind], { state: cluster.state }));
    const reading = new Observer(cluster.root).read(
      "actor",
      { kind: "order", id: "o1", withCrash: true },
      { payloads: true },
    );
    expect(await outcomes(order, await cluster.settle(reading))).toEqual(REPEATED);
  });

  it.each([
    [
      "index throws",
      machineOf({ on: { go: pricing(true) } }),
      { index: ({ context }: Fields) => ({ price: faultyPrice(!context.price) }) },
    ],
    ["its snapshot cannot be stored", machineOf({ on: { go: { actions: assign({ prices: () => new Map() }) } } }), {}],
  ])("has no report if %s, which a replay would not notice", async (_, machine, kindOptions) => {
    const { shown, line } = await paused(machine, { kindOptions });
    expect([shown.crash, line.report]).toEqual([null, undefined]);
  });

  it("has a report that never passes if the step has changed its context in place", async () => {
    const take = ({ context }: Fields) => faultyPrice(context.queue.shift() === undefined);
    const order = machineOf({ context: { queue: [1] }, on: { go: { actions: assign({ price: take }) } } });
    await expect(replayCrash(order, (await paused(order)).shown)).rejects.toMatchObject(cannotTell("did not repeat"));
  });

  it("runs no action for a report", async () => {
    const mail = vi.fn<() => void>();
    const { shown } = await paused(machineOf({ on: { go: { actions: [() => mail(), pricing(false).actions] } } }));
    expect(shown.crash).toMatchObject({ value: { name: "order/o1", runsAs: "actor", sender: "courier/c1" } });
    expect(mail).not.toHaveBeenCalled();
  });
});

describe("a paused actor's data", () => {
  const order = machineOf({ on: { go: { guard: ({ event }: Fields) => faultyPrice(event.card !== "4111") > 0 } } });

  it("is in no report without revealPayloads", async () => {
    const all = await paused(order, { node: { logCrashReports: true } });
    expect(JSON.stringify(all)).not.toContain('"4111"');
    expect(all.shown.crash).toBeNull();
  });

  it("is in no log without logCrashReports, and follows the tool's policy", async () => {
    const { shown, withheld, hiding, line } = await paused(order, { node: { revealPayloads: true } });
    expect(line).not.toHaveProperty("report");
    expect(shown.crash).toMatchObject({ value: { event: { card: "4111" } } });
    expect(withheld.crash).toEqual({ kind: "withheld" });
    await expect(replayCrash(order, hiding)).rejects.toMatchObject(cannotTell("event.card (hidden)"));
  });

  it.each([
    ["removes a field", ({ type }: Fields) => ({ type })],
    ["returns null", () => null],
    ["throws", () => faultyPrice(false)],
  ])("stays out of a report if history.redact %s, until the test gives the event", async (_, redact) => {
    const all = await paused(order, { kindOptions: { history: { redact } } });
    expect(JSON.stringify(all)).not.toContain('"4111"');
    await expect(replayCrash(order, all.shown)).rejects.toMatchObject(cannotTell("the whole of event"));
    await expect(replayCrash(order, { ...all.line.report, event: { type: "go", card: "4111" } })).rejects.toThrow(
      "no price",
    );
  });

  it("is whole if history.redact leaves the event alone", async () => {
    const { shown } = await paused(order, { kindOptions: { history: { redact: (event: object) => event } } });
    await expect(replayCrash(order, shown)).rejects.toThrow("no price");
  });
});

it.each([crashOfChild, crashOfLiveActor])(
  "enqueueTask outside a durable actor crashes a replay too (%#)",
  async (crashOf) => {
    const machine = machineOf({ on: { go: { actions: enqueueTask(receipt, { cents: 1 }) } } });
    await expect(replayCrash(machine, await crashOf(machine, [{ type: "go" }]))).rejects.toThrow(
      /^enqueueTask works only/,
    );
  },
);

it("the tools drop a host's report that is cut, too long or too deep", () => {
  const reports = ['{"version":', JSON.stringify("x".repeat(70_000)), "[".repeat(20_000) + "]".repeat(20_000), 7];
  expect(reports.map((report) => reportPayloadOf({ report }))).toEqual([null, null, null, null]);
});
