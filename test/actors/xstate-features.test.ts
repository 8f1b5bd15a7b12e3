/** What XState has added since 5.19, in supervised machines and in actors. */
import { describe, expect, it, onTestFinished } from "vitest";
import {
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  assertEvent,
  assign,
  createMachine,
  fromCallback,
  getInitialMicrosteps,
  getMicrosteps,
  getNextTransitions,
  mapState,
  setup,
} from "xstate";
import { z } from "zod";
import { actorKind, liveKind, sendToActor } from "../../src/app.js";
import { connectActors } from "../../src/browser.js";
import { actorGateway, expose } from "../../src/gateway.js";
import { createNode, machineAt, memoryTransport, sendToNode } from "../../src/index.js";
import { testActor, testApp, testNode } from "../../src/testing/index.js";
import { sentEventsOf } from "../../src/inspection/view/event-types.js";
import { MACHINE_SEND } from "../../src/tree/protocol/machine-events.js";
import { encodePayload } from "../../src/tree/protocol/payloads/payload.js";
import { describeMachine, takesEvents } from "../../src/statechart/describe.js";
import { eventually } from "../support/eventually.js";
import { XSTATE_HAS } from "../support/xstate-features.js";

const OPTIONS = { name: "mall", logger: "silent" } as const;
const MENU = { type: "xstate.route", to: "#menu" } as const;
const SERVICE = { type: "xstate.route", to: "#service" } as const;

const kiosk = setup({ types: { events: {} as { type: "touch" } }, guards: { hasKey: () => false } }).createMachine({
  initial: "home",
  states: {
    home: {},
    menu: { id: "menu", route: {} },
    service: { id: "service", route: { guard: "hasKey" } },
  },
});
const OPEN = { routes: ["menu", "service"] };
const kiosks = actorKind("kiosk", kiosk, XSTATE_HAS.routes ? OPEN : {});

/** Both return the machine's `send` and `get`. */
async function supervised(machine: AnyStateMachine, machineOptions = {}) {
  const children = [{ id: "m", machine, machineOptions }];
  const root = createNode({ path: "mall", transport: memoryTransport(), logger: "silent", children });
  onTestFinished(() => root.stop());
  await root.start();
  await root.until("SYNCHRONIZED");
  const handle = machineAt(root, "mall.m");
  return { send: (event: object) => handle.send(event), get: () => handle.get() };
}

async function durable(machine: AnyStateMachine, options = {}) {
  const kind = actorKind("m", machine, options);
  const app = await testApp({ ...OPTIONS, actors: [kind] });
  onTestFinished(async () => app[Symbol.asyncDispose]());
  const actors = app.actors.of(kind);
  await actors.create("a", undefined);
  return { send: (event: object) => actors.send("a", event), get: () => actors.get("a") };
}

describe.each([
  ["a supervised machine", supervised, "MACHINE_CRASHED|ACTOR_ENDLESS_LOOP"],
  ["a durable actor", durable, "ACTOR_STEP_FAILED"],
])("%s", (_, start, loopCode) => {
  it.runIf(XSTATE_HAS.routes)(
    "takes a route unless its guard forbids it, and rejects XState's other events",
    async () => {
      const { send } = await start(kiosk, OPEN);
      expect(await send(SERVICE)).toMatchObject({ value: "home" });
      await expect(send({ type: "xstate.route" })).rejects.toThrow("option routes");
      expect(await send(MENU)).toMatchObject({ value: "menu" });
      for (const type of ["xstate.stop", "xstate.route.menu", "xstate.done.actor.a"])
        await expect(send({ type })).rejects.toThrow("reserved for XState");
    },
  );

  it.runIf(XSTATE_HAS.routes)("takes a route that its own action sends", async () => {
    const on = { touch: { actions: ({ self }: { self: AnyActorRef }) => self.send(MENU) } };
    const { send, get } = await start(
      createMachine({ initial: "home", states: { home: { on }, menu: { id: "menu", route: {} } } }),
    );
    await send({ type: "touch" });
    await eventually(async () => expect(await get()).toMatchObject({ value: "menu" }));
  });

  it.runIf(XSTATE_HAS.setupHelpers)("runs the helpers of setup, and keeps history states", async () => {
    const base = setup({
      types: { context: {} as { count: number }, events: {} as { type: "door.open" | "out" | "back" } },
    });
    const extended = base.extend({ actions: { add: base.assign({ count: ({ context }) => context.count + 1 }) } });
    const check = extended.createAction(({ event }) => assertEvent(event, "door.*"));
    const shut = extended.createStateConfig({ on: { "door.open": { target: "open", actions: ["add", check] } } });
    const inside = {
      initial: "shut",
      states: { shut, open: {}, last: { type: "history" } },
      on: { out: "outside" },
    } as const;
    const states = { inside, outside: { on: { back: "inside.last" } } };
    const { send } = await start(extended.createMachine({ context: { count: 0 }, initial: "inside", states }));
    for (const type of ["door.open", "out"]) await send({ type });
    expect(await send({ type: "back" })).toMatchObject({ value: { inside: "open" }, context: { count: 1 } });
  });

  it.runIf(XSTATE_HAS.snapshotReaders)(
    "offers select, getAll, systemId and the functions that read a snapshot",
    async () => {
      const seen: Record<string, unknown> = {};
      const counter = createMachine({ context: { count: 7 } });
      const look = ({ self, system }: { self: AnyActorRef; system: AnyActorRef["system"] }): void => {
        const snapshot = self.getSnapshot() as AnyMachineSnapshot;
        const child = system.get("counter") as AnyActorRef & { systemId: string };
        self
          .select(({ context }: AnyMachineSnapshot) => context.count)
          .subscribe((count) => (seen["selected"] = count));
        Object.assign(seen, {
          all: Object.keys(system.getAll()),
          systemId: child.systemId,
          count: child.select(({ context }: AnyMachineSnapshot) => context.count).get(),
          next: getNextTransitions(snapshot).map(({ eventType, meta }) => [eventType, meta]),
          mapped: mapState(snapshot, { states: { idle: { map: () => "resting" } } }).map(({ result }) => result),
          microsteps: [
            getInitialMicrosteps(kiosk).length,
            getMicrosteps(snapshot.machine, snapshot, { type: "add" }).length,
          ],
        });
      };
      const add = { meta: { id: 1 }, actions: assign({ count: 1 }) };
      const invoke = [
        { src: counter, systemId: "counter" },
        { src: fromCallback(() => {}), systemId: "idler" },
      ];
      const states = { idle: { on: { look: { actions: look }, add } } };
      const { send } = await start(createMachine({ context: { count: 0 }, invoke, initial: "idle", states } as never));
      await send({ type: "look" });
      await eventually(() => expect(seen).toHaveProperty("all"));
      await send({ type: "add" });
      const next = [
        ["look", undefined],
        ["add", { id: 1 }],
      ];
      const read = {
        all: ["counter", "idler"],
        systemId: "counter",
        count: 7,
        next,
        mapped: ["resting"],
        microsteps: [1, 1],
      };
      await eventually(() => expect(seen).toEqual({ ...read, selected: 1 }));
    },
  );

  // A node enforces the option itself. A durable actor leaves it to XState, and has `maxMicrosteps`.
  it.runIf(XSTATE_HAS.maxIterations || start === supervised)("obeys options.maxIterations", async () => {
    const always = {
      guard: ({ context }: { context: { count: number } }) => context.count < 50,
      actions: assign(({ context }) => ({ count: context["count"] + 1 })),
    };
    const states = { idle: { on: { go: "busy" } }, busy: { always } };
    const { send } = await start(
      createMachine({ options: { maxIterations: 5 }, context: { count: 0 }, initial: "idle", states } as never),
    );
    await expect(send({ type: "go" })).rejects.toMatchObject({ code: expect.stringMatching(loopCode) });
  });
});

