/** Live actors in one replica, under `testApp`. */
import { describe, expect, expectTypeOf, it, vi } from "vitest";
import { assign, createMachine, setup } from "xstate";
import { describeLive } from "../../../src/actors/live/queries.js";
import { actorKind, callLive, liveKind, sendToActor } from "../../../src/app.js";
import { machineAt } from "../../../src/index.js";
import { testApp } from "../../../src/testing/index.js";
import { eventually } from "../../support/eventually.js";
import { charger, machine, quiet, statesOf } from "./kit.js";

const OPTIONS = { name: "grid", logger: quiet };
const publicContext = ({ seen }: { readonly seen: readonly unknown[] }): readonly unknown[] => seen;

describe("a live actor", () => {
  it("is typed from its machine and its public context", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(charger);
    await chargers.start("a");
    const view = await chargers.send("a", { type: "start" });
    expectTypeOf(view.context).toEqualTypeOf<{ seen: readonly unknown[] }>();
    expectTypeOf(view.value).toEqualTypeOf<"idle" | "charging" | "unplugged">();
    // @ts-expect-error -- no such state
    await expect(chargers.until("a", "chraging")).rejects.toMatchObject({ code: "INVALID_OPTION" });
    // @ts-expect-error -- no such event
    await expect(chargers.send("a", { type: "xstate.stop" })).rejects.toMatchObject({ code: "ACTOR_INVALID_EVENT" });
  });

  it("is replaced by the next start of its id, which its late stop leaves alone", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(charger);
    const close = vi.fn();
    const first = await chargers.start("a", { socket: { close } });
    const answer = chargers.send("a", { type: "start" });
    await chargers.start("a");
    await first.stop();
    expect([(await answer).value, await first.ended, close.mock.calls.length]).toEqual(["charging", "replaced", 1]);
    expect((await chargers.get("a"))?.value).toBe("idle");
    await expect(first.send({ type: "start" })).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
  });

  it("gets events by id and by handle in the order of their calls", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(charger);
    const here = await chargers.start("a");
    const byId = [1, 2].map((item) => chargers.send("a", { type: "add", item }));
    const sent = Promise.all([
      ...byId,
      here.send({ type: "add", item: 3 }),
      chargers.send("a", { type: "add", item: 4 }),
    ]);
    await here.stop();
    expect((await sent).at(-1)?.context.seen).toEqual([1, 2, 3, 4]);
  });

  it("shows a watcher each change, its absence and its next start", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(charger);
    const states = statesOf(chargers.watch("a"));
    await eventually(() => expect(states).toEqual([null]));
    const here = await chargers.start("a");
    await here.send({ type: "start" });
    await app.pass(60_000);
    await here.send({ type: "unplug" });
    await eventually(() => expect(states).toEqual([null, "idle", "charging", "idle", "unplugged", null]));
    expect(await here.ended).toBe("done");
    await expect(chargers.until("a", "idle")).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
  });

  it("logs a crash with its stack, and stops its invocations", async () => {
    const error = vi.fn();
    await using app = await testApp({ ...OPTIONS, logger: { ...quiet, error } });
    const close = vi.fn();
    const here = await app.live.of(charger).start("a", { socket: { close } });
    await expect(here.send({ type: "garbage" })).rejects.toMatchObject({ code: "ACTOR_STEP_FAILED" });
    expect([await here.ended, close.mock.calls.length, app.health.ready]).toEqual(["failed", 1, true]);
    expect(error.mock.calls[0]?.[0]).toMatchObject({ event: "live.crashed", id: "a", err: expect.any(SyntaxError) });
  });

  it.each([
    ["its context throws", createMachine({ context: () => JSON.parse("{") as object })],
    ["an async action rejects", createMachine({ entry: () => Promise.reject(new Error("no")) })],
    ["it never settles", createMachine({ initial: "a", states: { a: { always: "b" }, b: { always: "a" } } })],
  ])("ends as failed if %s", async (_, broken) => {
    await using app = await testApp(OPTIONS);
    const actors = app.live.of(liveKind("broken", broken));
    expect(await (await actors.start("a")).ended).toBe("failed");
    expect(await actors.get("a")).toBeNull();
  });

  it("restarts from its input until the limit, and keeps a bounded number of events meanwhile", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(liveKind("charger", machine, { publicContext, restart: "transient", queueMax: 2 }));
    const here = await chargers.start("a");
    await here.send({ type: "add", item: 0 });
    for (let crashes = 0; crashes < 3; crashes++) {
      await here.send({ type: "garbage" }).catch(() => {});
      const waiting = [1, 2].map((item) => here.send({ type: "add", item }));
      await expect(here.send({ type: "start" })).rejects.toMatchObject({ code: "ACTOR_OVERLOADED" });
      await app.pass(9_000);
      expect((await waiting[1])?.context).toEqual([1, 2]);
    }
    await here.send({ type: "garbage" }).catch(() => {});
    expect(await here.ended).toBe("failed");
  });

  it("gets its events in order behind an asynchronous schema", async () => {
    await using app = await testApp(OPTIONS);
    const validate = async (value: unknown) => {
      const event = value as { type: "add"; item: number };
      for (let turns = 5 - event.item; turns > 0; turns--) await new Promise(setImmediate);
      return event.item === 2 ? { issues: [{ message: "no twos" }] } : { value: event };
    };
    const events = { "~standard": { version: 1, vendor: "test", validate } } as const;
    const chargers = app.live.of(liveKind("charger", machine, { publicContext, events }));
    const here = await chargers.start("a");
    const results = await Promise.allSettled([1, 2, 3].map((item) => here.send({ type: "add", item })));
    expect(results[1]).toMatchObject({ reason: { code: "ACTOR_INVALID_EVENT", outcome: "notStarted" } });
    expect((await chargers.get("a"))?.context).toEqual([1, 3]);
  });

  it("applies an event with a known idempotency key only once", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(charger);
    await chargers.start("a");
    for (const item of [1, 2]) await chargers.send("a", { type: "add", item }, { idempotencyKey: "k" });
    expect((await chargers.get("a"))?.context.seen).toEqual([1]);
  });

  it("rejects a key that another type of event has used", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(charger);
    await chargers.start("a");
    await chargers.send("a", { type: "add", item: 1 }, { idempotencyKey: "k" });
    const reused = { code: "ACTOR_KEY_REUSED", outcome: "notStarted" };
    await expect(chargers.send("a", { type: "start" }, { idempotencyKey: "k" })).rejects.toMatchObject(reused);
    expect((await chargers.get("a"))?.value).toBe("idle");
  });

  it("is refused beyond actorsMax, unless it replaces one", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(liveKind("charger", machine, { actorsMax: 1 }));
    await chargers.start("a");
    await chargers.start("a");
    await expect(chargers.start("b")).rejects.toMatchObject({ code: "ACTOR_OVERLOADED" });
  });

  it("names publicContext if its view cannot be sent", async () => {
    await using app = await testApp(OPTIONS);
    const chargers = app.live.of(liveKind("charger", machine));
    await chargers.start("a", { socket: { close: () => {} } });
    await expect(chargers.get("a")).rejects.toThrow(/publicContext/);
  });

  it("shows operators its chart, timers and recent events", async () => {
    await using app = await testApp(OPTIONS);
    const here = await app.live.of(charger).start("a");
    for (let item = 0; item < 9; item++) await here.send({ type: "add", item });
    await here.send({ type: "start" });
    const detail = await describeLive(app.node, { kind: "charger", id: "a" });
    expect(detail?.steps.map(({ type }) => type)).toEqual(["add", "add", "add", "add", "start"]);
    expect(detail).toMatchObject({ replica: app.node.path, timers: [{ dueAtMs: app.nowMs + 60_000 }] });
    expect(detail?.current?.context).toBeUndefined();
  });
});

