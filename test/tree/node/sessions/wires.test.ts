/** A supervised child in its parent's thread: what it costs, and that nobody else loses by that. */
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import {
  type Clock,
  createNode,
  machineAt,
  memoryTransport,
  type Node,
  sendToNode,
  type StartContext,
  watchNode,
} from "../../../../src/index.js";
import { SimulatedWorld } from "../../../../src/testing/index.js";
import { SimulatedClock } from "../../../../src/testing/world/simulated-clock.js";
import { lendTransport, PortTransport } from "../../../../src/tree/transport/port-transport.js";

type Open = { context: { open: never[] } };

const idle = createMachine({});
const supervision = { template: { machine: idle } };
const door = createMachine({
  context: { open: [] },
  on: { set: { actions: assign({ open: ({ event }) => event.open }) } },
});

function ids(count: number) {
  return Array.from({ length: count }, (_, at) => `seat-${at}`);
}

function endsOf(watch: AsyncIterable<{ path: string; reason: string }>) {
  const ends: string[] = [];
  void (async () => {
    for await (const { path, reason } of watch) ends.push(`${path}: ${reason}`);
  })();
  return ends;
}

function nodeIn(world: SimulatedWorld, path: string, options = {}) {
  return world.process(path, (here) => createNode({ path, ...here, logger: "silent", ...options }));
}

async function hall(options = {}) {
  const simulated = new SimulatedClock();
  const counted = { timers: 0 };
  const clock: Clock = {
    now: () => simulated.now(),
    wallNow: () => simulated.wallNow(),
    setTimeout: (callback, delayMs) => {
      counted.timers++;
      return simulated.setTimeout(callback, delayMs);
    },
    clearTimeout: (timer) => simulated.clearTimeout(timer),
    defer: (callback) => simulated.defer(callback),
  };
  const transport = memoryTransport({ clock });
  const root = createNode({ path: "hall", transport, clock, logger: "silent", supervision, ...options });
  void root.start();
  await simulated.advance(1_000);
  return { root, transport, clock, counted, run: (ms: number) => simulated.advance(ms) };
}

describe("an idle machine child", () => {
  test("starts, idles and stops without a timer of its own", async () => {
    const { root, counted, run } = await hall();
    counted.timers = 0;
    for (const id of ids(200)) void root.startChild({ id });
    await run(600_000);
    expect(root.countChildren().active).toBe(200);
    for (const id of ids(200)) void root.terminateChild(id);
    await run(20_000);
    expect(root.countChildren().specs).toBe(0);
    expect(counted.timers).toBeLessThan(50);
  });

  test("still reports a new state", async () => {
    const machine = createMachine({ initial: "free", states: { free: { on: { sit: "taken" } }, taken: {} } });
    const { root, run } = await hall({ supervision: { template: { machine } } });
    void root.startChild({ id: "seat" });
    await run(600_000);
    void machineAt(root, "hall.seat").send({ type: "sit" });
    await run(1_000);
    const rows = root.tree("hall");
    await run(1_000);
    expect(JSON.stringify((await rows).at(-1))).toContain("taken");
  });

  test("sends heartbeats again once a process has joined below it", async () => {
    const world = new SimulatedWorld({ seed: 1 });
    nodeIn(world, "app", { children: [{ id: "line", machine: idle }] });
    await world.run(30_000);
    const device = nodeIn(world, "app.line.device");
    await world.run(2_000);
    const states: string[] = [];
    device.on("state.changed", ({ state }) => states.push(state));
    await world.run(300_000);
    expect([device.state, states]).toEqual(["SYNCHRONIZED", []]);
  });
});

test("a grandchild that starts before its supervisor has a session gets events during an outage", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const got: string[] = [];
  const seat = createMachine({ on: { sit: { actions: () => got.push("sit") } } });
  const usher = createMachine({ on: { show: { actions: sendToNode("app.hall.row.seat", { type: "sit" }) } } });
  const host = world.network.host("hall");
  const here = { transport: host.transport, clock: host.clock, random: host.random, logger: "silent" } as const;
  const start = ({ path }: StartContext) => createNode({ path, ...here, children: [{ id: "seat", machine: seat }] });
  const node = createNode({ path: "app.hall", ...here, machine: usher, children: [{ id: "row", start }] });
  void node.start();
  nodeIn(world, "app");
  await world.run(5_000);
  host.disconnect();
  void machineAt(node, "app.hall").send({ type: "show" });
  await world.run(1_000);
  expect(got).toEqual(["sit"]);
});

