/** A crash in a real node is repeated from its report, and the same call passes after the fix. */
import { describe, expect, it, vi } from "vitest";
import {
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
  fromCallback,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from "xstate";
import { liveKind, sendToActor, sendToRoom } from "../../../src/app.js";
import { sendToNode } from "../../../src/index.js";
import { replayCrash } from "../../../src/testing/index.js";
import { crashLineOfChild, crashOfChild, crashOfLiveActor, crashOfRoot, type Fields } from "./crashed.js";

const GO = [{ type: "go" }];
const cannotTell = (why: string) => ({ code: "WRONG_STATE", message: expect.stringContaining(why) });
const machineOf = (config: object): AnyStateMachine => createMachine({ id: "till", ...config });

/** Throws unless the bug is fixed. */
function faultyPrice(isFixed: boolean): number {
  if (!isFixed) throw new RangeError("no price");
  return 1;
}

interface Bug {
  readonly config: (isFixed: boolean) => object;
  readonly events?: readonly { type: string }[];
  readonly message?: string;
  readonly runActions?: true;
}

const inState = (busy: object) => ({ initial: "idle", states: { idle: { on: { go: "busy" } }, busy, failed: {} } });
const rejecting = fromPromise(async () => faultyPrice(false));

const BUGS: Record<string, Bug> = {
  "an assign": { config: (ok) => ({ on: { go: { actions: assign({ price: () => faultyPrice(ok) }) } } }) },
  "a guard": { config: (ok) => ({ on: { go: { guard: () => faultyPrice(ok) > 0 } } }) },
  "a raised event": {
    config: (ok) => ({ on: { go: { actions: raise({ type: "add" }) }, add: { guard: () => faultyPrice(ok) > 0 } } }),
  },
  "an enqueueActions": { config: (ok) => ({ on: { go: { actions: enqueueActions(() => void faultyPrice(ok)) } } }) },
  "a timer": { config: (ok) => inState({ after: { 1: { guard: () => faultyPrice(ok) > 0 } } }) },
  "an invocation's input": {
    config: (ok) => inState({ invoke: { src: fromCallback(() => {}), input: () => faultyPrice(ok) } }),
  },
  "an invocation's result": {
    config: (ok) =>
      inState({ invoke: { src: fromPromise(async () => 7), onDone: { guard: () => faultyPrice(ok) > 0 } } }),
  },
  "an invocation without onError": {
    config: (ok) => inState({ invoke: { src: rejecting, ...(ok && { onError: "failed" }) } }),
  },
  "the output": { config: (ok) => ({ ...inState({ type: "final" }), output: () => faultyPrice(ok) }) },
  "the first context": { config: (ok) => ({ context: () => ({ price: faultyPrice(ok) }) }), events: [] },
  "an action": { config: (ok) => ({ on: { go: { actions: () => faultyPrice(ok) } } }), runActions: true },
  "an async action": { config: (ok) => ({ on: { go: { actions: async () => faultyPrice(ok) } } }), runActions: true },
  "the first action": { config: (ok) => ({ entry: () => faultyPrice(ok) }), events: [], runActions: true },
  "a target that is not there": {
    config: (ok) => ({
      invoke: { id: "printer", src: fromCallback(() => {}) },
      on: { go: { actions: sendTo(ok ? "printer" : "priner", { type: "print" }) } },
    }),
    message: "Unable to send event to actor 'priner'",
  },
  "the event of a sendToNode": {
    config: (ok) => ({
      on: { go: { actions: sendToNode("printer", () => ({ type: "print", price: faultyPrice(ok) })) } },
    }),
  },
  "a sendToNode without an event": {
    config: (ok) => ({
      on: { go: { actions: sendToNode("printer", () => (ok ? { type: "print" } : (undefined as never))) } },
    }),
    message: "reading 'type'",
  },
  "the id of a sendToActor": {
    config: (ok) => ({ on: { go: { actions: sendToActor("order", () => (ok ? "o1" : ""), { type: "pay" }) } } }),
    message: "id must be",
  },
  "an endless loop": {
    config: (ok) =>
      inState({
        entry: () => {},
        after: { 1: { target: "busy", actions: raise({ type: "spin" }) } },
        on: { spin: { actions: ok ? [] : raise({ type: "spin" }) } },
      }),
    message: "microsteps",
  },
};

describe.each([
  ["a supervised machine", crashOfChild],
  ["a root's machine", crashOfRoot],
  ["a live actor", crashOfLiveActor],
])("%s", (_, crashOf) => {
  it.each(Object.entries(BUGS))("repeats a crash in %s, and passes after the fix", async (__, bug) => {
    const { config, events = GO, message = "no price", runActions = false } = bug;
    const report = await crashOf(machineOf(config(false)), events);
    const error = await replayCrash(machineOf(config(false)), report, { runActions }).catch(
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ message: expect.stringContaining(message) });
    expect(error).not.toMatchObject({ code: "WRONG_STATE" });
    expect((await replayCrash(machineOf(config(true)), report, { runActions })).status).not.toBe("error");
  });
});

