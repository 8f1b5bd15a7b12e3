/** Stored actors and a changed machine: `migrate`, the fit check, the dry run, and hosts that stand back. */
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import type * as XState from "xstate";
import { type AnyStateMachine, assign, createMachine, fromCallback, sendTo, stopChild } from "xstate";
import { compareVersions } from "../../../machines/actors/versions.js";
import { actorKind, type ActorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import { dryRun } from "../../../src/actors/shard/dry-run.js";
import { fromRow } from "../../../src/actors/shard/steps/record.js";
import type { StoredActor } from "../../../src/actors/state/state.js";
import { Rig } from "./rig.js";

const idle = fromCallback(() => {});
const UNPAID = { after: { 5_000: "expired" }, invoke: { id: "watch", src: "watcher" } };

function order(config: object = {}, options: ActorKindOptions = {}, actors: object = { watcher: idle }): ActorKind {
  const base = { id: "order", context: { euros: 2 }, initial: "unpaid", states: { unpaid: UNPAID, expired: {} } };
  return actorKind(
    "order",
    createMachine({ ...base, ...config } as never, { actors } as never) as AnyStateMachine,
    options,
  );
}

function withUnpaid(unpaid: object, actors?: object): ActorKind {
  return order({ states: { unpaid, expired: {} } }, {}, actors);
}

async function withStored(kind: ActorKind): Promise<Rig> {
  const rig = new Rig();
  await rig.run((await rig.host(kind)).create("o", undefined));
  return rig;
}

async function rowOf(rig: Rig): Promise<StoredActor> {
  return (await (await rig.store(order())).scan({ limit: 1 }))[0] as StoredActor;
}

const RENAMED = { version: "2", initial: "open", states: { open: UNPAID, expired: {} } };

describe("a snapshot that does not fit", () => {
  it.each<[string, ActorKind, string]>([
    ["a renamed state", order(RENAMED), "the machine has no state order.unpaid"],
    ["a removed delay", withUnpaid({ ...UNPAID, after: {} }), '"after 5000" of order.unpaid'],
    ["an added delay", withUnpaid({ ...UNPAID, after: { ...UNPAID.after, 1: {} } }), 'declares "after 1"'],
    ["a renamed actor", withUnpaid({ ...UNPAID, invoke: { id: "watch", src: "new" } }, { new: idle }), "no such actor"],
    ["an added invocation", withUnpaid({ ...UNPAID, invoke: [UNPAID.invoke, { id: "x", src: idle }] }), "invokes x"],
    ["new child states", withUnpaid({ ...UNPAID, initial: "a", states: { a: {} } }), "exactly one active child"],
    ["a callback that became a machine", withUnpaid(UNPAID, { watcher: createMachine({}) }), "in the child watch"],
    ["a migration that throws", order({ version: "2" }, { migrate: () => JSON.parse("{") }), "migrate failed"],
    [
      "an async migration",
      order({ version: "2" }, { migrate: (async () => JSON.parse("{")) as never }),
      "must not be async",
    ],
  ])("after %s is found by the dry run, pauses its actor, and is left as it is", async (_, changed, why) => {
    const rig = await withStored(order());
    const before = await rowOf(rig);
    const reason = expect.stringContaining(why);
    const report = await dryRun(changed, await rig.store(changed));
    expect(report).toEqual({
      ok: false,
      checked: 1,
      migrated: 0,
      failed: 1,
      problems: [{ id: "o", version: "", reason }],
      warnings: [],
    });
    expect(await rowOf(rig)).toEqual(before);

    const shard = await rig.host(changed);
    await rig.clock.advance(10_000);
    expect(rig.incidents).toEqual([reason]);
    expect(await rowOf(rig)).toMatchObject({ status: "paused", version: "", note: reason });
    expect(fromRow(await rowOf(rig)).snapshot).toEqual(fromRow(before).snapshot);
    expect(await rig.run(shard.explain("o"))).toMatchObject({ value: "unpaid", pause: { cause: "snapshot", reason } });
    await expect(rig.run(shard.resume("o"))).rejects.toMatchObject({ code: "ACTOR_PAUSED" });
  });

  it("continues by itself at a host whose machine fits", async () => {
    const rig = await withStored(order());
    await rig.host(order(RENAMED));
    await rig.clock.advance(10_000);
    await rig.host(order());
    await rig.clock.advance(1);
    expect(await rowOf(rig)).toMatchObject({ status: "active", states: ["expired"] });
  });

  it("is not assumed for an after that has fired, or an invocation that was stopped", async () => {
    const kind = withUnpaid({ ...UNPAID, after: { 10: { actions: stopChild("watch") } } });
    const rig = await withStored(kind);
    await rig.clock.advance(100);
    expect(await rig.run((await rig.host(kind)).explain("o"))).toMatchObject({
      status: "active",
      revision: 2,
      invocations: [],
    });
  });

  it("because its bytes are damaged pauses its actor, which can be deleted", async () => {
    const rig = await withStored(order());
    const store = await (await rig.store(order())).claim(0);
    await store.commit({ actors: [{ ...(await rowOf(rig)), snapshot: new Uint8Array([0xc1, 2]) }] });
    const shard = await rig.host(order());
    expect((await rig.run(shard.explain("o"))).summary).toContain("the snapshot cannot be restored");
    expect(await rig.run(shard.delete("o"))).toBe(true);
  });
});

describe("migrate", () => {
  it("is named if it did not run, because the version is unchanged", async () => {
    const rig = await withStored(order({ version: "2" }));
    const shard = await rig.host(order(RENAMED, { migrate: (snapshot) => snapshot }));
    await expect(rig.run(shard.send("o", { type: "pay" }))).rejects.toThrow(
      "migrate did not run, because the machine's",
    );
  });

  it("is rejected for a machine without a version, because it would never run", () => {
    const declare = () => actorKind("order", createMachine({}), { migrate: (snapshot) => snapshot });
    expect(declare).toThrow("machine.version must be a version");
  });

  const versions: string[] = [];
  const next = order(RENAMED, {
    migrate: (snapshot, from) => {
      versions.push(from);
      return {
        ...snapshot,
        value: snapshot.value === "unpaid" ? "open" : snapshot.value,
        context: { cents: 100 * Number(snapshot.context["euros"]) },
        timers: (snapshot.timers ?? []).map((timer) =>
          timer.state === "order.unpaid" ? { ...timer, state: "order.open" } : timer,
        ),
      };
    },
  });

  it("converts the state, the context and the timers once, and keeps deadlines and invocation keys", async () => {
    const rig = await withStored(order({ version: "1" }));
    const before = await rig.run((await rig.host(order({ version: "1" }))).explain("o"));
    expect(await dryRun(next, await rig.store(next))).toMatchObject({ ok: true, checked: 1, migrated: 1 });
    versions.length = 0;
    const after = await rig.run((await rig.host(next)).explain("o"));
    expect(after).toMatchObject({
      value: "open",
      context: { cents: 200 },
      version: "2",
      invocations: before.invocations,
    });
    await rig.host(next);
    await rig.clock.advance(6_000);
    expect(rig.steps.at(-1)).toMatchObject({ source: "timer", atMs: before.timers[0]?.dueAtMs });
    expect(versions).toEqual(["1"]);
  });

  it("makes an older host stand back, and leave the row as it is", async () => {
    const rig = await withStored(order({ version: "1.10" }));
    const before = await rowOf(rig);
    const old = await rig.host(order({ version: "1.9" }));
    await rig.clock.advance(10_000);
    for (const call of [() => old.send("o", { type: "pay" }), () => old.delete("o"), () => old.create("o", 0)]) {
      await expect(rig.run<unknown>(call())).rejects.toMatchObject({ code: "ACTOR_TOO_NEW" });
    }
    const messages = [{ sequence: 1, id: "o", data: new Uint8Array([0]) }];
    expect(await rig.run(old.receive({ source: "x/0/1", messages }))).toBe(1);
    expect(await rowOf(rig)).toEqual(before);
  });

  it("leaves a row of an unknown format alone", async () => {
    const rig = await withStored(order());
    expect((await rowOf(rig)).format).toBe("1:xstate5/1");
    await (
      await (await rig.store(order())).claim(0)
    ).commit({ actors: [{ ...(await rowOf(rig)), format: "1:xstate6/1" }] });
    await expect(rig.run((await rig.host(order())).get("o"))).rejects.toMatchObject({ code: "ACTOR_TOO_NEW" });
  });
});

it("names children that are spawned without an id, and finds them after a restore", async () => {
  const child = createMachine({
    context: { n: 0 },
    on: { up: { actions: assign({ n: ({ context }) => context.n + 1 }) } },
  });
  const spawning = order(
    {
      context: { kids: [] },
      states: { unpaid: {} },
      on: {
        add: { actions: assign(({ context, spawn }) => ({ kids: [...context["kids"], spawn("child")] })) },
        up: { actions: sendTo(({ context }) => context["kids"][0], { type: "up" }) },
        read: {
          actions: assign(({ context }) => ({
            counts: context["kids"].map(
              (kid: never) => (kid as { getSnapshot(): { context: object } }).getSnapshot().context,
            ),
          })),
        },
      },
    },
    {},
    { child },
  );
  const rig = await withStored(spawning);
  for (const type of ["add", "add", "up", "read"]) await rig.run((await rig.host(spawning)).send("o", { type }));
  expect(rig.steps.at(-1)?.view().context).toEqual({
    kids: [{ id: "spawn:1" }, { id: "spawn:2" }],
    counts: [{ n: 1 }, { n: 0 }],
  });
});

it("runs a machine from another copy of XState", async () => {
  const load = createRequire(import.meta.url);
  const other = load(join(dirname(load.resolve("xstate")), "xstate.umd.min.js")) as typeof XState;
  expect(other.createMachine).not.toBe(createMachine);
  const waiting = { after: { 100: "asking" } };
  const asking = { invoke: { src: other.fromPromise(async () => 7), onDone: "done" } };
  const child = other.createMachine({ initial: "waiting", states: { waiting, asking, done: { type: "final" } } });
  const machine = other.createMachine({ initial: "a", states: { a: { invoke: { src: child, onDone: "b" } }, b: {} } });
  const rig = await withStored(actorKind("order", machine));
  await rig.host(actorKind("order", machine));
  await rig.clock.advance(200);
  expect((await rowOf(rig)).states).toEqual(["b"]);
});

it("orders versions by their numbers", () => {
  const sorted = ["", "1", "1.0", "1.2", "1.10", "2", "10", "v1", "v9", "v10"];
  expect(sorted.toReversed().toSorted(compareVersions)).toEqual(sorted);
});

it("converts an object once that the context holds twice, and keeps it one unless the migration parts it", async () => {
  type Item = { price: number };
  type Cart = { items: Item[]; selected: Item; favourite: Item; places?: number[] };
  const context = (): Cart => {
    const item = { price: 5 };
    return { items: [item], selected: item, favourite: item };
  };
  const placesIn = ({ items, selected, favourite }: Cart) => [selected, favourite].map((item) => items.indexOf(item));
  const on = { look: { actions: assign({ places: (step) => placesIn(step.context as Cart) }) } };
  const rig = new Rig();
  const first = await rig.host(order({ context, on }));
  await rig.run(first.create("o", undefined));
  await rig.run(first.close());
  const migrate: ActorKindOptions["migrate"] = (snapshot) => {
    const { items, selected } = snapshot.context as Cart;
    for (const item of [...items, selected]) item.price *= 100;
    return snapshot;
  };
  const second = await rig.host(order({ context, on, version: "2" }, { migrate }));
  const { context: after } = await rig.run(second.send("o", { type: "look" }));
  expect(after).toEqual({
    items: [{ price: 500 }],
    selected: { price: 500 },
    favourite: { price: 5 },
    places: [0, -1],
  });
});
