/** What nodes record of their messages, and what Stately's inspector is told of it. */
import { describe, expect, test, vi } from "vitest";
import type { InspectionEvent } from "../../src/operations/dashboard/inspector/actors.js";
import { Inspection, type InspectionPlan } from "../../src/operations/dashboard/inspector/inspection.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { tasks } from "../../src/services.js";
import { hostedTree } from "../coordination/kit.js";
import { World, type WorldNodeOptions } from "../tree/node/kit.js";

const commands = {
  echo: (input: unknown) => input,
  fail: (input: string) => Promise.reject(new Error(input)),
};

async function stage(options: Partial<WorldNodeOptions> = {}, maxPayloadBytes = 1_048_576) {
  const world = new World();
  const node = (path: string) =>
    world.node({ path, commands, process: world.process({ maxPayloadBytes }), ...options });
  const [shop, a, x, b] = [node("shop"), node("shop.a"), node("shop.a.x"), node("shop.b")];
  await world.up(shop, a, x, b);
  await world.run(1_000);
  const web = world.client();
  const read = (path: string, heartbeats = false) =>
    world.settle(new Observer(web).read("sequence", { path, heartbeats }, { payloads: { hide: ["pin"] } }));
  const inspect = async (plan: Partial<InspectionPlan> = {}) => {
    const inspection = new Inspection(web, {
      path: "shop",
      actorsMax: 200,
      heartbeats: false,
      payloads: false,
      ...plan,
    });
    const round = () => world.run(1_500).then(() => world.settle(inspection.round()));
    return { inspection, round, first: await round() };
  };
  return { world, node, shop, a, x, b, web, read, inspect };
}

describe("a recording", () => {
  test("has nothing of looking, heartbeats on request, and ends when nobody asks", async () => {
    const { world, read } = await stage();
    const { recording } = await read("shop.a");
    await read("shop.a.x");
    await world.run(20_000);
    expect(await read("shop.a", true)).toMatchObject({ recording, events: [] });
    await world.run(20_000);
    expect((await read("shop.a", true)).events.map(({ kind }) => kind)).toContain("status.report");
    expect((await read("shop.a")).events).toEqual([]);
    await world.run(32_000);
    expect((await read("shop.a")).recording).not.toBe(recording);
  });

  test.for([false, true])("with revealPayloads: %s", async (revealPayloads) => {
    const { world, shop, read, inspect } = await stage({ revealPayloads });
    const { round } = await inspect();
    await world.settle(shop.command("a", "echo", { card: "visa", pin: 1 }));
    await world.failure(shop.command("a", "fail", "visa".repeat(1_000)));
    const { events } = await read("shop.a");
    const small = revealPayloads ? { kind: "shown", value: { card: "visa", pin: "[hidden]" } } : null;
    expect(events.map(({ payload }) => payload)).toEqual([small, small, null, null]);
    expect(events[3]).toMatchObject({ kind: "error.command", name: "fail", detail: "HANDLER_FAILED" });
    expect(JSON.stringify(await round())).not.toContain("visa");
  });

  test("under load keeps calls with their answers, and a child that comes", async () => {
    const { world, node, shop, read } = await stage();
    await read("shop");
    await world.settle(Promise.all(Array.from({ length: 100 }, () => shop.command("a", "echo"))));
    await world.up(node("shop.c"));
    const { events, skipped } = await read("shop");
    const idsOf = (kind: string) => events.filter((each) => each.kind === kind).map(({ callId }) => callId);
    expect([idsOf("command.run").length, skipped, idsOf("init.open").length]).toEqual([20, 80, 1]);
    expect(idsOf("complete.command")).toEqual(idsOf("command.run"));
  });

  test.for([
    [1_048_576, 200],
    [8_192, 50],
  ] as const)("keeps the latest, within messages of %i bytes", async ([bytes, most]) => {
    const { world, shop, read } = await stage({}, bytes);
    await read("shop.a");
    for (let calls = 0; calls < 110; calls++) await Promise.all([shop.command("a", "echo"), world.run(100)]);
    const { events } = await read("shop.a");
    expect(events.length).toBeLessThanOrEqual(most);
    expect(events.at(-1)?.number).toBe(220);
  });

  test.for([{}, { inspect: () => {} }])(
    "tells afterwards what the machine did without a session, %o",
    async (options) => {
      const { world, b, read } = await stage(options);
      await read("shop.b");
      b.fail("disk full");
      await world.run(5_000);
      expect((await read("shop.b")).events.filter(({ snapshot }) => snapshot)).toMatchObject([
        { kind: "fault.raised", detail: "SYNCHRONIZED → FAILED", snapshot: { context: { failure: "disk full" } } },
        { kind: "cleanup.done" },
        { kind: "retry.due" },
        { kind: "coordination.requested", snapshot: { value: "SYNCHRONIZED" } },
      ]);
    },
  );

  test("marks what the session repeats", async () => {
    const { world, shop, b, read } = await stage();
    await read("shop");
    world.kill(b);
    await world.failure(shop.command("b", "echo", 1, { timeoutMs: 2_000 }));
    expect((await read("shop")).events.slice(0, 2).map(({ detail }) => detail)).toEqual([undefined, "(again)"]);
  });

  test("leaves no timer behind its node", async () => {
    const { world, shop, a, x, b, web, read } = await stage();
    await read("shop.b");
    await world.end(web, x, a, b, shop);
    await world.run(5_000);
    expect(world.clock.pending).toBe(0);
  });
});