describe("a template", () => {
  test("is read once for all its children, which keep their own id and args", async () => {
    let reads = 0;
    const template = {
      start: ({ path, transport, clock }: StartContext) => createNode({ path, transport, clock }),
      get restart() {
        reads++;
        return "transient";
      },
    };
    const { root, run } = await hall({ supervision: { template } });
    reads = 0;
    for (const id of ids(3)) void root.startChild({ id, args: { id } });
    await run(1_000);
    expect(root.countChildren().active).toBe(3);
    expect(root.getChildSpec("seat-1")).toMatchObject({ id: "seat-1", args: { id: "seat-1" }, restart: "transient" });
    expect(reads).toBe(0);
  });

  test("gives each machine its own input", async () => {
    const machine = createMachine({ context: ({ input }) => ({ input }) });
    const { root, run } = await hall({ supervision: { template: { machine } } });
    for (const id of ids(2)) void root.startChild({ id, args: id });
    await run(1_000);
    const views = Promise.all(ids(2).map((id) => machineAt(root, `hall.${id}`).send({ type: "look" })));
    await run(1_000);
    expect((await views).map(({ context }) => context.input)).toEqual(ids(2));
  });

  test("lets a child be stopped whose start waits for a hook of its telemetry", async () => {
    const attach = (node: Node) => node.path !== "hall" && node.onStart("never", () => new Promise(() => {}));
    const { root, run } = await hall({ telemetry: { attach } });
    const started = root.startChild({ id: "seat" }).catch(() => "called off");
    await run(100);
    void root.terminateChild("seat");
    await run(2_000);
    expect([await started, root.countChildren().specs]).toEqual(["called off", 0]);
  });
});

describe("children that come and go", () => {
  async function gateway() {
    const world = new SimulatedWorld({ seed: 1 });
    const app = nodeIn(world, "app");
    const machineOptions = { children: ({ context }: Open) => context.open.map((id) => ({ id })) };
    const node = nodeIn(world, "app.gateway", { machine: door, machineOptions, supervision });
    await world.run(20_000);
    return {
      world,
      app,
      node,
      list: (open: string[]) => void machineAt(node, "app.gateway").send({ type: "set", open }),
    };
  }

  test("cause few reports, and the last one is right", async () => {
    const { world, app, list } = await gateway();
    const counts = new Set();
    let changes = 0;
    for (let at = 0; at < 300; at++) {
      list(ids(at + 1).slice(Math.floor(at / 2)));
      await world.run(200);
      changes += Number(!counts.has(app.status.nodes));
      counts.add(app.status.nodes);
    }
    await world.run(2_500);
    expect(changes).toBeLessThan(45);
    expect(app.status.nodes).toBe(2 + 151);
  });

  test("never let the parent take their supervisor for a leaf for long", async () => {
    const { world, app, list } = await gateway();
    for (let round = 0; round < 60; round++) {
      list([`line-${round}`]);
      await world.run(200);
      expect(app.status.nodes).toBe(3);
      list([]);
      await world.run(300);
    }
  });

  test("leave the other entries of a list unchecked", async () => {
    let checks = 0;
    const countKeys = { ownKeys: (entry: object) => (checks++, Reflect.ownKeys(entry)) };
    class Seat {
      args = {};
      id: string;
      constructor(id: string) {
        this.id = id;
      }
    }
    const seats = ids(101).map((id) => new Proxy(new Seat(id), countKeys));
    const machineOptions = { children: ({ context }: Open) => context.open.map((at) => seats[at]) };
    const { root, run } = await hall({ machine: door, machineOptions });
    const list = (from: number) =>
      machineAt(root, "hall").send({ type: "set", open: ids(100).map((_, at) => from + at) });
    void list(0);
    await run(1_000);
    checks = 0;
    void list(1);
    await run(1_000);
    expect(root.whichChildren().map(({ id }) => id)).toEqual(ids(101).slice(1));
    expect(checks).toBeLessThan(5);
  });

  test("do not give the asynchronous context of their stop to a sibling's handler", async () => {
    const storage = new AsyncLocalStorage();
    const nodes: Record<string, Node> = {};
    const commands = { look: () => storage.getStore() ?? "none" };
    const start = ({ id, path, transport }: StartContext) => (nodes[id] = createNode({ path, transport, commands }));
    const children = ["leaving", "staying"].map((id) => ({ id, start, restart: "transient" as const }));
    await using root = createNode({ path: "hall", transport: memoryTransport(), logger: "silent", children });
    await root.start();
    await root.until("SYNCHRONIZED");
    const seen = root.command("staying", "look");
    await storage.run("the stop's", () => nodes.leaving?.stop());
    expect(await seen).toBe("none");
  });
});