describe("a replay", () => {
  const crashing = { actions: assign({ price: () => faultyPrice(false) }) };

  it("rejects with the error of the throwing line", async () => {
    const machine = machineOf({ on: { go: crashing } });
    const error = await replayCrash(machine, await crashOfChild(machine, GO)).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(RangeError);
    expect((error as Error).stack?.split("\n")[1]).toContain("faultyPrice");
  });

  it("begins in the recorded states, with their history, context, actors and date", async () => {
    const till = (isFixed: boolean) =>
      machineOf({
        context: { sold: new Map(), atMs: 0 },
        invoke: { id: "printer", systemId: "paper", src: fromCallback(() => {}) },
        type: "parallel",
        states: {
          "door.front": { initial: "shut", states: { shut: {} } },
          sale: {
            initial: "open",
            states: {
              open: {
                initial: "scanning",
                states: { scanning: { on: { pay: "password" } }, password: {}, last: { type: "history" } },
                on: { pause: { target: "paused", actions: assign({ sold: new Map([["tea", 2]]) }) } },
              },
              paused: {
                on: {
                  go: {
                    target: "open.last",
                    actions: [
                      sendTo(({ system }) => system.get("paper"), { type: "feed" }),
                      sendParent({ type: "resumed" }),
                      assign({ atMs: () => faultyPrice(isFixed) * Date.now(), day: () => new Date() }),
                    ],
                  },
                },
              },
            },
          },
        },
      });
    const report = {
      ...(await crashOfChild(till(false), [{ type: "pay" }, { type: "pause" }, ...GO])),
      atMs: 86_400_000,
    };
    expect(await replayCrash(till(true), report)).toEqual({
      value: { "door.front": "shut", sale: { open: "password" } },
      context: { sold: new Map([["tea", 2]]), atMs: 86_400_000, day: new Date(86_400_000) },
      status: "active",
    });
    expect(Date.now()).toBeGreaterThan(86_400_000);
  });

  it("runs no action, timer or actor unasked, and with runActions only actions", async () => {
    const effect = vi.fn<(what: string) => void>();
    const actor = fromCallback(() => effect("actor"));
    const chat = liveKind("chat", machineOf({}));
    const sends = [
      sendToRoom(chat, "all", { type: "hi" }),
      sendToActor(chat, "a", { type: "hi" }),
      sendToNode("x", { type: "hi" }),
    ];
    const till = (isFixed: boolean) =>
      machineOf(
        inState({
          entry: [() => effect("action"), ...sends, spawnChild(actor), assign({ price: () => faultyPrice(isFixed) })],
          invoke: [{ src: actor }, { src: machineOf({ entry: () => effect("child") }) }],
          after: { 0: { actions: () => effect("timer") } },
        }),
      );
    const report = await crashOfChild(till(false), GO);
    effect.mockClear();
    const setTimer = vi.spyOn(globalThis, "setTimeout");
    await replayCrash(till(true), report);
    expect(effect).not.toHaveBeenCalled();
    await replayCrash(till(true), report, { runActions: true });
    expect(effect.mock.calls).toEqual([["action"]]);
    expect(setTimer).not.toHaveBeenCalled();
    setTimer.mockRestore();
  });

  it("takes the step of an async action that rejects many events later", async () => {
    let resolve = (): void => {};
    const promise = new Promise<void>((done) => (resolve = done));
    const till = machineOf({
      initial: "idle",
      states: {
        idle: { on: { go: { target: "busy", actions: () => promise.then(() => faultyPrice(false)) } } },
        busy: { on: { next: { target: "later", actions: () => resolve() } } },
        later: {},
      },
    });
    const report = await crashOfChild(till, [...GO, { type: "next" }]);
    expect(report).toMatchObject({ states: ["idle"], event: { type: "go" }, earlier: null });
    await expect(replayCrash(till, report, { runActions: true })).rejects.toThrow("no price");
  });

  it("with fromOldest tests a fix that keeps bad data out", async () => {
    const till = (accepts: (line: unknown) => boolean) =>
      machineOf({
        context: { lines: [] },
        on: {
          scan: {
            guard: ({ event }: Fields) => accepts(event.line),
            actions: assign({ lines: ({ context, event }) => [...context["lines"], event["line"]] }),
          },
          go: { actions: assign({ total: ({ context }) => context["lines"].map(({ cents }: Fields) => cents) }) },
        },
      });
    const scans = Array.from({ length: 30 }, (_, index) => ({
      type: "scan",
      line: index === 15 ? null : { cents: 1 },
    }));
    const report = await crashOfChild(
      till(() => true),
      [...scans, ...GO],
    );
    expect(report.earlier?.steps).toHaveLength(20);
    await expect(
      replayCrash(
        till(() => true),
        report,
        { fromOldest: true },
      ),
    ).rejects.toThrow(TypeError);
    await expect(replayCrash(till(Boolean), report)).rejects.toThrow(TypeError);
    expect((await replayCrash(till(Boolean), report, { fromOldest: true })).context.total).toHaveLength(29);
  });
});

