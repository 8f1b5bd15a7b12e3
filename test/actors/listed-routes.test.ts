/** The option `routes` decides to which states callers may route, for all three kinds of machines. */
import { describe, expect, it, vi } from "vitest";
import { type AnyMachineSnapshot, type AnyStateMachine, createMachine, forwardTo, raise } from "xstate";
import { setup as setupIgnoringGuards } from "xstate-5.31.0";
import { z } from "zod";
import { actorKind, liveKind, sendToActor } from "../../src/app.js";
import { expose } from "../../src/gateway.js";
import { createNode, machineAt, memoryTransport } from "../../src/index.js";
import { testActor, testApp } from "../../src/testing/index.js";
import { describeMachine } from "../../src/statechart/describe.js";
import { XSTATE_HAS } from "../support/xstate-features.js";

const routeTo = (id: string) => ({ type: "xstate.route", to: `#${id}` });
const states = {
  home: { on: { touch: "touched" } },
  touched: {},
  help: { id: "help", route: {} },
  vault: { id: "vault", route: {} },
};

const kiosk: AnyStateMachine = createMachine({
  initial: "home",
  on: { pin: { actions: raise(() => routeTo("vault")) } },
  states,
});
const ONLY_HELP = `callers can route this machine to only "#help"; to open a state, list its id in the machine's option routes`;

interface Running {
  readonly send: (event: object) => Promise<{ readonly value: unknown }>;
}

type Run = (machine: AnyStateMachine, options: object, use: (running: Running) => Promise<void>) => Promise<void>;

const KINDS: Record<string, Run> = {
  async supervised(machine, machineOptions, use) {
    const children = [{ id: "a", machine, machineOptions }];
    await using root = createNode({ path: "mall", transport: memoryTransport(), logger: "silent", children });
    await root.start();
    await root.until("SYNCHRONIZED");
    await use({ send: (event) => machineAt(root, "mall.a").send(event) });
  },
  async live(machine, options, use) {
    await using app = await testApp({ name: "mall", logger: "silent" });
    const actors = app.live.of(liveKind("kiosk", machine, options));
    await actors.start("a", undefined);
    await use({ send: (event) => actors.send("a", event) });
  },
  async durable(machine, options, use) {
    const kind = actorKind("kiosk", machine, options);
    await using app = await testApp({ name: "mall", logger: "silent", actors: [kind] });
    await app.actors.of(kind).create("a", undefined);
    await use({ send: (event) => app.actors.of(kind).send("a", event) });
  },
};

describe.runIf(XSTATE_HAS.routes).each(Object.entries(KINDS))("a %s machine", (_, run) => {
  it("takes only listed routes from callers, and all of its own", () =>
    run(kiosk, { routes: ["help"] }, async ({ send }) => {
      await expect(send(routeTo("vault"))).rejects.toThrow(ONLY_HELP);
      await expect(send({ type: "xstate.route", to: ["#help"] })).rejects.toThrow(ONLY_HELP);
      expect(await send(routeTo("help"))).toMatchObject({ value: "help" });
      expect(await send({ type: "pin" })).toMatchObject({ value: "vault" });
    }));

  it.each([{}, { routes: [] }])("takes only its own routes with %j", (options) =>
    run(kiosk, options, async ({ send }) => {
      await expect(send(routeTo("help"))).rejects.toThrow("to no state; to open a state, list its id");
      expect(await send({ type: "pin" })).toMatchObject({ value: "vault" });
    }),
  );

  it("checks the output of its schema", () => {
    const swap = (to: string): string => (to === "#help" ? "#vault" : "#help");
    const events = z.object({ type: z.string(), to: z.string().transform(swap) });
    return run(kiosk, { routes: ["help"], events }, async ({ send }) => {
      await expect(send(routeTo("help"))).rejects.toThrow(ONLY_HELP);
      expect(await send(routeTo("vault"))).toMatchObject({ value: "help" });
    });
  });

  it.each([{ routes: ["#help"] }, { routes: ["touched"] }, { routes: "help" }, { routes: [7] }])(
    "rejects %j",
    async (options) => {
      const use = vi.fn<() => Promise<void>>();
      await expect(run(kiosk, options, use)).rejects.toMatchObject({ code: "INVALID_OPTION" });
    },
  );
});

