/** A deploy changes the number in an `after` while actors wait for it. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, createMachine } from "xstate";
import { actorKind, type ActorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import { dryRun } from "../../../src/actors/shard/dry-run.js";
import { Waker } from "../../../src/actors/shard/residents/waker.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import { Rig } from "./rig.js";

function machineOf(after: object, version?: string): AnyStateMachine {
  const states = { unpaid: { after, on: { renew: { target: "unpaid", reenter: true } } }, expired: { type: "final" } };
  return createMachine({ id: "order", version, initial: "unpaid", states } as never);
}

function order(after: object, version?: string, options?: ActorKindOptions): ActorKind {
  return actorKind("order", machineOf(after, version), { idleMs: 100, ...options });
}

function withInvoked(ms: number): ActorKind {
  return actorKind("order", createMachine({ invoke: { src: machineOf({ [ms]: "expired" }) } }), { idleMs: 100 });
}

function withSpawned(ms: number): ActorKind {
  const child = machineOf({ [ms]: "expired" });
  const parent = createMachine({ context: ({ spawn }) => ({ child: spawn(child) }) });
  return actorKind("order", parent, { idleMs: 100, actors: { child } });
}

const expiring = (ms: number): ActorKind => order({ [ms]: "expired" });

async function withStored(kind: ActorKind, count = 1): Promise<Rig> {
  const rig = new Rig();
  const shard = await rig.host(kind);
  await rig.run(Promise.all(Array.from({ length: count }, (_, place) => shard.create(`o${place}`, undefined))));
  return rig;
}

/** Lets 30 seconds pass, and returns the seconds from the first creation to each timer that has fired. */
async function firings(rig: Rig): Promise<number[]> {
  await rig.clock.advance(30_000);
  expect(rig.incidents).toEqual([]);
  const startMs = rig.steps[0]?.atMs ?? 0;
  return rig.steps.filter(({ source }) => source === "timer").map(({ atMs }) => Math.floor((atMs - startMs) / 1_000));
}

describe.each<[string, (ms: number, version: string) => ActorKind]>([
  ["without a version", expiring],
  ["with a new version", (ms, version) => order({ [ms]: "expired" }, version)],
  ["in an invoked machine", withInvoked],
  ["in a machine that is spawned by value", withSpawned],
])("a changed delay %s", (_, kindOf) => {
  it.each([
    [9_000, 9],
    [2_000, 5],
  ])("fires at the later deadline, from 5000 to %i", async (ms, seconds) => {
    const rig = await withStored(kindOf(5_000, "1"));
    await rig.clock.advance(1_000);
    const changed = kindOf(ms, "2");
    expect(await dryRun(changed, await rig.store(changed))).toMatchObject({
      ok: true,
      warnings: [
        { count: 1, reason: expect.stringContaining(`"after 5000" of order.unpaid has become "after ${ms}"`) },
      ],
    });
    await rig.host(changed);
    expect(await firings(rig)).toEqual([seconds]);
  });

  it.each([
    [1_000, 5],
    [7_000, 7],
  ])("is undone for a sleeping actor by a rollback after %i ms", async (afterMs, seconds) => {
    const rig = await withStored(kindOf(5_000, "1"));
    const shard = await rig.host(kindOf(500_000, "2"));
    await rig.run(shard.send("o0", { type: "other" }));
    const { timers, createdAtMs } = await rig.run(shard.explain("o0"));
    expect(timers).toMatchObject([{ type: "xstate.after.500000.order.unpaid", dueAtMs: createdAtMs + 500_000 }]);
    await rig.clock.advance(afterMs);
    await rig.host(kindOf(5_000, "3"));
    expect(await firings(rig)).toEqual([seconds]);
  });
});

it("leaves a timer that has fired, and the state's other timers, as they are", async () => {
  const rig = await withStored(order({ 1_000: {}, 9_000: "expired" }));
  await rig.clock.advance(2_000);
  const changed = order({ 4_000: {}, 9_000: "expired" });
  const { warnings } = await dryRun(changed, await rig.store(changed));
  expect(warnings).toMatchObject([{ reason: expect.stringContaining("does not fire again") }]);
  await rig.run((await rig.host(changed)).send("o0", { type: "other" }));
  expect(await firings(rig)).toEqual([1, 9]);
});

it("fires a postponed timer after one that it has passed", async () => {
  const rig = await withStored(order({ 1_000: "expired", 3_000: {} }));
  await rig.host(order({ 6_000: "expired", 3_000: {} }));
  expect(await firings(rig)).toEqual([3, 6]);
});

