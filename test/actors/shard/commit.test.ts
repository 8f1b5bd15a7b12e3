/** Calls, commits, idempotency keys, sleep and timers of one shard. */
import { describe, expect, it, vi } from "vitest";
import { assign, createMachine, emit } from "xstate";
import { actorKind, type ActorKindOptions } from "../../../src/actors/kind/actor-kind.js";
import type { ActorChange } from "../../../src/actors/kind/views.js";
import { Rig } from "./rig.js";

const DAY_MS = 86_400_000;

function account(options: ActorKindOptions = {}) {
  const effects: string[] = [];
  const machine = createMachine({
    id: "account",
    context: ({ input }) => ({ total: (input as number | undefined) ?? 0 }),
    initial: "open",
    states: {
      open: {
        tags: "usable",
        on: {
          add: {
            actions: [
              assign(({ context, event }) => {
                if (context.total + event["n"] < 0) throw new RangeError("overdrawn");
                return { total: context.total + event["n"] };
              }),
              ({ context }) => void effects.push(`total ${context.total}`),
              emit(({ context }) => ({ type: "added", total: context.total })),
            ],
          },
          close: "closed",
        },
      },
      closed: { type: "final" },
    },
    output: ({ context }) => context.total,
  });
  return { kind: actorKind("account", machine, options), effects };
}

function expiring(delayMs: (input: unknown) => number, options: ActorKindOptions = {}) {
  const machine = createMachine(
    {
      context: ({ input }) => ({ delayMs: delayMs(input) }),
      initial: "unpaid",
      states: { unpaid: { after: { due: "expired" }, on: { pay: "paid" } }, paid: {}, expired: {} },
    },
    { delays: { due: ({ context }) => context.delayMs } },
  );
  return actorKind("order", machine, options);
}

const add = (n: number) => ({ type: "add", n });