type News = { readonly events: readonly InspectionEvent[] };
const actors = ({ events }: News) =>
  events.filter(({ type }) => type === "@xstate.actor").map(({ sessionId }) => sessionId);
const arrows = ({ events }: News) =>
  events.flatMap(({ sourceId, sessionId, event }) =>
    typeof sourceId === "string" ? [`${sourceId} > ${sessionId}: ${(event as { type: string }).type}`] : [],
  );

/** The states that a path goes through, without repeats. */
function states(rounds: readonly News[], path: string): readonly string[] {
  const shown = rounds
    .flatMap(({ events }) => events)
    .filter(({ sessionId, snapshot }) => sessionId === path && snapshot !== undefined)
    .map(({ snapshot }) => snapshot as { status: string; value: string })
    .map(({ status, value }) => (status === "active" ? value : status));
  return shown.filter((state, place) => state !== shown[place - 1]);
}

describe("an inspection", () => {
  test("shows the start of a subtree, with its handshakes", async () => {
    const { world, node, inspect } = await stage();
    const { round } = await inspect();
    await world.up(world.node({ path: "shop.c", children: [{ id: "y" }] }), node("shop.c.y"));
    const rounds = [await round(), await round()];
    for (const path of ["shop.c", "shop.c.y"])
      expect(states(rounds, path)).toEqual(["DISCONNECTED", "CONNECTING", "SYNCHRONIZED"]);
    expect(rounds.flatMap(arrows)).toEqual(
      expect.arrayContaining([
        "shop > shop.c: COORD_INIT",
        "shop.c.y > shop.c: COORD_READY",
        "shop.c > shop.c.y: COORD_INIT",
      ]),
    );
  });

  test("shows the start of the next root", async () => {
    const { world, shop, inspect } = await stage();
    const { round } = await inspect();
    world.kill(shop);
    await world.up(world.node({ path: "shop", children: [{ id: "a" }] }));
    const rounds = [await round(), await round()];
    expect(states(rounds, "shop")).toEqual(["CONNECTING", "SYNCHRONIZED"]);
    expect(rounds.flatMap(arrows)).toContain("shop > shop.a: COORD_INIT");
  });

  test.for([
    ["kill", true],
    ["end", true],
    ["kill", false],
  ] as const)("after a parent's %s and restart, shows whether its child lives: %s", async ([how, lives]) => {
    const { world, node, a, x, inspect } = await stage();
    const { round } = await inspect();
    const rounds: News[] = [];
    if (!lives) world.kill(x);
    await world[how](a);
    while (rounds.length < 12) rounds.push(await round());
    await world.up(node("shop.a"));
    while (rounds.length < 24) rounds.push(await round());
    expect(states(rounds, "shop.a.x").slice(0, -1)).not.toContain("stopped");
    expect(states(rounds, "shop.a.x").at(-1)).toBe(lives ? "SYNCHRONIZED" : "stopped");
  });

  test("tells each message once, causes first, although all happen in one millisecond", async () => {
    const { world, web, inspect } = await stage();
    const { inspection, round } = await inspect();
    await world.settle(web.call("shop.a.x", "echo"));
    const news = await round();
    expect(arrows(news)).toEqual([
      "shop._clients.web > shop: COORD_STATUS echo",
      "shop > shop.a: COORD_COMMAND echo",
      "shop.a > shop.a.x: COORD_COMMAND echo",
      "shop.a.x > shop.a: COORD_COMPLETE echo",
      "shop.a > shop: COORD_COMPLETE echo",
      "shop > shop._clients.web: COORD_COMMAND echo",
    ]);
    expect((await round()).events).toEqual([]);
    expect(arrows(inspection.replay())).toEqual(arrows(news));
  });

  test("draws a broadcast to each child", async () => {
    const { world, shop, inspect } = await stage();
    const { round } = await inspect();
    await world.settle(shop.fanOut("*", "echo", 1).outcomes);
    expect(world.sent("command.run", { subject: "all.shop" })).toHaveLength(1);
    expect(arrows(await round()).slice(0, 2)).toEqual([
      "shop > shop.a: COORD_COMMAND echo",
      "shop > shop.b: COORD_COMMAND echo",
    ]);
  });

  test("is bounded by a number, or by a subtree", async () => {
    const { world, shop, inspect } = await stage();
    const [few, below] = [await inspect({ actorsMax: 3 }), await inspect({ path: "shop.a" })];
    await world.settle(shop.command("a.x", "echo"));
    expect(actors(few.first)).toEqual(["shop", "shop.a", "shop.b"]);
    expect(few.first.status).toContain("3 of 4");
    expect(arrows(await few.round())).toHaveLength(2);
    expect(arrows(await below.round())).toHaveLength(4);
    expect(actors(below.inspection.replay())).toEqual(["shop.a", "shop.a.x", "shop"]);
  });

  test("shows the first words of a child that the view of the tree does not have yet, and its end", async () => {
    const { world, node, inspect } = await stage();
    const { inspection, round } = await inspect();
    const c = node("shop.b.c");
    await world.up(c);
    await world.settle(inspection.round());
    await round();
    expect(arrows(inspection.replay())).toContain("shop.b.c > shop.b: COORD_READY");
    await world.end(c);
    const last = await round();
    expect(arrows(last)).toContain("shop.b.c > shop.b: COORD_STATUS");
    expect(last.events.at(-1)).toMatchObject({ sessionId: "shop.b.c", snapshot: { status: "stopped" } });
  });

  test("waits for a subtree that is not there, and goes on under the next root", async () => {
    const { world, node, shop, inspect } = await stage();
    const { first, round } = await inspect({ path: "shop.c" });
    expect(first.status).toContain("there is no child c");
    await world.up(node("shop.c"));
    expect(actors(await round())).toEqual(["shop.c"]);
    world.kill(shop);
    expect((await round()).status).toContain("shop.c does not answer");
    await world.up(node("shop"));
    await round();
    expect((await round()).status).toBe("Nodes: 1");
  });
});