describe("who follows the machine of a child that is removed", () => {
  async function followed() {
    const world = new SimulatedWorld({ seed: 1 });
    const warnings: string[] = [];
    const logger = { debug() {}, info() {}, warn: (_: unknown, text: string) => warnings.push(text), error() {} };
    const app = nodeIn(world, "app", { logger });
    const machine = createMachine({ initial: "open", states: { open: {}, paid: {} } });
    const shop = nodeIn(world, "app.shop", { supervision: { template: { machine } } });
    await world.run(5_000);
    void shop.startChild({ id: "call" });
    await world.run(1_000);
    const seen = { statuses: [] as string[], until: "waits" };
    const handle = machineAt(app, "app.shop.call");
    void (async () => {
      for await (const { status } of handle.watch()) seen.statuses.push(status);
      seen.statuses.push("the loop has ended");
    })();
    handle.until("paid").catch((error) => (seen.until = error.code));
    await world.run(1_000);
    void shop.terminateChild("call");
    await world.run(50_000);
    return { world, shop, seen, warnings };
  }

  test("stops asking after a minute, and logs no warning", async () => {
    const { world, seen, warnings } = await followed();
    await world.run(15_000);
    expect(seen).toEqual({ statuses: ["active", "stopped", "the loop has ended"], until: "MACHINE_NOT_RUNNING" });
    expect(warnings).toEqual([]);
  });

  test("goes on if the child is back before that", async () => {
    const { world, shop, seen } = await followed();
    void shop.startChild({ id: "call" });
    await world.run(120_000);
    expect(seen).toEqual({ statuses: ["active", "stopped", "active"], until: "waits" });
  });
});