describe("a shard", () => {
  it("creates an actor once, steps it and finishes it", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    const created = {
      id: "a",
      value: "open",
      context: { total: 5 },
      tags: ["usable"],
      revision: 1,
      isDuplicate: false,
    };
    expect(await rig.run(shard.create("a", 5))).toMatchObject(created);
    expect(await rig.run(shard.create("a", 9))).toMatchObject({ ...created, isDuplicate: true });
    expect(await rig.run(shard.send("a", add(2)))).toMatchObject({ context: { total: 7 }, revision: 2 });
    expect(await rig.run(shard.send("a", { type: "close" }))).toMatchObject({ status: "done", output: 7 });
    await expect(rig.run(shard.send("a", add(1)))).rejects.toMatchObject({ code: "ACTOR_DONE" });
    expect(await rig.run(shard.get("b"))).toBeNull();
  });

  it("lets no answer, action, emitted event or change precede its commit", async () => {
    const rig = new Rig();
    const seen: unknown[] = [];
    const { kind, effects } = account({ onEmit: (event) => seen.push(event) });
    const shard = await rig.host(kind);
    await rig.run(shard.create("a", 0));
    shard.subscribe("a", (change) => seen.push(change?.emitted));
    const release = rig.hold();
    const answers = Promise.all(
      [shard.send("a", add(1)), shard.get("a")].map((call) => call.then(() => seen.push("answer"))),
    );
    await rig.clock.advance(1_000);
    expect([seen, effects]).toEqual([[], []]);
    release();
    await rig.run(answers);
    const emitted = { type: "added", total: 1 };
    expect([seen, effects]).toEqual([[emitted, [emitted], "answer", "answer"], ["total 1"]]);
  });

  it("commits the events of one turn together, writes each actor once, and answers each with its own state", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.create("b", 0)]));
    rig.commits.length = rig.reads = 0;
    const answers = await rig.run(Promise.all(["a", "b", "a", "a"].map((id, at) => shard.send(id, add(1), `k${at}`))));
    expect(answers.map(({ context }) => context)).toEqual([1, 1, 2, 3].map((total) => ({ total })));
    expect(rig.commits.map(({ actors, keys }) => [actors?.length, keys?.length])).toEqual([[2, 4]]);
    expect(rig.reads).toBe(0);
  });

  it("runs no effect of a step whose commit is fenced", async () => {
    const rig = new Rig();
    const { kind, effects } = account();
    const old = await rig.host(kind);
    await rig.run(old.create("a", 0));
    const release = rig.hold();
    const lost = old.send("a", add(1)).catch((error: unknown) => error);
    await rig.clock.advance(1);
    const next = await rig.host(kind);
    release();
    expect(await rig.run(lost)).toMatchObject({ code: "ACTOR_UNAVAILABLE" });
    expect((await old.ended).cause).toBe("fenced");
    expect([(await rig.run(next.get("a")))?.context, effects]).toEqual([{ total: 0 }, []]);
  });

  it("repeats a commit that failed, and ends after one whose outcome is unknown", async () => {
    const rig = new Rig();
    const { kind } = account();
    const shard = await rig.host(kind);
    const error = new Error("connection lost");
    rig.commit = async (commit, store) => (rig.commits.length < 3 ? { status: "failed", error } : store.commit(commit));
    await rig.run(shard.create("a", 0));
    rig.commit = (commit, store) => store.commit(commit).then(() => ({ status: "unknown", error }));
    await expect(rig.run(shard.send("a", add(1), "k"))).rejects.toMatchObject({
      code: "ACTOR_UNAVAILABLE",
      outcome: "unknown",
    });
    rig.commit = (commit, store) => store.commit(commit);
    const next = await rig.host(kind);
    expect(await rig.run(next.send("a", add(1), "k"))).toMatchObject({ context: { total: 1 }, isDuplicate: true });
  });

  it("commits what it has accepted before it closes", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    const accepted = Promise.all([shard.create("a", 0), shard.send("a", add(1))]);
    const closed = shard.close();
    await expect(shard.get("a")).rejects.toMatchObject({ code: "ACTOR_UNAVAILABLE", outcome: "notStarted" });
    await rig.run(closed);
    expect((await accepted)[1].context).toEqual({ total: 1 });
    expect(rig.clock.pending).toBe(0);
  });

  it("applies no event of a list after one that has failed", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    await rig.run(shard.create("a", 0));
    const results = await rig.run(
      Promise.allSettled(
        shard.sendAll(
          "a",
          [1, -5, 9].map((n) => ({ event: add(n), key: `k${n}` })),
        ),
      ),
    );
    const failed = ["ACTOR_STEP_FAILED", "ACTOR_UNAVAILABLE"].map((code) => ({
      reason: { code, outcome: "notStarted" },
    }));
    expect(results).toMatchObject([{ status: "fulfilled" }, ...failed]);
    expect((await rig.run(shard.get("a")))?.context).toEqual({ total: 1 });
  });

  it("lets no event of a list pass a failed one behind a duplicate", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    await rig.run(shard.create("a", 0));
    const events = [1, -5, 1, 9].map((n) => ({ event: add(n), key: `k${n}` }));
    const results = await rig.run(Promise.allSettled(shard.sendAll("a", events)));
    expect(results.slice(2)).toMatchObject([
      { value: { isDuplicate: true } },
      { reason: { code: "ACTOR_UNAVAILABLE" } },
    ]);
    expect((await rig.run(shard.get("a")))?.context).toEqual({ total: 1 });
  });

  it("answers although its observer throws", async () => {
    const rig = new Rig();
    using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    Object.freeze(rig.steps);
    const shard = await rig.host(account().kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.send("a", add(1))]));
    expect(warn).toHaveBeenCalledOnce();
  });

  it("rejects calls beyond maxPending, and keeps room for other actors", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind, { maxPending: 4 });
    await rig.run(Promise.all([shard.create("a", 0), shard.create("b", 0)]));
    const results = await rig.run(Promise.allSettled(["a", "a", "a", "b"].map((id) => shard.send(id, add(1)))));
    expect(results).toMatchObject([{}, {}, { reason: { code: "ACTOR_OVERLOADED" } }, { status: "fulfilled" }]);
  });

  it("tells subscribers of each revision and of the deletion", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    const changes: (ActorChange | null)[] = [];
    const unsubscribe = shard.subscribe("a", (change) => changes.push(change));
    await rig.run(Promise.all([shard.create("a", 0), shard.send("a", add(1)), shard.delete("a")]));
    unsubscribe();
    await rig.run(shard.create("a", 0));
    expect(changes).toMatchObject([{ revision: 1 }, { revision: 2 }, null]);
  });

  it("stores the index, and lists recent events without their payloads", async () => {
    const rig = new Rig();
    const { kind } = account({ recentEvents: 2, index: ({ context }) => ({ isRich: context.total > 9 }) });
    const shard = await rig.host(kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.send("a", add(10)), shard.send("a", { type: "close" })]));
    expect(await (await rig.store(kind)).list({ index: { isRich: true }, states: ["closed"], limit: 9 })).toHaveLength(
      1,
    );
    expect((await rig.run(shard.explain("a"))).recentEvents).toEqual([
      { type: "add", source: "caller", atMs: rig.clock.wallNow(), value: "open", isHandled: true },
      { type: "close", source: "caller", atMs: rig.clock.wallNow(), value: "closed", isHandled: true },
    ]);
  });
});