test("calls of the services are shown without their payloads, in which no field could be hidden", async () => {
  const { world } = await hostedTree();
  const c = world.node({ path: "shop.c", revealPayloads: true });
  await world.up(c);
  const observer = new Observer(world.client());
  const read = () => world.settle(observer.read("sequence", { path: "shop.c" }, { payloads: { hide: ["pin"] } }));
  await read();
  await world.settle(tasks(c).create({ type: "pay", input: { pin: "hunter2" } }));
  const { events } = await read();
  expect(events).not.toEqual([]);
  expect(events.flatMap(({ payload }) => payload ?? [])).toEqual([]);
});

test("a node is believed only about itself, and no more than a recording holds", async () => {
  const { web, read } = await stage();
  const own = { number: 1, atMs: 1, from: "shop.a", to: "shop", kind: "status.data" };
  const lies = [
    { to: 7 },
    { atMs: {} },
    { from: "shop.b" },
    { snapshot: { value: "FAILED" } },
    { to: "shop.a", snapshot: null },
  ];
  const events = [...Array.from({ length: 300 }, () => own), ...lies.map((lie) => ({ ...own, ...lie }))];
  vi.spyOn(web, "call").mockResolvedValue({ events });
  expect((await read("shop.a")).events).toEqual(Array.from({ length: 200 }, () => ({ ...own, payload: null })));
});
