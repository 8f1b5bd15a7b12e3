/** The context fields that a machine gains while its actors are stored. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine, sendParent, sendTo } from "xstate";
import { actorKind, type ActorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import { dryRun } from "../../../src/actors/shard/dry-run.js";
import { constantExpressionsIn } from "../../../src/actors/statechart/constant-expressions.js";
import { Rig } from "./rig.js";

type Args = { readonly input: { readonly plan: string } };

const LIMITS = { reminders: 3 };

function plan(config: object, options: ActorKindOptions = {}): ActorKind {
  return actorKind("plan", createMachine(config as never) as AnyStateMachine, options);
}

async function stored(kind: ActorKind, ...types: readonly string[]): Promise<Rig> {
  const rig = new Rig();
  const shard = await rig.host(kind);
  await rig.run(shard.create("p", { plan: "pro" }));
  for (const type of types) await rig.run(shard.send("p", { type }));
  return rig;
}

async function contextUnder(rig: Rig, kind: ActorKind): Promise<unknown> {
  return (await rig.run((await rig.host(kind)).get("p")))?.context;
}

describe("a new field", () => {
  it.for([undefined, "2"])("has its initial value under the version %s", async (version) => {
    const rig = await stored(plan({ context: { cents: 5 } }));
    const next = plan({ version, context: { cents: 0, items: [] } });
    expect(await dryRun(next, await rig.store(next))).toMatchObject({ ok: true, warnings: [] });
    expect(await contextUnder(rig, next)).toEqual({ cents: 5, items: [] });
  });

  it("is filled from a function only if it is constant, and the check names the others", async () => {
    const rig = await stored(plan({}));
    const context = ({ input }: Args): object => ({ isPro: input.plan === "pro", sent: 0, max: LIMITS.reminders });
    const next = plan({ context });
    const { warnings } = await dryRun(next, await rig.store(next));
    expect(warnings).toMatchObject([{ reason: expect.stringContaining("lacks the field isPro") }]);
    expect(await contextUnder(rig, next)).toEqual({ sent: 0, max: 3 });
  });

  it("is filled from a function that throws without a real input", async () => {
    const context = ({ input }: Args): object => ({ copy: structuredClone(input), sent: 0 });
    expect(await contextUnder(await stored(plan({})), plan({ context }))).toEqual({ sent: 0 });
  });

  it("is filled in a child machine", async () => {
    const kindOf = (context: object): ActorKind => {
      const tell = sendParent((args) => ({ type: "told", told: args.context }));
      const on = { ask: { actions: sendTo("kid", { type: "tell" }) } };
      const told = { actions: assign(({ event }) => event["told"] as object) };
      const src = createMachine({ context, on: { tell: { actions: tell } } });
      return plan({ invoke: { id: "kid", src }, on: { ...on, told } });
    };
    const rig = await stored(kindOf({}));
    const shard = await rig.host(kindOf({ sent: 0 }));
    expect((await rig.run(shard.send("p", { type: "ask" }))).context).toEqual({ sent: 0 });
  });
});

describe("a cleared field", () => {
  const context = { coupon: "WELCOME" };
  const on = {
    unset: { actions: assign({ coupon: undefined }) },
    remove: { actions: assign((args) => (Reflect.deleteProperty(args.context, "coupon"), {})) },
  };

  it.for(["unset", "remove"])("stays cleared after the event %s", async (type) => {
    const rig = await stored(plan({ context, on }), type);
    expect(await contextUnder(rig, plan({ version: "2", context }))).toEqual({});
  });

  it("stays cleared if migrate has removed it", async () => {
    const rig = await stored(plan({ context }));
    const next = plan({ version: "2", context }, { migrate: (snapshot) => ({ ...snapshot, context: {} }) });
    expect([await contextUnder(rig, next), await contextUnder(rig, next)]).toEqual([{}, {}]);
  });
});

it.for<[string, object]>([
  ["() => ({ a: 0, 'b-c': [1, { d: 2 }], e: -1.5, })", { a: "0", "b-c": "[1,{d:2}]", e: "-1.5" }],
  ["e=>({a:!1,b:e.input.b,c:t.MAX*2,d:{e:null}})", { a: "!1", c: "t.MAX*2", d: "{e:null}" }],
  ["context({ input }) { const n = input.n; /* b: 1, */ return { a: n, n, b: 'x, y' }; }", { b: "'x, y'" }],
  ["function ({ input }) { return { a: 1, ...input, b: 2 }; }", { b: "2" }],
  ["({ input }) => ({ a: `${input.a}`, b: `b`, c: Date.now(), d: new Date, e: next++, f: [input] })", { b: "`b`" }],
  ["({ input }) => ({ a: input.x ? 1 : 2, b: input.b ?? 1, ...(input.c && { c: 1 }) })", {}],
  ["({ input }) => { if (input.a) return { a: 1 }; return { a: 2 }; }", {}],
  ["({ input }) => { if (input.a) { return {}; } return { a: 2 }; }", {}],
  ["({ input }) => (input.a ? { a: 1 } : { a: 2 })", {}],
  ["({ input }) => ({ a: { b: 1 } })[input.key]", {}],
  ["({ input }) => build({ a: 1 }, input)", {}],
  ["function () { [native code] }", {}],
])("finds the constant fields of %s", ([source, expected]) => {
  expect(Object.fromEntries(constantExpressionsIn(source))).toEqual(expected);
});