describe.runIf(XSTATE_HAS.routes)("xstate.route", () => {
  it("arrives from sendToNode", async () => {
    const machine = createMachine({ on: { touch: { actions: sendToNode("kiosk", MENU) } } });
    const children = [{ id: "kiosk", machine: kiosk, machineOptions: OPEN }];
    await using root = createNode({ path: "mall", transport: memoryTransport(), logger: "silent", machine, children });
    await root.start();
    await root.until("SYNCHRONIZED");
    await machineAt(root, "mall").send({ type: "touch" });
    expect(await machineAt<typeof kiosk>(root, "mall.kiosk").until("menu")).toMatchObject({ value: "menu" });
  });

  it("arrives from sendToActor, and at a live actor", async () => {
    const guide = actorKind("guide", createMachine({ entry: sendToActor(kiosks, "a", MENU) }));
    await using app = await testApp({ ...OPTIONS, actors: [kiosks, guide] });
    await app.actors.of(kiosks).create("a");
    await app.actors.of(guide).create("g");
    await app.actors.of(kiosks).until("a", "menu");

    const screens = app.live.of(liveKind("screen", kiosk, OPEN));
    await screens.start("a");
    expect(await screens.send("a", MENU)).toMatchObject({ value: "menu" });
  });

  it("passes the gateway only for the targets that a schema lists", async () => {
    await using app = await testApp({ ...OPTIONS, actors: [kiosks] });
    await app.actors.of(kiosks).create("a");
    const exposed = expose(kiosks, {
      allow: () => true,
      events: { "xstate.route": z.object({ to: z.enum(["#menu"]) }) },
    });
    const gateway = actorGateway(app, { authenticate: () => "ann", kinds: [exposed] });
    onTestFinished(gateway.close);
    const client = connectActors<typeof gateway>("http://localhost/actors", {
      fetch: (url, init) => gateway.fetch(new Request(url, init)),
    });
    onTestFinished(client.close);
    const remote = client.ref("kiosk", "a");
    await expect(remote.request(SERVICE as never)).rejects.toMatchObject({ code: "ACTOR_INVALID_EVENT" });
    await remote.request(MENU);
    expect(await app.actors.of(kiosks).get("a")).toMatchObject({ value: "menu" });
    // @ts-expect-error -- the event lacks its target
    expect(() => expose(kiosks, { allow: () => true, events: { "xstate.route": true } })).toThrow("values of `to`");
  });

  it("is a sample for testActor and testNode", async () => {
    expect(await testActor(kiosks, { events: [MENU] })).toMatchObject({ unreached: ["service"] });
    const report = await testNode<typeof kiosk>(
      (here) => createNode({ path: "mall", machine: kiosk, machineOptions: OPEN, ...here }),
      {
        events: [MENU],
      },
    );
    expect(report).toMatchObject({ unreached: ["service"] });
  });

  it("is shown to operators as an event of callers, with the guard that was written", () => {
    const chart = describeMachine(kiosk, OPEN.routes);
    expect(chart.events).toEqual(["xstate.route"]);
    expect(chart.transitions.map(({ guard }) => guard)).toEqual([null, "hasKey"]);
    expect(takesEvents(chart, ["home"])).toBe(true);
    const call = { name: MACHINE_SEND, meta: null, input: encodePayload(MENU, "input") };
    expect(sentEventsOf(call as never, 1)?.types).toEqual(["xstate.route"]);
  });
});
