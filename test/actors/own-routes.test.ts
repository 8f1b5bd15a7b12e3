/** A machine of 0.10.0 that checks a PIN and then raises `xstate.route` needs no guard on the route. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, createMachine, enqueueActions, fromCallback, raise, sendParent, setup } from "xstate";
import { z } from "zod";
import { actorKind, liveKind, sendToActor } from "../../src/app.js";
import { expose } from "../../src/gateway.js";
import { createNode, machineAt, memoryTransport, sendToNode } from "../../src/index.js";
import { waitsOf } from "../../src/operations/observe/words.js";
import { testActor, testApp } from "../../src/testing/index.js";
import { describeMachine, takesEvents } from "../../src/tree/statechart/describe.js";
import { routeProblem } from "../../src/tree/statechart/own-routes.js";
import { XSTATE_HAS } from "../support/xstate-features.js";

const OPTIONS = { name: "mall", logger: "silent" } as const;
const SERVICE = { type: "xstate.route", to: "#service" } as const;
const UNLOCK = { type: "pin", pin: "4711" } as const;
const RESERVED = "reserved for it";

const states = {
  home: { on: { touch: "touched" } },
  touched: {},
  service: { id: "service", route: {} },
};
const locked: AnyStateMachine = createMachine({
  initial: "home",
  on: { pin: { guard: ({ event }) => event["pin"] === "4711", actions: raise(SERVICE) } },
  states,
});
const open: AnyStateMachine = createMachine({ initial: "home", states });

describe.runIf(XSTATE_HAS.routes)("a machine that routes itself", () => {
  it("takes no route from a caller or from another node's machine", async () => {
    const actions = [sendToNode("kiosk", SERVICE), sendToNode("kiosk", { type: "touch" })];
    const machine = createMachine({ on: { go: { actions } } });
    const children = [{ id: "kiosk", machine: locked }];
    await using root = createNode({ path: "mall", transport: memoryTransport(), logger: "silent", machine, children });
    await root.start();
    await root.until("SYNCHRONIZED");
    const kiosk = machineAt(root, "mall.kiosk");

    await expect(kiosk.send(SERVICE)).rejects.toThrow(RESERVED);
    await machineAt(root, "mall").send({ type: "go" });
    await kiosk.until("touched");
    expect(await kiosk.send(UNLOCK)).toMatchObject({ value: "service" });
  });

  it("takes no route from a caller or a message, as a durable actor", async () => {
    const kiosks = actorKind("kiosk", locked);
    const entry = [sendToActor(kiosks, "a", SERVICE), sendToActor(kiosks, "a", { type: "touch" })];
    const guides = actorKind("guide", createMachine({ entry }));
    await using app = await testApp({ ...OPTIONS, actors: [kiosks, guides] });
    const actors = app.actors.of(kiosks);
    await actors.create("a", undefined);

    await expect(actors.send("a", SERVICE)).rejects.toMatchObject({ code: "ACTOR_INVALID_EVENT" });
    await app.actors.of(guides).create("g");
    await actors.until("a", "touched");
    expect(await actors.send("a", UNLOCK)).toMatchObject({ value: "service" });
  });

  it("takes no route from a caller or a room, as a live actor", async () => {
    await using app = await testApp(OPTIONS);
    const kiosks = app.live.of(liveKind("kiosk", locked));
    const kiosk = await kiosks.start("a", undefined);
    await kiosk.join("all");

    await expect(kiosks.send("a", SERVICE)).rejects.toMatchObject({ code: "ACTOR_INVALID_EVENT" });
    await expect(kiosks.room("all").broadcast(SERVICE)).rejects.toThrow(RESERVED);
    expect(await kiosks.send("a", { type: "touch" })).toMatchObject({ value: "touched" });
    expect(await kiosks.send("a", UNLOCK)).toMatchObject({ value: "service" });
  });

  it("takes no route from a broadcast that another declaration of its kind accepts", async () => {
    await using app = await testApp(OPTIONS);
    const unlocked = app.live.of(liveKind("kiosk", open));
    const members = [
      await unlocked.start("a", undefined),
      await app.live.of(liveKind("kiosk", locked)).start("b", undefined),
    ];
    for (const member of members) await member.join("all");

    await unlocked.room("all").broadcast(SERVICE);
    await unlocked.until("a", "service");
    expect(await unlocked.send("b", { type: "touch" })).toMatchObject({ value: "touched" });
  });

  it("takes no route that its schema makes of another type", async () => {
    const events = z.looseObject({ type: z.string().toLowerCase() });
    const shouted = { ...SERVICE, type: "XSTATE.ROUTE" };
    const kiosks = actorKind("kiosk", locked, { events });
    await using app = await testApp({ ...OPTIONS, actors: [kiosks] });
    await app.actors.of(kiosks).create("a", undefined);
    await expect(app.actors.of(kiosks).send("a", shouted)).rejects.toThrow(RESERVED);

    const screen = await app.live.of(liveKind("screen", locked, { events })).start("a", undefined);
    await expect(screen.send(shouted)).rejects.toThrow(RESERVED);

    const here = { transport: memoryTransport(), logger: "silent" } as const;
    await using root = createNode({ ...here, path: "mall", machine: locked, machineOptions: { events } });
    await root.start();
    await expect(machineAt(root, "mall").send(shouted)).rejects.toThrow(RESERVED);
  });

  it("cannot expose its routes to browsers", () => {
    const events = { "xstate.route": z.object({ to: z.enum(["#service"]) }) };
    expect(() => expose(actorKind("kiosk", locked), { allow: () => true, events })).toThrow(RESERVED);
  });

  it("has no route among its samples", async () => {
    await expect(testActor(actorKind("kiosk", locked), { events: [SERVICE] })).rejects.toThrow(RESERVED);
  });

  it("is not shown to wait for a route", () => {
    const chart = describeMachine(createMachine({ initial: "touched", entry: raise(SERVICE), states }));
    expect(chart.events).toEqual(["touch"]);
    expect(takesEvents(chart, ["touched"])).toBe(false);
    expect(waitsOf(chart, ["touched"])).toEqual([]);
    expect(waitsOf(describeMachine(open), ["touched"])).toEqual(["event xstate.route"]);
  });
});

describe("the search for the event", () => {
  const isReserved = (machine: AnyStateMachine): boolean => routeProblem(machine, SERVICE) !== null;
  const withConfig = (config: object): AnyStateMachine => createMachine({ initial: "home", states, ...config });

  it.each<[string, object]>([
    ["a computed event", { entry: raise(({ event }) => ({ type: "xstate.route", to: `#${event.type}` })) }],
    ["an enqueued event", { entry: enqueueActions(({ enqueue }) => enqueue.raise({ type: "xstate.route" })) }],
    ["a chosen type", { entry: raise(({ context }) => ({ type: context["isAllowed"] ? "xstate.route" : "denied" })) }],
    ["a callback", { invoke: { src: fromCallback(({ sendBack }) => sendBack({ type: "xstate.route", to: "#a" })) } }],
    ["a child machine", { invoke: { src: createMachine({ entry: sendParent(SERVICE) }) } }],
  ])("finds %s", (_, config) => {
    expect(isReserved(withConfig(config))).toBe(true);
  });

  it("finds a named action, also one that is provided later", () => {
    const machine = setup({ actions: { enter: () => {} } }).createMachine({ entry: "enter" });
    expect(isReserved(machine)).toBe(false);
    expect(isReserved(machine.provide({ actions: { enter: raise(SERVICE) } }))).toBe(true);
  });

  it("finds an action that a bundler exports through a getter", () => {
    const actions = Object.defineProperty({}, "enter", { enumerable: true, get: () => raise(SERVICE) });
    expect(isReserved(setup({ actions }).createMachine({}))).toBe(true);
  });

  it("leaves the routes open of a machine that only handles the event, or has it in a constant context", () => {
    expect(isReserved(withConfig({ on: { "xstate.route": { actions: () => {} } } }))).toBe(false);
    expect(isReserved(withConfig({ context: { menu: [SERVICE] } }))).toBe(false);
  });

  it("reads no getter or proxy in other data, and ends at a cycle", () => {
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const inner: Record<string, unknown> = {
      proxy,
      get secret(): never {
        throw new Error("read");
      },
    };
    inner["self"] = inner;
    expect(isReserved(withConfig({ meta: { inner } }))).toBe(false);
  });
});
