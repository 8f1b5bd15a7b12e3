/** Upgrades whose snapshots fit the new machine, although a new actor would not be in the same state. */
import { describe, expect, it } from "vitest";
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
import { actorKind, type ActorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import type { DryRunReport } from "../../../src/actors/kind/views.js";
import { dryRun } from "../../../src/actors/shard/dry-run.js";
import { Rig } from "./rig.js";

type Spawning = { spawn: (src: string, options: object) => unknown; input: { name: string } };

const mailer = createMachine({
  initial: "idle",
  states: { idle: { on: { mail: { target: "sent", actions: sendParent({ type: "mailed" }) } } }, sent: {} },
});
const MAILER = { id: "mailer", src: "mailer" };
const QUICK = { id: "quick", src: "quick" };
const FINAL = { type: "final" };

function machineOf(config: object, actors: object = {}): AnyStateMachine {
  const implementations = { actors: { mailer, quick: fromPromise(async () => 7), ...actors } };
  return createMachine({ id: "order", ...config } as never, implementations as never);
}

function order(version: string, config: object, options: ActorKindOptions = {}): ActorKind {
  return actorKind("order", machineOf({ version, ...config }), options);
}

/** A machine that starts in the state `open`. */
function open(state: object, rest: object = {}): object {
  return { initial: "open", states: { open: state, closed: { id: "closed" } }, ...rest };
}

function nested(inner: object, outer: object = {}): object {
  return { initial: "inner", states: { inner }, ...outer };
}

function spawning(options: object): object {
  return { context: ({ spawn }: Spawning) => ({ ref: spawn("mailer", options) }) };
}

async function stored(kind: ActorKind, ids: readonly string[] = ["o"]): Promise<Rig> {
  const rig = new Rig();
  const shard = await rig.host(kind);
  for (const id of ids) await rig.run(shard.create(id, { name: "ann" }));
  await rig.clock.advance(100);
  return rig;
}

async function check(rig: Rig, kind: ActorKind, maxProblems?: number): Promise<DryRunReport> {
  return await dryRun(kind, await rig.store(kind), { maxProblems });
}

async function valueAfter(rig: Rig, kind: ActorKind, type: string): Promise<unknown> {
  const shard = await rig.host(kind);
  await rig.run(shard.send("o", { type }));
  return (await rig.run(shard.explain("o"))).value;
}

describe("a running invoked child", () => {
  const bySystemId = sendTo(({ system }) => system.get("post"), { type: "mail" });
  const on = { remind: { actions: bySystemId }, mailed: "closed" };
  const named = { ...MAILER, systemId: "post" };

  it.for<[string, object, object]>([
    ["a new systemId", { invoke: MAILER }, { invoke: named, on }],
    ["a changed systemId", { invoke: { ...MAILER, systemId: "old" } }, { invoke: named, on }],
    [
      "the systemId of another child",
      { invoke: [MAILER, { ...named, id: "other" }] },
      { invoke: [named, { ...MAILER, id: "other" }], on },
    ],
    [
      "a new onSnapshot",
      { invoke: MAILER },
      {
        invoke: {
          ...MAILER,
          onSnapshot: { guard: ({ event }: never) => event["snapshot"]["value"] === "sent", target: "closed" },
        },
        on: { remind: { actions: sendTo("mailer", { type: "mail" }) } },
      },
    ],
  ])("gets %s", async ([, before, after]) => {
    const rig = await stored(order("1", open(before)));
    expect(await check(rig, order("2", open(after)))).toMatchObject({ ok: true, warnings: [] });
    expect(await valueAfter(rig, order("2", open(after)), "remind")).toBe("closed");
  });

  it("gets a new systemId inside a child machine, without a new version", async () => {
    const kindOf = (invoke: object): ActorKind => {
      const office = machineOf({ invoke, on: { mailed: { actions: sendParent({ type: "mailed" }) } } });
      return actorKind("order", machineOf(open({ invoke: { src: "office" }, on }), { office }));
    };
    expect(await valueAfter(await stored(kindOf(MAILER)), kindOf(named), "remind")).toBe("closed");
  });
});

describe("a child whose logic only the kind lists", () => {
  function kindOf(version: string, config: object, options: object = {}): ActorKind {
    const office = machineOf(config);
    const on = { remind: { actions: sendTo(({ system }) => system.get("post"), { type: "mail" }) }, mailed: "closed" };
    const entry = spawnChild(office, { id: "office", ...options });
    return order(version, open({ entry, on }), { actors: { office } });
  }

  it("gives its own child a new systemId", async () => {
    const on = { mailed: { actions: sendParent({ type: "mailed" }) } };
    const rig = await stored(kindOf("1", { invoke: MAILER, on }));
    const next = kindOf("2", { invoke: { ...MAILER, systemId: "post" }, on });
    expect(await valueAfter(rig, next, "remind")).toBe("closed");
  });

  it.for<[string, object, object]>([
    ["in the child office, an always", open({ always: { guard: () => JSON.parse("{") } }), {}],
    ["the child office was spawned without the systemId post", open({}), { systemId: "post" }],
    ["State 'open' does not exist", nested({}), {}],
  ])("fails the check with: %s", async ([reason, config, options]) => {
    const rig = await stored(kindOf("1", open({ invoke: MAILER })));
    const { problems } = await check(rig, kindOf("2", config, options));
    expect(problems).toMatchObject([{ reason: expect.stringContaining(reason) }]);
  });
});

describe("the check", () => {
  const entry = (options: object): object => ({ entry: spawnChild("mailer", { id: "m", ...options }) });
  const assigning = (systemId: (event: object) => string | undefined): object => ({
    entry: assign(({ spawn, event }) => ({ ref: spawn("mailer", { id: "m", systemId: systemId(event) } as never) })),
  });
  const regions = (second: object, rest: object = {}): object =>
    open({ type: "parallel", states: { a: nested(FINAL), b: nested(second) }, ...rest });
  const inChild = (state: object): object => ({ invoke: { id: "kid", src: machineOf(open(state)) } });
  const holder = { entry: spawnChild("mailer", { id: "m", systemId: "post" }) };

  it.for<[string, object, object, string]>([
    ["a new always whose guard throws", open({}), open({ always: { guard: () => JSON.parse("{") } }), "failed"],
    ["a state that became final", open(nested({})), open(nested(FINAL, { onDone: "closed" })), "onDone was not taken"],
    [
      "a final state whose output passes the guard",
      open(nested({})),
      open(
        nested(
          { ...FINAL, output: () => 7 },
          { onDone: { guard: ({ event }: never) => event["output"] === 7, target: "closed" } },
        ),
      ),
      "onDone was not taken",
    ],
    ["a last region that became final", regions({}), regions(FINAL, { onDone: "closed" }), "order.open has reached"],
    ["a top state that became final", open({}), open(FINAL), "order.open is final"],
    ["a child's state that became final", inChild({}), inChild(FINAL), "in the child kid, state order.open is final"],
    ["a new target of a past delay", open({ after: { 5: {} } }), open({ after: { 5: "closed" } }), '"after 5"'],
    [
      "a new onSnapshot that is due",
      open({ invoke: MAILER }),
      open({ invoke: { ...MAILER, onSnapshot: "closed" } }),
      "onSnapshot of the child mailer",
    ],
    ["a systemId in spawnChild", entry({}), entry({ systemId: "post" }), "m was spawned without the systemId post"],
    ["a systemId in the context", spawning({}), spawning({ systemId: "post" }), "without the systemId post"],
    [
      "a computed systemId",
      assigning(() => undefined),
      assigning((event) => `a${event as unknown as string}`),
      "a systemId",
    ],
    ["a new syncSnapshot", spawning({}), spawning({ syncSnapshot: true }), "without syncSnapshot"],
    [
      "a systemId that another child holds",
      { ...holder, invoke: MAILER },
      { invoke: { ...MAILER, systemId: "post" } },
      "cannot get the systemId post",
    ],
  ])("fails for %s, and the actor is not paused", async ([, before, after, reason]) => {
    const rig = await stored(order("1", before));
    expect(await check(rig, order("2", before))).toMatchObject({ ok: true, warnings: [] });
    expect(await check(rig, order("2", after))).toMatchObject({
      ok: false,
      problems: [{ id: "o", reason: expect.stringContaining(reason) }],
    });
    const shard = await rig.host(order("2", after));
    expect(await rig.run(shard.explain("o"))).toMatchObject({ status: "active", version: "2" });
  });

  it.for<[string, object, object, string]>([
    [
      "a new computed field",
      { context: { a: 1 } },
      { context: () => ({ a: 1, at: Date.now() }) },
      "lacks the field at",
    ],
    ["a new field from the input", {}, { context: ({ input }: Spawning) => ({ by: input.name.trim() }) }, "field by"],
    ["a new child at entry", {}, entry({}), "spawns mailer"],
    ["a removed invoke", open({ invoke: { src: "mailer" } }), open({}), "no longer invoked"],
    [
      "a delayed event that lost its handler",
      { entry: raise({ type: "late" }, { delay: 9_000 }), on: { late: {} } },
      {},
      "the delayed event late",
    ],
  ])("warns of %s", async ([, before, after, reason]) => {
    const rig = await stored(order("1", before), ["a", "b"]);
    expect(await check(rig, order("2", before))).toMatchObject({ ok: true, warnings: [] });
    expect(await check(rig, order("2", after))).toMatchObject({
      ok: true,
      warnings: [{ id: "a", count: 2, reason: expect.stringContaining(reason) }],
    });
  });

  it.for<[string, string, object]>([
    ["without a guard", "2", { target: "closed" }],
    ["without a guard or a new version", "1", { target: "closed" }],
    ["whose guard holds", "2", { guard: () => true, target: "closed" }],
  ])("passes a new always %s, which the load takes in one commit", async ([, version, always]) => {
    let actions = 0;
    const rig = await stored(order("1", open({})));
    const next = order(version, open({ always: { ...always, actions: () => actions++ } }));
    expect(await check(rig, next)).toMatchObject({ ok: true, warnings: [] });
    rig.commits.length = 0;
    expect((await rig.run((await rig.host(next)).get("o")))?.value).toBe("closed");
    expect([actions, rig.commits.filter(({ actors }) => actors?.length).length]).toEqual([1, 1]);
  });

  it("passes a new always in a child, which the load takes", async () => {
    const rig = await stored(order("1", inChild({})));
    let actions = 0;
    const next = order("2", inChild({ always: { target: "closed", actions: () => actions++ } }));
    expect(await check(rig, next)).toMatchObject({ ok: true, warnings: [] });
    await rig.run((await rig.host(next)).get("o"));
    expect(actions).toBe(1);
  });

  it("runs no action of an always that leaves the actor in its state", async () => {
    let actions = 0;
    const config = open({ always: { actions: () => actions++ } });
    const rig = await stored(order("1", open({})));
    await rig.run((await rig.host(order("2", config))).get("o"));
    expect(actions).toBe(0);
  });

  it("names a new onDone of a child that has finished", async () => {
    const rig = await stored(order("1", open({ invoke: QUICK })));
    const { problems, warnings } = await check(rig, order("2", open({ invoke: { ...QUICK, onDone: "closed" } })));
    expect([...problems, ...warnings]).toMatchObject([{ reason: expect.stringContaining("quick has ended") }]);
  });

  it.for<[string, object]>([
    ["an always whose guard is false", open({ always: { guard: () => false, target: "closed" } })],
    ["a final state without onDone", open(nested(FINAL))],
    ["an onDone without a target", open(nested(FINAL, { onDone: { actions: () => {} } }))],
    [
      "a past delay that led to a state inside its own",
      open({ initial: "a", states: { a: {}, b: { after: { 5: "c" } }, c: {} }, after: { 5: ".b" } }),
    ],
    ["one final region of two", regions({}, { onDone: "closed" })],
    ["a wildcard beside an always", open({ always: { guard: () => false }, on: { "*": "closed" } })],
    ["a spawned child that has its systemId", spawning({ systemId: "post" })],
    ["a context that needs a real input", { context: ({ input }: Spawning) => structuredClone(input) }],
  ])("passes %s", async ([, config]) => {
    expect(await check(await stored(order("1", config)), order("2", config))).toMatchObject({ ok: true, warnings: [] });
  });

  it("only warns of a guard that has become true under the same version, and runs no action", async () => {
    const world = { isLate: false, actions: 0 };
    const always = { guard: () => world.isLate, target: "closed", actions: () => world.actions++ };
    const rig = await stored(order("1", open({ always })));
    world.isLate = true;
    expect(await check(rig, order("1", open({ always })))).toMatchObject({ ok: true, warnings: [{ id: "o" }] });
    expect(world.actions).toBe(0);
  });

  it("passes what migrate has made up for", async () => {
    const next = order("2", open({ always: "closed" }, { context: { items: [] } }), {
      migrate: (snapshot) => ({ ...snapshot, value: "closed", context: { items: [] } }),
    });
    expect(await check(await stored(order("1", open({}))), next)).toMatchObject({
      ok: true,
      warnings: [],
    });
  });

  it("lists at most maxProblems warnings", async () => {
    const context = ({ input }: Spawning): object => ({ a: input.name, b: input.name, c: input.name });
    const report = await check(await stored(order("1", {})), order("2", { context }), 2);
    expect(report.warnings).toHaveLength(2);
  });

  it("warns of versions whose order surprises", async () => {
    const rig = await stored(order("1", {}), []);
    const surprising = ["2.0.0-rc.1", "v2-beta", "2.0.0-1", "2.0rc1", "2.0.0+5", "3fa9c01"];
    for (const version of [...surprising, "2", "v2.1", "2.0.0", "2026-01-05", "20260105", "release-7"]) {
      const { ok, warnings } = await check(rig, order(version, {}));
      expect([version, ok, warnings.length]).toEqual([version, true, Number(surprising.includes(version))]);
    }
  });

  it("explains why a release cannot follow its candidate", async () => {
    expect(await check(await stored(order("2.0.0-rc.1", {})), order("2.0.0", {}))).toMatchObject({
      ok: false,
      warnings: [{ id: "o", reason: expect.stringContaining("2.0.0-rc.1 counts as newer than 2.0.0") }],
    });
  });
});