it("uses only the new delay when the state is entered again", async () => {
  const rig = await withStored(expiring(5_000));
  await rig.run((await rig.host(expiring(2_000))).send("o0", { type: "renew" }));
  expect(await firings(rig)).toEqual([2]);
});

it("lets migrate set an earlier deadline", async () => {
  const rig = await withStored(expiring(5_000));
  const migrate: NonNullable<ActorKindOptions["migrate"]> = (snapshot) => ({
    ...snapshot,
    timers: (snapshot.timers ?? []).map((timer) => ({ ...timer, after: "9000" })),
  });
  await rig.host(order({ 9_000: "expired" }, "2", { migrate }));
  expect(await firings(rig)).toEqual([5]);
});

it.each([
  ["two changed delays", { 2_000: {}, 6_000: "expired" }],
  ["a delay that has got a name", { 1_000: {}, limit: "expired" }],
])("needs a migration for %s", async (_, after) => {
  const rig = await withStored(order({ 1_000: {}, 5_000: "expired" }));
  expect(await dryRun(order(after), await rig.store(order(after)))).toMatchObject({ ok: false });
});

describe("a reminder and an expiry", () => {
  const misfit = { problems: [{ reason: expect.stringContaining("timer is pending") }] };
  const reminding = (remindMs: number, expireMs: number): ActorKind => order({ [remindMs]: {}, [expireMs]: "expired" });

  it.each([
    ["both move later after the reminder", 5_000, reminding(8_000, 12_000)],
    ["both move earlier after the reminder", 5_000, reminding(2_000, 4_000)],
    ["both move earlier before the reminder", 0, reminding(2_000, 4_000)],
    ["an exit replaces the fired reminder", 5_000, order({ 6_000: "expired", 8_000: {} })],
  ])("need a migration if %s", async (_, afterMs, changed) => {
    const rig = await withStored(reminding(4_000, 8_000));
    await rig.clock.advance(afterMs);
    expect(await dryRun(changed, await rig.store(changed))).toMatchObject(misfit);
  });

  it("fit if both move later before the reminder, and a rollback does not take the expiry for fired", async () => {
    const first = reminding(4_000, 8_000);
    const rig = await withStored(first);
    await rig.host(reminding(8_000, 12_000));
    await rig.clock.advance(9_000);
    expect(await dryRun(first, await rig.store(first))).toMatchObject(misfit);
    expect(await firings(rig)).toEqual([8, 12]);
  });

  it.each([
    ["the reminder", reminding(40_000, 8_000)],
    ["the expiry", reminding(4_000, 800)],
  ])("fit a typo that moves %s past the other, and its rollback", async (_, typo) => {
    const rig = await withStored(reminding(4_000, 8_000));
    await rig.clock.advance(5_000);
    await rig.run((await rig.host(typo)).send("o0", { type: "other" }));
    await rig.host(reminding(4_000, 8_000));
    expect(await firings(rig)).toEqual([4, 8]);
  });
});

it("wakes several pages of sleeping actors at their postponed deadline", async () => {
  const rig = await withStored(expiring(5_000), 700);
  await rig.host(expiring(9_000));
  expect(await firings(rig)).toEqual(Array.from({ length: 700 }, () => 9));
});

it("wakes each actor in time when more are postponed than a shard remembers", async () => {
  const clock = new SimulatedClock();
  const startMs = clock.wallNow();
  const dueAtMs = (id: string): number => startMs + 500 * Math.floor(Number(id) / 500);
  const waiting = new Set(Array.from({ length: 22_000 }, (_, place) => String(10_000 + place)));
  const delaysMs = new Set<number>();
  const wake = (id: string): void => {
    if (clock.wallNow() < dueAtMs(id)) return waker.postpone(id, dueAtMs(id));
    waiting.delete(id);
    delaysMs.add(clock.wallNow() - dueAtMs(id));
    waker.set(id, null);
  };
  const waker: Waker = new Waker({
    clock,
    read: async ({ after, limit }) => {
      const ids = [...waiting].filter((id) => id > (after?.id ?? "")).slice(0, limit);
      return ids.map((id) => ({ id, wakeAtMs: startMs }));
    },
    wake: (ids) => ids.forEach(wake),
    settled: async () => {},
  });
  waker.start();
  await clock.advance(40_000);
  expect(waiting.size).toBe(0);
  expect(Math.max(...delaysMs)).toBeLessThan(200);
});
