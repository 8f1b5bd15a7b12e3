/** `import` of what plain XState has persisted: the current version and the oldest supported one, with and without JSON. */
import { describe, expect, it } from "vitest";
import * as current from "xstate";
import * as oldest from "xstate-oldest";
import { type ActorKind, actorKind } from "../../../src/actors.js";
import { encodeImport } from "../../../src/actors/shard/steps/import.js";
import { Rig } from "./rig.js";

/** A visit with a history state, an invoked machine with a timer, a spawned machine, and a promise. */
function visitOf({ assign, createMachine, fromPromise, sendTo }: typeof current, log: string[] = []) {
  const basket = createMachine({
    context: { items: 0 },
    initial: "open",
    states: {
      open: {
        entry: () => log.push("basket entry"),
        on: { add: { actions: assign({ items: ({ context }) => context["items"] + 1 }) } },
        after: { 5_000: "closed" },
      },
      closed: { type: "final" },
    },
    output: ({ context }) => context["items"],
  });
  const clerk = createMachine({ on: { greet: { actions: () => log.push("greeted") } } });
  const quote = fromPromise(({ input }) => new Promise(() => log.push(`quote ${JSON.stringify(input)}`)));
  const config = {
    id: "visit",
    context: ({ spawn }: { spawn: (src: string) => unknown }) => ({ staff: [spawn("clerk")], waitMs: 700, items: 0 }),
    entry: () => log.push("visit entry"),
    invoke: { id: "basket", src: "basket", onDone: { actions: assign({ items: ({ event }) => event["output"] }) } },
    on: {
      add: { actions: sendTo("basket", { type: "add" }) },
      greet: { actions: sendTo(({ context }) => context["staff"][0], { type: "greet" }) },
      leave: ".gone",
    },
    initial: "browsing",
    states: {
      browsing: {
        initial: "shoes",
        states: { shoes: { on: { next: "hats" } }, hats: {}, last: { type: "history" } },
        on: { ask: "asking" },
      },
      asking: {
        invoke: { id: "quote", src: "quote", input: { size: 9 }, onDone: "gone" },
        after: { wait: "browsing.last" },
      },
      gone: { type: "final" },
    },
    output: "bye",
  };
  const delays = { wait: ({ context }: { context: { waitMs: number } }) => context.waitMs };
  return createMachine(
    config as never,
    { actors: { basket, clerk, quote }, delays } as never,
  ) as current.AnyStateMachine;
}

function persistedBy(xstate: typeof current, machine: current.AnyStateMachine, ...types: string[]) {
  const plain = xstate.createActor(machine).start();
  for (const type of types) plain.send({ type });
  const persisted = plain.getPersistedSnapshot();
  plain.stop();
  return persisted;
}

function throughJson(value: unknown): Record<string, never> {
  return JSON.parse(JSON.stringify(value)) as Record<string, never>;
}

async function hosted(kind: ActorKind) {
  const rig = new Rig();
  const shard = await rig.host(kind);
  const adopt = async (snapshot: unknown) => await rig.run(shard.import("v", encodeImport(kind.name, "v", snapshot)));
  return { rig, shard, adopt };
}

describe.for([
  ["current", current],
  ["oldest", oldest as unknown as typeof current],
] as const)("a snapshot of the %s XState", ([, xstate]) => {
  it.for(["as it is", "through JSON"])("goes on %s, with its children, history and timers", async (way) => {
    const persisted = persistedBy(xstate, visitOf(xstate), "add", "next", "ask");
    const log: string[] = [];
    const kind = actorKind("visit", visitOf(current, log));
    const { rig, shard, adopt } = await hosted(kind);
    const answer = await adopt(way === "as it is" ? persisted : throughJson(persisted));
    expect(answer).toMatchObject({ value: "asking", revision: 1, isDuplicate: false });
    const { timers, recentEvents } = await rig.run(shard.explain("v"));
    expect(timers.map(({ dueAtMs }) => dueAtMs - answer.createdAtMs)).toEqual([700, 5_000]);
    expect(recentEvents).toMatchObject([{ type: "imported", source: "create" }]);
    await rig.run(shard.send("v", { type: "greet" }));
    expect(log).toEqual(['quote {"size":9}', "greeted"]);
    await rig.run(shard.close());
    const next = await rig.host(kind);
    await rig.run(next.send("v", { type: "add" }));
    await rig.clock.advance(6_000);
    expect(await rig.run(next.get("v"))).toMatchObject({ value: { browsing: "hats" }, context: { items: 2 } });
  });

  it("stays finished if it has finished", async () => {
    const { adopt } = await hosted(actorKind("visit", visitOf(current)));
    const persisted = throughJson(persistedBy(xstate, visitOf(xstate), "leave"));
    expect(await adopt(persisted)).toMatchObject({ status: "done", value: "gone", output: "bye" });
  });

  it("does not start an invocation again that has ended", async () => {
    const machineOf = ({ createMachine }: typeof current) =>
      createMachine({ invoke: { id: "once", src: createMachine({ type: "final" }), onDone: { actions: () => {} } } });
    const { rig, shard, adopt } = await hosted(actorKind("visit", machineOf(current)));
    await adopt(throughJson(persistedBy(xstate, machineOf(xstate))));
    expect(await rig.run(shard.explain("v"))).toMatchObject({ status: "active", invocations: [] });
  });
});