it.runIf(XSTATE_HAS.routes)("limits the messages of other actors", async () => {
  const kiosks = actorKind("kiosk", kiosk, { routes: ["help"] });
  const entry = [sendToActor(kiosks, "a", routeTo("vault")), sendToActor(kiosks, "a", { type: "touch" })];
  const guides = actorKind("guide", createMachine({ entry }));
  await using app = await testApp({ name: "mall", logger: "silent", actors: [kiosks, guides] });
  await app.actors.of(kiosks).create("a", undefined);
  await app.actors.of(guides).create("g");
  expect(await app.actors.of(kiosks).until("a", "touched")).toMatchObject({ value: "touched" });
});

it.runIf(XSTATE_HAS.routes).each([{}, { events: z.looseObject({ type: z.string() }) }])(
  "limits broadcasts (%#)",
  async (options) => {
    await using app = await testApp({ name: "mall", logger: "silent" });
    const kiosks = app.live.of(liveKind("kiosk", kiosk, { ...options, routes: ["help"] }));
    await (await kiosks.start("a", undefined)).join("all");
    await expect(kiosks.room("all").broadcast(routeTo("vault"))).rejects.toThrow(ONLY_HELP);
    await kiosks.room("all").broadcast(routeTo("help"));
    await kiosks.until("a", "help");
  },
);

it.runIf(XSTATE_HAS.routes)("opens a state of a child machine that gets the event forwarded", () => {
  const machine = createMachine({
    invoke: {
      id: "pages",
      src: kiosk,
      onSnapshot: { guard: ({ event }) => (event.snapshot as AnyMachineSnapshot).matches("help"), target: ".helping" },
    },
    on: { "xstate.route": { actions: forwardTo("pages") } },
    initial: "idle",
    states: { idle: {}, helping: {} },
  });
  return KINDS["supervised"]?.(machine, { routes: ["help"] }, async ({ send }) => {
    await expect(send(routeTo("vault"))).rejects.toThrow(ONLY_HELP);
    await send(routeTo("help"));
    expect(await send({ type: "touch" })).toMatchObject({ value: "helping" });
  });
});

it.runIf(XSTATE_HAS.routes)("decides what the gateway, testActor and charts offer", async () => {
  const events = { "xstate.route": z.object({ to: z.enum(["#help"]) }) };
  const open = actorKind("kiosk", kiosk, { routes: ["help"] });
  const closed = actorKind("kiosk", kiosk, { routes: [] });
  expect(expose(open, { allow: () => true, events }).kind).toBe(open);
  expect(() => expose(closed, { allow: () => true, events })).toThrow("lists no state");
  await expect(testActor(open, { events: [routeTo("vault")] })).rejects.toThrow(ONLY_HELP);
  expect(describeMachine(kiosk, ["help"]).events).toEqual(["pin", "touch", "xstate.route"]);
  expect(describeMachine(kiosk, []).events).toEqual(["pin", "touch"]);
});

describe.runIf(XSTATE_HAS.routes)("with XState 5.31.0, which ignores the named guard of a route", () => {
  const withGuard = (guard: unknown) =>
    setupIgnoringGuards({ guards: { never: () => false } }).createMachine({
      initial: "home",
      states: { home: {}, vault: { id: "vault", route: { guard } as never } },
    }) as unknown as AnyStateMachine;

  it.each(["never", { type: "never" }])("the option rejects a state with the guard %j", (guard) => {
    expect(() => liveKind("kiosk", withGuard(guard), { routes: ["vault"] })).toThrow("install 5.31.1 or later");
  });

  it("the option accepts a function, and a name with a later XState", () => {
    const later = createMachine({ initial: "vault", states: { vault: { id: "vault", route: { guard: "never" } } } });
    for (const machine of [withGuard(() => false), later])
      expect(liveKind("kiosk", machine, { routes: ["vault"] }).settings.routes).toEqual(["vault"]);
  });
});