describe("an idempotency key", () => {
  it("applies its event once: in one commit, in a later one, and at the next owner", async () => {
    const rig = new Rig();
    const { kind, effects } = account();
    const shard = await rig.host(kind);
    await rig.run(shard.create("a", 0));
    const answers = await rig.run(Promise.all([shard.send("a", add(1), "k"), shard.send("a", add(1), "k")]));
    answers.push(
      await rig.run(shard.send("a", add(1), "k")),
      await rig.run((await rig.host(kind)).send("a", add(1), "k")),
    );
    expect(answers.map(({ isDuplicate }) => isDuplicate)).toEqual([false, true, true, true]);
    expect(effects).toEqual(["total 1"]);
  });

  it("leaves the events around a duplicate in their order", async () => {
    const rig = new Rig();
    const { kind, effects } = account();
    const shard = await rig.host(kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.create("b", 100), shard.send("a", add(10), "old")]));
    const release = rig.hold();
    const first = [shard.send("a", add(1), "k1"), shard.send("a", add(10), "old"), shard.send("b", add(1), "k1")];
    await rig.clock.advance(1);
    // This one succeeds only on top of the duplicate.
    const overdrawn = shard.send("a", add(-20), "k2").catch((error: unknown) => error);
    const last = shard.send("a", add(2), "k3");
    release();
    await rig.run(Promise.all([...first, last]));
    expect(await rig.run(overdrawn)).toMatchObject({ code: "ACTOR_STEP_FAILED" });
    expect(effects).toEqual(["total 10", "total 11", "total 101", "total 13"]);
  });

  it("answers as a duplicate although the event would fail now", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    await rig.run(Promise.all([shard.create("a", 5), shard.send("a", add(-5), "k"), shard.create("b", 0)]));
    await rig.run(shard.send("b", { type: "close" }, "k"));
    expect(await rig.run(shard.send("a", add(-5), "k"))).toMatchObject({ isDuplicate: true, context: { total: 0 } });
    expect(await rig.run(shard.send("b", { type: "close" }, "k"))).toMatchObject({ isDuplicate: true, status: "done" });
  });

  it("is not used up by a failed event", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    await rig.run(shard.create("a", 0));
    await expect(rig.run(shard.send("a", add(-1), "k"))).rejects.toMatchObject({ failure: { name: "RangeError" } });
    expect(await rig.run(shard.send("a", add(1), "k"))).toMatchObject({ isDuplicate: false });
  });

  it("keeps a repeated delete from removing the actor's successor", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.delete("a", "k"), shard.create("a", 7)]));
    expect(await rig.run(shard.delete("a", "k"))).toBe(true);
    expect((await rig.run(shard.get("a")))?.context).toEqual({ total: 7 });
    expect(await rig.run(shard.delete("b", "k"))).toBe(false);
  });

  it("does not claim that an event never started if its actor was deleted afterwards", async () => {
    const rig = new Rig();
    const shard = await rig.host(account().kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.send("a", add(1), "k"), shard.delete("a")]));
    await expect(rig.run(shard.send("a", add(1), "k"))).rejects.toMatchObject({
      code: "ACTOR_NOT_FOUND",
      outcome: "unknown",
    });
  });

  it("is forgotten by an idle shard that another owner has written", async () => {
    const rig = new Rig();
    const { kind } = account({ retention: { keysMs: 600_000 } });
    const first = await rig.host(kind);
    await rig.run(Promise.all([first.create("a", 0), first.send("a", add(1), "k")]));
    const second = await rig.host(kind);
    await rig.clock.advance(2 * 3_600_000);
    expect((await rig.run(second.send("a", add(1), "k"))).isDuplicate).toBe(false);
  });

  it("is forgotten after retention.keysMs", async () => {
    const rig = new Rig();
    const shard = await rig.host(account({ retention: { keysMs: 600_000 } }).kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.send("a", add(1), "k")]));
    await rig.clock.advance(599_000);
    expect((await rig.run(shard.send("a", add(1), "k"))).isDuplicate).toBe(true);
    await rig.clock.advance(120_000);
    expect((await rig.run(shard.send("a", add(1), "k"))).isDuplicate).toBe(false);
  });
});