it("never replaces an actor", async () => {
  const { adopt } = await hosted(actorKind("visit", visitOf(current)));
  await adopt(persistedBy(current, visitOf(current), "next"));
  const again = await adopt(persistedBy(current, visitOf(current), "ask"));
  expect(again).toMatchObject({ value: { browsing: "hats" }, revision: 1, isDuplicate: true });
});

it("rejects a snapshot that does not fit, names the cause, and stores and starts nothing", async () => {
  const log: string[] = [];
  const { rig, shard, adopt } = await hosted(actorKind("visit", visitOf(current, log)));
  const good = throughJson(persistedBy(current, visitOf(current), "ask"));
  const { quote: _, ...withoutQuote } = good["children"] as unknown as Record<string, object>;
  const withBasket = (basket: object) => ({
    ...good,
    children: { ...(good["children"] as unknown as object), basket },
  });
  const basket = { status: "active", value: "open", context: {}, children: {} };
  const cases: readonly (readonly [unknown, string])[] = [
    [JSON.stringify(good), "parse the JSON first"],
    [null, "it has no state value"],
    [{ ...good, status: "error" }, 'must be active or done, but is "error"'],
    [{ ...good, value: "paying" }, "the machine has no state visit.paying"],
    [{ ...good, context: 5 }, "its context is not an object"],
    [{ ...good, context: {} }, "the delay wait of state visit.asking cannot be computed"],
    [{ ...good, historyValue: { "visit.browsing.last": [{ id: "visit.socks" }] } }, "remembers visit.socks"],
    [{ ...good, children: withoutQuote }, "invokes quote, but the snapshot has no such child"],
    [{ ...good, value: "gone" }, "would be stuck: state visit.gone is final"],
    [withBasket({ src: "cart", snapshot: basket }), "runs cart, but the machine has no such actor"],
    [withBasket({ src: "basket" }), "the child basket needs a snapshot"],
    [
      withBasket({ src: "basket", snapshot: { ...basket, value: "full" } }),
      "in the child basket, the machine has no state",
    ],
  ];
  for (const [snapshot, cause] of cases) {
    const reason = expect.stringContaining(cause) as string;
    await expect(adopt(snapshot)).rejects.toMatchObject({
      code: "ACTOR_INVALID_SNAPSHOT",
      outcome: "notStarted",
      reason,
    });
  }
  await expect(adopt({ ...good, context: { seen: new Map() } })).rejects.toMatchObject({ code: "ACTOR_NOT_STORABLE" });
  const large = { ...good, context: { waitMs: 1, text: "x".repeat(300_000) } };
  await expect(adopt(large)).rejects.toMatchObject({ code: "ACTOR_TOO_LARGE" });
  expect([await rig.run(shard.get("v")), log]).toEqual([null, []]);
  expect(await adopt(good)).toMatchObject({ value: "asking", isDuplicate: false });
});

it("restores a child's reference to the top machine only if it has the actor's id", async () => {
  const { createActor, createMachine, sendTo } = current;
  const child = createMachine({
    context: ({ input }) => ({ top: input }),
    after: { 100: { actions: sendTo(({ context }) => context["top"] as current.AnyActorRef, { type: "hello" }) } },
  });
  const machine = createMachine({
    invoke: { id: "child", src: child, input: ({ self }: { self: unknown }) => self },
    initial: "waiting",
    states: { waiting: { on: { hello: "greeted" } }, greeted: {} },
  });
  const persisted = (id: string) => {
    const plain = createActor(machine, { id }).start();
    const snapshot = throughJson(plain.getPersistedSnapshot());
    plain.stop();
    return snapshot;
  };
  const { rig, shard, adopt } = await hosted(actorKind("visit", machine));
  await expect(adopt(persisted("x:0"))).rejects.toThrow(
    "in the child child, a reference to the actor x:0 leads outside",
  );
  await adopt(persisted("v"));
  await rig.clock.advance(200);
  expect(await rig.run(shard.get("v"))).toMatchObject({ value: "greeted" });
});
