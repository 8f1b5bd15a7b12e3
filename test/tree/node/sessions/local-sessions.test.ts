/** A supervisor and its children in one process, on a network. */
import { describe, expect, test, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { createNode, machineAt, type Node, type NodeEnd, type NodeOptions, watchNode } from "../../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../../src/testing/index.js";
import { decodeFrame } from "../../../../src/tree/protocol/codec.js";

const till = createMachine({
  context: { sales: 0 },
  on: { sell: { actions: assign({ sales: ({ context }) => context.sales + 1 }) } },
  initial: "closed",
  states: { closed: { on: { open: "open" } }, open: {} },
});

async function startShop({ seed = 1, adapt = (here: Here): Here => here, tills = 1 } = {}) {
  const world = new SimulatedWorld({ seed });
  const children = Array.from({ length: tills }, (_, index) => ({ id: `till${index}`, machine: till }));
  const build = (here: Here): Node => createNode({ path: "shop", ...adapt(here), logger: "silent", children });
  const shop = world.process("shop", build);
  await world.run(20_000 + seed * 500);
  return { world, shop, build };
}

/** The kinds of the messages that reach the server from now on. */
function overhear(world: SimulatedWorld): string[] {
  const { transport } = world.network.host("listener");
  const kinds: string[] = [];
  for (const way of ["up", "down", "all"]) {
    transport.subscribe(`ft.${transport.tree}.${way}.>`, (payload) => {
      const decoded = decodeFrame(payload, way === "up" ? "up" : "down");
      if (decoded.kind === "frame") kinds.push(...decoded.frame.messages.map(({ kind }) => kind));
    });
  }
  return kinds;
}

function watch(world: SimulatedWorld, path: string, silenceMs = 40_000): NodeEnd[] {
  const { transport, clock } = world.network.host(`watcher of ${path}`);
  const ends: NodeEnd[] = [];
  void watchNode({ transport, clock, path, silenceMs }).ended.then((end) => ends.push(end));
  return ends;
}

async function settle<Result>(world: SimulatedWorld, promise: Promise<Result>): Promise<Result> {
  const [result] = await Promise.all([promise, world.run(1_000)]);
  return result;
}

describe("the server", () => {
  test("gets only signs of life, whatever a supervisor and its children exchange", async () => {
    const { world, shop } = await startShop({ tills: 300 });
    const kinds = overhear(world);
    shop.synchronize({ price: 2 });
    const view = await settle(world, machineAt(shop, "shop.till0").send({ type: "open" }));
    await world.run(39_000);
    expect(view.value).toBe("open");
    expect(shop.child("till299")?.status?.syncVersion).toBe(1);
    expect(new Set(kinds)).toEqual(new Set(["ack.alive", "heartbeat.ack"]));
    expect(kinds.filter((kind) => kind === "ack.alive")).toHaveLength(3_000);
  });

  test.each<[string, (here: Here) => Here]>([
    ["wrapped", (here) => ({ ...here, transport: Object.create(here.transport) })],
    ["spied on", (here) => vi.spyOn(here.transport, "publish") && here],
  ])("gets every message of a transport that is %s", async (_, adapt) => {
    const { world, shop } = await startShop({ adapt });
    const kinds = overhear(world);
    await settle(world, machineAt(shop, "shop.till0").send({ type: "open" }));
    expect(kinds).toEqual(expect.arrayContaining(["command.run", "complete.command"]));
  });

  test("carries the broadcasts for a distant sibling, and each child takes them once", async () => {
    const { world, shop } = await startShop();
    world.process("kiosk", (here) => createNode({ path: "shop.kiosk", ...here, logger: "silent", machine: till }));
    await world.run(1_000);
    await settle(world, shop.fanOut("*", "ft-machine@1.send", { type: "sell" }).outcomes);
    await world.run(60_000);
    for (const id of ["till0", "kiosk"]) {
      expect((await settle(world, machineAt(shop, `shop.${id}`).get())).context).toEqual({ sales: 1 });
    }
  });
});

describe("the supervisor", () => {
  test("shows a quiet child's present progress", async () => {
    const { world, shop } = await startShop();
    const rowOf = async () => (await settle(world, shop.tree("shop"))).find(({ path }) => path === "shop.till0");
    const before = await rowOf();
    await settle(world, machineAt(shop, "shop.till0").send({ type: "sell" }));
    await world.run(30_000);
    expect(shop.child("till0")?.ageMs).toBe(0);
    expect((await rowOf())?.handled).toBeGreaterThan(before?.handled ?? Infinity);
  });

  test("serves through an outage, and restarts a child that needs the network only afterwards", async () => {
    const { world, shop } = await startShop();
    const host = world.host("shop");
    let starts = 0;
    const poll = (): void => {
      if (!host.transport.connected) throw new Error("no network");
    };
    const polling = { after: { 200: { target: "polling", reenter: true, actions: poll } } };
    const machine = createMachine({ entry: () => void starts++, initial: "polling", states: { polling } });
    await settle(world, shop.startChild({ id: "poller", machine }));
    host.disconnect();
    await settle(world, machineAt(shop, "shop.till0").send({ type: "sell" }));
    await world.run(20_000);
    expect(starts).toBe(1);
    host.reconnect();
    await world.run(5_000);
    expect([starts, shop.state]).toEqual([2, "SYNCHRONIZED"]);
    expect((await settle(world, machineAt(shop, "shop.till0").get())).context).toEqual({ sales: 1 });
  });

  test("ignores the last sign of a child that it has restarted", async () => {
    const { world, shop } = await startShop();
    await settle(
      world,
      shop.terminateChild("till0").then(() => shop.restartChild("till0")),
    );
    expect(shop.status.dropped).toEqual({});
  });

  test.each([1, 2, 3])("meets a competing root soon after a partition, and one stays (seed %i)", async (seed) => {
    const { world, shop, build } = await startShop({ seed });
    world.network.partition(["shop"], ["rival"]);
    const rival = world.process("rival", build);
    await world.run(10_000);
    world.network.heal();
    await world.run(10_000);
    expect([shop.state, rival.state].toSorted()).toEqual(["DISCONNECTED", "SYNCHRONIZED"]);
  });
});

describe.each([1, 2, 3, 4, 5, 6, 7, 8])("a watcher elsewhere (seed %i)", (seed) => {
  test("reports no end with a short silenceMs until the process is killed", async () => {
    const { world } = await startShop({ seed });
    const ends = [watch(world, "shop", 2_500), watch(world, "shop.till0", 2_500)];
    await world.run(60_000);
    expect(ends.flat()).toEqual([]);
    world.kill("shop");
    await world.run(5_600);
    expect(ends.flat()).toMatchObject([{ reason: "silent" }, { reason: "silent" }]);
  });

  test("tolerates a pause that it would tolerate between heartbeats", async () => {
    const { world } = await startShop({ seed });
    const ends = watch(world, "shop.till0", 11_000);
    await world.run(8_000);
    world.host("shop").pause(8_900);
    await world.run(30_000);
    expect(ends).toEqual([]);
  });

  test("learns at once of an end just after the watch has begun", async () => {
    const { world, shop } = await startShop({ seed });
    const ends = watch(world, "shop.till0");
    await settle(
      world,
      shop.terminateChild("till0").then(() => shop.restartChild("till0")),
    );
    expect(ends).toMatchObject([{ kind: "shutdown" }]);
  });
});

describe("a process that is cut off", () => {
  type Policy = NonNullable<NodeOptions["onOrphaned"]>;

  /** The gateway and its writer call each other during an outage. */
  async function cutOff(ofGateway: Policy, ofWriter: Policy) {
    const { world } = await startShop();
    const ran: string[] = [];
    const writers: Node[] = [];
    const build = (here: Here): Node => {
      const common = { ...here, logger: "silent" } as const;
      const commands = { write: () => void ran.push("writer") };
      const start = (): Node => {
        writers.push(createNode({ path: "shop.gateway.writer", ...common, onOrphaned: ofWriter, commands }));
        return writers.at(-1) as Node;
      };
      const requests = { write: () => void ran.push("gateway") };
      const children = [{ id: "writer", start }];
      return createNode({ path: "shop.gateway", ...common, onOrphaned: ofGateway, requests, children });
    };
    const gateway = world.process("old", build);
    await world.run(5_000);
    world.host("old").disconnect();
    const options = { timeoutMs: 60_000 };
    void Promise.allSettled([
      gateway.command("writer", "write", null, options),
      writers[0]?.request("write", null, options),
    ]);
    await world.run(2_000);
    return { world, ran, build };
  }

  test.each<[Policy, Policy, string[]]>([
    ["continue", "continue", ["gateway", "writer"]],
    ["continue", "pause", ["gateway"]],
    ["pause", "continue", []],
    ["stop", "continue", []],
  ])("with the policies %s and %s runs %j, and the rest once it is back", async (ofGateway, ofWriter, expected) => {
    const { world, ran } = await cutOff(ofGateway, ofWriter);
    expect(ran.toSorted()).toEqual(expected);
    world.host("old").reconnect();
    await world.run(1_000);
    expect(ran.toSorted()).toEqual(["gateway", "writer"]);
  });

  test("holds the calls of its root to a child that pauses", async () => {
    const { world, shop } = await startShop();
    const { transport, clock } = world.host("shop");
    const commands = { write: vi.fn<() => void>() };
    const start = (): Node => createNode({ path: "shop.writer", transport, clock, onOrphaned: "pause", commands });
    await settle(world, shop.startChild({ id: "writer", start }));
    world.host("shop").disconnect();
    const written = shop.command("writer", "write");
    await world.run(2_000);
    expect(commands.write).not.toHaveBeenCalled();
    world.host("shop").reconnect();
    await settle(world, written);
    expect(commands.write).toHaveBeenCalledOnce();
  });

  test("never runs the held calls if it was replaced meanwhile", async () => {
    const { world, ran, build } = await cutOff("pause", "pause");
    world.process("new", build);
    await world.run(20_000);
    world.host("old").reconnect();
    await world.run(20_000);
    expect(world.node("old").state).toBe("DISCONNECTED");
    expect(ran).toEqual([]);
  });
});

test("a command cannot take the name of the machine's own operation", () => {
  const { transport } = new SimulatedWorld({ seed: 1 }).network.host("shop");
  const commands = { "ft-machine@1.send": () => null };
  expect(() => createNode({ path: "shop", transport, machine: till, commands })).toThrow("not served yet");
});