describe("the application's other machines", () => {
  const applied: unknown[] = [];
  const log = actorKind(
    "log",
    createMachine({ on: { add: { actions: ({ event }) => void applied.push(event.item) } } }),
  );
  const reporter = createMachine({
    on: { add: { actions: sendToActor("log", "l", ({ event }) => ({ type: "add", item: event.item as unknown })) } },
  });

  it("get the last messages of a live actor before the replica stops", async () => {
    applied.length = 0;
    const app = await testApp({ ...OPTIONS, actors: [log] });
    await app.actors.of(log).create("l");
    const reporters = app.live.of(liveKind("reporter", reporter));
    const here = await reporters.start("a");
    const items = Array.from({ length: 300 }, (_, item) => item);
    for (const item of items) void here.send({ type: "add", item });
    await app.stop();
    expect([await here.ended, applied]).toEqual(["stopped", items]);
    await expect(reporters.start("b")).rejects.toMatchObject({ code: "NODE_ENDED" });
  });

  it("get messages from a supervised machine", async () => {
    applied.length = 0;
    await using app = await testApp({ ...OPTIONS, actors: [log] });
    await app.actors.of(log).create("l");
    const { path } = await app.node.startChild({ id: "child", machine: reporter });
    for (const item of [1, 2]) await machineAt(app.node, path).send({ type: "add", item });
    await app.pass(0);
    expect(applied).toEqual([1, 2]);
  });

  it("call a live actor from another one", async () => {
    await using app = await testApp(OPTIONS);
    const asking = setup({ actors: { call: callLive(charger) } }).createMachine({
      context: { value: "" },
      initial: "asking",
      states: {
        asking: {
          invoke: {
            src: "call",
            input: { id: "a", event: { type: "start" } },
            onDone: { target: "answered", actions: assign({ value: ({ event }) => event.output.value }) },
          },
        },
        answered: {},
      },
    });
    await app.live.of(charger).start("a");
    const askers = app.live.of(liveKind("asker", asking));
    await askers.start("b");
    expect((await askers.until("b", "answered")).context.value).toBe("charging");
  });
});