describe("a replay cannot tell", () => {
  const withContext = (context: object, read: (context: Fields) => unknown) =>
    machineOf({ context, on: { go: { guard: ({ context: given }: Fields) => read(given) } } });

  it("while the throwing action is left out", async () => {
    const machine = machineOf({ on: { go: { actions: () => faultyPrice(false) } } });
    await expect(replayCrash(machine, await crashOfChild(machine, GO))).rejects.toMatchObject(cannotTell("runActions"));
  });

  it("after the use of a missing object, until it has a stand-in", async () => {
    class Socket {
      isOpen = true;
    }
    const context = { socket: new Socket(), unused: new Socket(), send: () => {} };
    const till = (isFixed: boolean) => withContext(context, ({ socket }) => socket.isOpen && faultyPrice(isFixed));
    const report = await crashOfChild(till(false), GO);
    await expect(replayCrash(till(false), report)).rejects.toMatchObject(cannotTell("lacks context.socket (Socket);"));
    report.context.socket = new Socket();
    await expect(replayCrash(till(false), report)).rejects.toThrow("no price");
    await replayCrash(till(true), report);
  });

  it("if the fix depends on the class of an actor's error, until the test gives an instance", async () => {
    class Declined extends Error {}
    const src = fromPromise(() => Promise.reject(new Declined("no funds")));
    const isDeclined = ({ event }: { event: Fields }): boolean => event["error"] instanceof Declined;
    const till = (onError: object[]) =>
      machineOf({ initial: "idle", states: { idle: { on: { go: "paying" } }, paying: { invoke: { src, onError } } } });
    const fixed = till([{ guard: isDeclined, target: "idle" }]);
    const report = await crashOfChild(till([]), GO);
    await expect(replayCrash(till([]), report)).rejects.toThrow("no onError takes this error");
    await expect(replayCrash(fixed, report)).rejects.toMatchObject(cannotTell("lacks event.error (error)"));
    report.event.error = new Declined("no funds");
    expect((await replayCrash(fixed, report)).value).toBe("idle");
  });

  it.each([
    [{ apiKey: "live_Zq81" }, "context.apiKey (hidden)"],
    [{ url: "postgres://shop:Zq81@db/shop" }, "context.url (hidden)"],
    [{ photo: "Zq81".repeat(20_000) }, "context.photo (too large)"],
  ])("if a value is not in the report (%#)", async (context, gap) => {
    const till = withContext(context, (given) => JSON.stringify(given).includes("Zq81") && faultyPrice(false));
    const report = await crashOfChild(till, GO);
    expect(JSON.stringify(report)).not.toContain("Zq81");
    await expect(replayCrash(till, report)).rejects.toMatchObject(cannotTell(gap));
  });

  it("if publicContext has left out a part, until the test gives the whole context", async () => {
    const till = (isFixed: boolean) =>
      withContext({ room: 12, code: "left-41" }, ({ code }) => code && faultyPrice(isFixed));
    const machineOptions = { publicContext: ({ room }: Fields) => ({ room }) };
    const report = await crashOfChild(till(false), [{ type: "knock" }, ...GO], { machineOptions, input: "left-41" });
    expect(JSON.stringify(report)).not.toContain("left-41");
    await expect(replayCrash(till(false), report)).rejects.toMatchObject(cannotTell("the whole of context"));
    report.context = { room: report.context.room, code: "any" };
    await expect(replayCrash(till(false), report)).rejects.toThrow("no price");
    await replayCrash(till(true), report);
  });

  it("if the step has read the state of an actor", async () => {
    const till = machineOf({
      invoke: { id: "scale", systemId: "scale", src: fromCallback(() => {}) },
      on: {
        go: { actions: assign(({ system }) => ({ kg: system.get("scale").getSnapshot?.() && faultyPrice(false) })) },
      },
    });
    await expect(replayCrash(till, await crashOfChild(till, GO))).rejects.toMatchObject(cannotTell("the actor scale"));
  });

  it("if the error came from outside one step", async () => {
    const actions = sendTo(({ self }) => self, { type: "go" });
    const till = machineOf({ on: { go: { actions } } });
    const report = await crashOfChild(till, GO, { machineOptions: { maxChainedEvents: 50 } });
    await expect(replayCrash(till, report)).rejects.toMatchObject(cannotTell("outside the machine's own step"));
  });

  it.each<[string, object]>([
    [
      "fails with another error",
      inState({
        on: {
          go: {
            guard: () => {
              throw new Error("other");
            },
          },
        },
      }),
    ],
    ["no longer has the state busy", { initial: "idle", states: { idle: {} } }],
    ["no longer has a transition for go", { initial: "busy", states: { busy: {} } }],
    ["of the machine till, not scale", { id: "scale" }],
  ])("if the machine has changed: %s", async (why, config) => {
    const report = await crashOfChild(machineOf(inState({ on: { go: { guard: () => faultyPrice(false) } } })), [
      ...GO,
      ...GO,
    ]);
    await expect(replayCrash(machineOf(config), report)).rejects.toMatchObject(cannotTell(why));
  });
});

it.each([{}, { revealPayloads: true }, { logCrashReports: true }])(
  "the log has no report with only %j",
  async (nodeOptions) => {
    const till = machineOf({ context: { guest: "g-7f3a" }, on: { go: { guard: () => faultyPrice(false) } } });
    expect(JSON.stringify(await crashLineOfChild(till, GO, { nodeOptions }))).not.toContain("g-7f3a");
  },
);