describe("a watcher elsewhere", () => {
  test("believes the end of a child that it has never heard", async () => {
    const world = new SimulatedWorld({ seed: 1 });
    const shop = nodeIn(world, "shop", { supervision });
    const monitor = nodeIn(world, "shop.monitor");
    await world.run(10_000);
    void shop.startChild({ id: "call" });
    await world.run(300);
    const ends = endsOf(monitor.watch("shop.call"));
    await world.run(300);
    void shop.terminateChild("call");
    await world.run(300);
    expect(ends).toEqual(["shop.call: supervisor"]);
  });

  test("reports a successor that is killed before its first sign of life", async () => {
    const world = new SimulatedWorld({ seed: 1 });
    const monitor = nodeIn(world, "app");
    const shop = nodeIn(world, "app.shop", { children: [{ id: "till", machine: idle }] });
    await world.run(10_000);
    const ends = endsOf(monitor.watch("app.shop.till", { subtree: true }));
    await world.run(10_000);
    void shop.terminateChild("till").then(() => shop.restartChild("till"));
    await world.run(100);
    world.kill("app.shop");
    await world.run(60_000);
    expect(ends).toEqual(["app.shop.till: supervisor", "app.shop.till: silent"]);
  });

  test("reports no child that had ended before the watch began", async () => {
    const world = new SimulatedWorld({ seed: 1 });
    const monitor = nodeIn(world, "app");
    const shop = nodeIn(world, "app.shop", { supervision });
    await world.run(10_000);
    void shop.startChild({ id: "call" }).then(() => shop.terminateChild("call"));
    await world.run(3_000);
    const ends = endsOf(monitor.watch("app.shop", { subtree: true }));
    await world.run(100_000);
    expect(ends).toEqual([]);
  });

  test("reports each end of an id that is started again every second", async () => {
    const world = new SimulatedWorld({ seed: 1 });
    const monitor = nodeIn(world, "app");
    const shop = nodeIn(world, "app.shop", { supervision });
    await world.run(10_000);
    const ends = endsOf(monitor.watch("app.shop", { subtree: true }));
    await world.run(10_000);
    for (let round = 0; round < 5; round++) {
      void shop.startChild({ id: "call" });
      await world.run(800);
      void shop.terminateChild("call");
      await world.run(200);
    }
    await world.run(20_000);
    expect(ends).toEqual(Array.from({ length: 5 }, () => "app.shop.call: supervisor"));
  });

  test.each([
    ["hall.seat-0", false, ["hall.seat-0: supervisor"]],
    ["hall", true, ["hall.seat-0: supervisor"]],
  ])("that has borrowed a transport in memory mourns no idle node: %s", async (path, subtree, expected) => {
    const { root, transport, clock, run } = await hall();
    for (const id of ids(600)) void root.startChild({ id });
    await run(1_000);
    type Port = Parameters<typeof lendTransport>[0];
    type Listeners = Set<Parameters<Port["listen"]>[0]>;
    const portOf = (own: Listeners, other: Listeners): Port => ({
      post: (message) => clock.defer(() => other.forEach((listener) => listener(message))),
      listen: (listener) => (own.add(listener), () => void own.delete(listener)),
    });
    const [lender, borrower]: [Listeners, Listeners] = [new Set(), new Set()];
    const endLoan = lendTransport(portOf(lender, borrower), transport, clock);
    const ends = endsOf(
      watchNode({ transport: new PortTransport(portOf(borrower, lender), transport), clock, path, subtree }),
    );
    await run(100_000);
    expect(ends).toEqual([]);
    void root.terminateChild("seat-0");
    await run(1_000);
    expect(ends).toEqual(expected);
    endLoan();
  });
});

test("of two roots whose children are all on wires, the older one ends once they can hear each other", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const options = { path: "shop", logger: "silent" as const, children: [{ id: "till", machine: idle }] };
  const older = world.process("older", (here) => createNode({ ...options, ...here }));
  older.on("node.fenced", () => {});
  await world.run(10_000);
  world.network.cut(["older"], ["newer"]);
  const newer = world.process("newer", (here) => createNode({ ...options, ...here }));
  await world.run(10_000);
  let ended = null;
  void older.ended.then((reason) => (ended = reason));
  world.network.heal();
  await world.run(6_000);
  expect([ended, newer.state]).toEqual(["fenced", "SYNCHRONIZED"]);
});

describe("a supervisor that was replaced, and whose parent is gone,", () => {
  const till = { children: [{ id: "till", machine: idle }] };

  async function endOfOlder(olderOptions: object, newerOptions: object) {
    const world = new SimulatedWorld({ seed: 1 });
    const shop = (name: string, options: object) =>
      world.process(name, (here) => createNode({ path: "app.shop", ...here, logger: "silent", ...options }));
    nodeIn(world, "app");
    const older = shop("older", olderOptions);
    older.on("node.fenced", () => {});
    let ended = "runs";
    void older.ended.then((reason) => (ended = reason));
    await world.run(5_000);
    world.host("older").disconnect();
    await world.run(20_000);
    const newer = shop("newer", newerOptions);
    await world.run(10_000);
    world.kill("app");
    world.host("older").reconnect();
    await world.run(10_000);
    return { ended, newer: newer.state };
  }

  test.each([
    ["both have", till, till],
    ["only it has", till, {}],
    ["only its successor has", {}, till],
  ])("ends if %s children on wires", async (_, older, newer) => {
    expect(await endOfOlder(older, newer)).toEqual({ ended: "fenced", newer: "DEGRADED" });
  });
});
