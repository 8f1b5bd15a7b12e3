/** The option `create`, and `isHandled`. */
import { describe, expect, it } from "vitest";
import { assign, createMachine, raise } from "xstate";
import { z } from "zod";
import { actorKind, sendToActor } from "../../../src/actors.js";
import { countFitting } from "../../../src/actors/shard/steps/step-commit.js";
import type { Step } from "../../../src/actors/shard/steps/steps.js";
import { Rig } from "./rig.js";

function fail(): never {
  throw new Error("broken");
}

const machine = createMachine({
  context: ({ input }) => ({ owner: input === "broken" ? fail() : input, notes: 0 }),
  initial: "new",
  on: { note: { actions: assign({ notes: ({ context }) => context["notes"] + 1 }) }, close: ".closed" },
  states: {
    new: { after: { 0: "idle" }, on: { pay: "paid", fail: { actions: assign(fail) } } },
    idle: { on: { pay: "late" } },
    paid: {
      on: { close: undefined, pay: { guard: () => false, target: "late" }, echo: { actions: raise({ type: "?" }) } },
    },
    late: {},
    closed: { type: "final" },
  },
});
const order = actorKind("order", machine, { events: z.looseObject({ type: z.string().max(5) }) });
const pay = { type: "pay" };

async function start(kind = order) {
  const rig = new Rig();
  const shard = await rig.host(kind);
  const send = (type: string, input: unknown, key?: string) =>
    rig.run(Promise.all(shard.sendAll("o", [{ event: { type }, key, create: { input } }]))).then(([answer]) => answer);
  return { rig, shard, send };
}

describe("send with create", () => {
  it("applies the event before a timer that is due at once, in the commit of the creation", async () => {
    const { rig, send } = await start();
    expect(await send("pay", "ada")).toMatchObject({ value: "paid", revision: 2, isDuplicate: false, isHandled: true });
    expect(rig.commits.flatMap(({ actors = [] }) => actors.map(({ revision }) => revision))).toEqual([2]);
    expect(await send("note", "bob")).toMatchObject({ context: { owner: "ada", notes: 1 } });
  });

  it.for([
    ["pay", "broken", "ACTOR_STEP_FAILED"],
    ["fail", "ada", "ACTOR_STEP_FAILED"],
    ["invalid", "ada", "ACTOR_INVALID_EVENT"],
  ] as const)("creates nothing if %s with the input %s fails", async ([type, input, code]) => {
    const { rig, shard, send } = await start();
    await expect(send(type, input, "key")).rejects.toMatchObject({ code });
    expect(await rig.run(shard.get("o"))).toBeNull();
    expect(await send("pay", "bob", "key")).toMatchObject({ value: "paid", context: { owner: "bob" } });
  });

  it("does not bring a deleted actor back when it is repeated", async () => {
    const { rig, shard, send } = await start();
    await send("pay", "ada", "key");
    await rig.run(shard.delete("o"));
    await expect(send("pay", "ada", "key")).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
    expect(await rig.run(shard.get("o"))).toBeNull();
  });

  it("keeps its two steps in one commit at the commit's limit", () => {
    const single: Step = { owner: undefined };
    const joined: Step = { owner: undefined, isJoined: true };
    expect(countFitting([single, joined, single, single], 2, Infinity)).toBe(1);
    expect(countFitting([joined, single, single], 1, Infinity)).toBe(2);
  });
});

describe("sendToActor with create", () => {
  async function tell(type: string, ...owners: readonly string[]) {
    const { rig, shard } = await start();
    const actions = sendToActor(order, "o", { type }, { create: { input: ({ event }) => event["owner"] } });
    const senders = await rig.host(actorKind("sender", createMachine({ on: { tell: { actions } } })));
    await rig.run(senders.create("s", undefined));
    for (const owner of owners) await rig.run(senders.send("s", { type: "tell", owner }));
    await rig.clock.runUntil(() => senders.stats().outbox === 0, { withinMs: 1_000 });
    const reasons = (await rig.deadLetters(order)).map(({ reason }) => reason);
    return { rig, shard, reasons, view: await rig.run(shard.get("o")) };
  }

  it("creates the receiver once, and applies the event first", async () => {
    expect(await tell("pay", "ada", "bob")).toMatchObject({
      view: { value: "paid", context: { owner: "ada" }, revision: 3 },
      reasons: [],
    });
  });

  it("leaves a dead letter and no actor if the creation or the schema fails", async () => {
    expect(await tell("pay", "broken")).toMatchObject({ view: null, reasons: ["its creation failed: broken"] });
    expect(await tell("invalid", "ada")).toMatchObject({ view: null, reasons: [expect.stringContaining("schema")] });
  });

  it("keeps an event whose step fails, for a retry", async () => {
    const { rig, shard } = await tell("fail", "ada");
    expect(await rig.run(shard.explain("o"))).toMatchObject({ context: { owner: "ada" }, parkedMessages: 1 });
  });

  it.for([true, null, [], { owner: "ada" }])("rejects %j", (create) => {
    expect(() => sendToActor(order, "o", pay, { create } as never)).toThrow(/^create/);
  });
});

describe("isHandled", () => {
  it.for([
    ["a transition without a target", "note", true],
    ["an event that raises an unhandled one", "echo", true],
    ["an unknown event", "what", false],
    ["a guard that fails", "pay", false],
    ["a forbidden transition", "close", false],
  ] as const)("tells %s", async ([, type, isHandled]) => {
    const { send } = await start();
    await send("pay", "ada");
    expect(await send(type, "ada")).toMatchObject({ value: "paid", isHandled });
  });

  it("is true for the event that ends the actor", async () => {
    const { send } = await start();
    expect(await send("close", "ada")).toMatchObject({ status: "done", isHandled: true });
  });

  it("is the first call's on the next host too, until the event has left the recent ones", async () => {
    const kind = actorKind("order", machine, { recentEvents: 2 });
    const { rig, send } = await start(kind);
    for (const key of ["first", "second"]) await send("pay", "ada", key);
    const next = await rig.host(kind);
    const repeat = (key: string) => rig.run(next.send("o", pay, key));
    expect(await repeat("first")).toMatchObject({ isDuplicate: true, isHandled: true });
    expect(await repeat("second")).toMatchObject({ isDuplicate: true, isHandled: false });
    await repeat("third");
    expect(await repeat("first")).not.toHaveProperty("isHandled");
  });
});