describe("timers and sleep", () => {
  it("wakes a sleeping actor at the next owner, and not early", async () => {
    const rig = new Rig();
    const kind = expiring(() => 30 * DAY_MS);
    const first = await rig.host(kind);
    const { createdAtMs } = await rig.run(first.create("o", undefined));
    await rig.clock.advance(40_000);
    expect(first.stats().awake).toBe(0);
    await rig.host(kind);
    rig.clock.skip(30 * DAY_MS - 45_000);
    await rig.clock.advance(10_000);
    expect(rig.steps.at(-1)).toMatchObject({ source: "timer", atMs: createdAtMs + 30 * DAY_MS, revision: 2 });
  });

  it("fires an overdue timer before the next event, and never a cancelled one", async () => {
    const rig = new Rig();
    const shard = await rig.host(expiring(() => 5_000));
    await rig.run(
      Promise.all([shard.create("late", 0), shard.create("early", 0), shard.send("early", { type: "pay" })]),
    );
    rig.clock.skip(6_000);
    expect((await rig.run(shard.send("late", { type: "pay" }))).value).toBe("expired");
    await rig.clock.advance(10_000);
    expect(rig.steps.filter(({ source }) => source === "timer").map(({ id }) => id)).toEqual(["late"]);
  });

  it.each([false, true])("fires each of many pages of timers once and on time (new owner: %s)", async (isMoved) => {
    const rig = new Rig();
    const kind = expiring((input) => 1_000 + (((input as number) * 7_919) % 300));
    let shard = await rig.host(kind, { maxAwake: 10 });
    await rig.run(Promise.all(Array.from({ length: 700 }, (_, at) => shard.create(`o${at}`, at))));
    if (isMoved) shard = await rig.host(kind, { maxAwake: 10 });
    await rig.clock.advance(2_000);
    const fired = rig.steps.filter(({ source }) => source === "timer");
    expect(new Set(fired.map(({ id }) => id)).size).toBe(700);
    expect(fired.filter(({ atMs, dueAtMs, revision }) => atMs !== dueAtMs || revision !== 2)).toEqual([]);
    expect(shard.stats().awake).toBe(10);
  });

  it("does not poll the storage", async () => {
    const rig = new Rig();
    const shard = await rig.host(expiring(() => DAY_MS));
    await rig.run(shard.create("o", 0));
    rig.commits.length = rig.reads = 0;
    await rig.clock.advance(600_000);
    expect([rig.reads, rig.commits]).toEqual([0, []]);
  });

  it("deletes a finished actor after retention.doneMs", async () => {
    const rig = new Rig();
    const { kind } = account({ retention: { doneMs: 100_000 } });
    const shard = await rig.host(kind);
    await rig.run(Promise.all([shard.create("a", 0), shard.create("b", 0), shard.send("a", { type: "close" })]));
    const stored = async (): Promise<number> => (await (await rig.store(kind)).count()).total;
    await rig.clock.advance(99_000);
    expect(await stored()).toBe(2);
    await rig.clock.advance(2_000);
    expect(await stored()).toBe(1);
  });
});
