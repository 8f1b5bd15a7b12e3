/** Without the option `routes`, a machine that checks a PIN and then raises `xstate.route` needs no guard on the route. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, createMachine, raise } from "xstate";
import { z } from "zod";
import { actorKind, liveKind, sendToActor } from "../../src/app.js";
import { expose } from "../../src/gateway.js";
import { createNode, machineAt, memoryTransport, sendToNode } from "../../src/index.js";
import { waitsOf } from "../../src/operations/observe/words.js";
import { testActor, testApp } from "../../src/testing/index.js";
import { describeMachine, takesEvents } from "../../src/statechart/describe.js";
import { XSTATE_HAS } from "../support/xstate-features.js";

const OPTIONS = { name: "mall", logger: "silent" } as const;
const SERVICE = { type: "xstate.route", to: "#service" } as const;
const UNLOCK = { type: "pin", pin: "4711" } as const;
const CLOSED = /list .*option routes|option routes lists no state/;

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

describe.runIf(XSTATE_HAS.routes)("a machine without the option routes", () => {
  it("takes no route from a caller or from another node's machine", async () => {
    const actions = [sendToNode("kiosk", SERVICE), sendToNode("kiosk", { type: "touch" })];
    const machine = createMachine({ on: { go: { actions } } });
    const children = [{ id: "kiosk", machine: locked }];
    await using root = createNode({ path: "mall", transport: memoryTransport(), logger: "silent", machine, children });
    await root.start();
    await root.until("SYNCHRONIZED");
    const kiosk = machineAt(root, "mall.kiosk");

    await expect(kiosk.send(SERVICE)).rejects.toThrow(CLOSED);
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
    await expect(kiosks.room("all").broadcast(SERVICE)).rejects.toThrow(CLOSED);
    expect(await kiosks.send("a", { type: "touch" })).toMatchObject({ value: "touched" });
    expect(await kiosks.send("a", UNLOCK)).toMatchObject({ value: "service" });
  });

  it("takes no route from a broadcast that another declaration of its kind accepts", async () => {
    await using app = await testApp(OPTIONS);
    const unlocked = app.live.of(liveKind("kiosk", locked, { routes: ["service"] }));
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
    await expect(app.actors.of(kiosks).send("a", shouted)).rejects.toThrow(CLOSED);

    const screen = await app.live.of(liveKind("screen", locked, { events })).start("a", undefined);
    await expect(screen.send(shouted)).rejects.toThrow(CLOSED);

    const here = { transport: memoryTransport(), logger: "silent" } as const;
    await using root = createNode({ ...here, path: "mall", machine: locked, machineOptions: { events } });
    await root.start();
    await expect(machineAt(root, "mall").send(shouted)).rejects.toThrow(CLOSED);
  });

  it("cannot expose its routes to browsers", () => {
    const events = { "xstate.route": z.object({ to: z.enum(["#service"]) }) };
    expect(() => expose(actorKind("kiosk", locked), { allow: () => true, events })).toThrow(CLOSED);
  });

  it("has no route among its samples", async () => {
    await expect(testActor(actorKind("kiosk", locked), { events: [SERVICE] })).rejects.toThrow(CLOSED);
  });

  it("is not shown to wait for a route", () => {
    const chart = describeMachine(createMachine({ initial: "touched", entry: raise(SERVICE), states }));
    expect(chart.events).toEqual(["touch"]);
    expect(takesEvents(chart, ["touched"])).toBe(false);
    expect(waitsOf(chart, ["touched"])).toEqual([]);
    expect(waitsOf(describeMachine(locked, ["service"]), ["touched"])).toContain("event xstate.route");
  });
});
