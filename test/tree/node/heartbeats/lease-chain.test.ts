/** The descendants of a process that was frozen, cut off or replaced. */
import { describe, expect, test } from "vitest";
import { createMachine } from "xstate";
import { createNode, type Node, type NodeOptions, pool, sendToNode, type StartContext } from "../../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../../src/testing/index.js";
import { OF_REPLICA } from "../../../../src/tree/node/options/child-options.js";
import { subtreeTransport } from "../../../../src/tree/transport/subtree-transport.js";

type Options = Partial<Parameters<typeof createNode>[0]>;
type Write = (value: unknown) => void;
/** Makes the gateway's node, whose descendants report their effects to `write`. */
type Layout = (here: Here, write: Write, world: SimulatedWorld) => Node;

const GATEWAY = "shop.gateway";
const WRITER = `${GATEWAY}.writer`;

function node(path: string, here: Here, options: Options = {}): Node {
  return createNode({ path, ...here, logger: "silent", ...options });
}

function child(id: string, here: Here, options: Options) {
  return { id, start: ({ path, transport }: StartContext) => node(path, { ...here, transport }, options) };
}

function withWriter(options: Options = {}): Layout {
  return (here, set) => node(GATEWAY, here, { children: [child("writer", here, { commands: { set } })], ...options });
}

function whenReady(gateway: Node, act: () => Promise<unknown>): Node {
  void gateway.until("SYNCHRONIZED").then(act);
  return gateway;
}

const deep: Layout = (here, set) => {
  const children = [child("deep", here, { commands: { set } })];
  return node(GATEWAY, here, { children: [child("writer", here, { children })] });
};

const added: Layout = (here, set) => {
  const gateway = node(GATEWAY, here);
  return whenReady(gateway, () => gateway.startChild(child("writer", here, { commands: { set } })));
};

const pooled: Layout = (here, set) => {
  void node(`${WRITER}.one`, here, { commands: { set } }).start();
  return node(GATEWAY, here, { children: [pool("writer")] });
};

const withOwnTransport: Layout = (here, set) => {
  const start = ({ path }: StartContext): Node =>
    node(path, { ...here, transport: subtreeTransport(here.transport, path, here.clock) }, { commands: { set } });
  return node(GATEWAY, here, { children: [{ id: "writer", start }] });
};

function asReplica(layout: (options: Options) => Layout): Layout {
  const supervision = { [OF_REPLICA]: { startTimeoutMs: 10_000 } } as NonNullable<NodeOptions["supervision"]>;
  return (here, write, world) =>
    layout({ supervision })(
      { ...here, transport: subtreeTransport(here.transport, GATEWAY, here.clock) },
      write,
      world,
    );
}

const forked: Layout = (here, set, world) => {
  const start = world.starter((there, { path }) => node(path, there, { commands: { set } }));
  return node(GATEWAY, here, { children: [{ id: "writer", start }] });
};

function machineOf(write: Write) {
  return createMachine({ on: { set: { actions: ({ event }) => write(event["value"]) } } });
}

const declaredMachine: Layout = (here, write) =>
  node(GATEWAY, here, { children: [{ id: "writer", machine: machineOf(write) }] });

const listedMachine: Layout = (here, write) =>
  node(GATEWAY, here, {
    machine: createMachine({}),
    machineOptions: { children: () => [{ id: "writer" }] },
    supervision: { template: { machine: machineOf(write) } },
  });

async function shopWith(layout: Layout, shopOptions: Options = {}) {
  const world = new SimulatedWorld({ seed: 1 });
  const writes: string[] = [];
  const startGateway = (name: string): Node =>
    world.process(name, (here) => layout(here, (value) => void writes.push(`${name}:${String(value)}`), world));
  const shop = world.process("shop", (here) => node("shop", here, shopOptions));
  const old = startGateway("old");
  await world.run(20_000);
  const set = (value: number, path = WRITER, caller = shop): void =>
    void caller.call(path, "set", value, { timeoutMs: 60_000 }).catch(() => {});
  /** Freezes the gateway, sends it something, and wakes it when it has or has not been replaced. */
  const freeze = async (send: () => void, { isReplaced }: { readonly isReplaced: boolean }): Promise<void> => {
    const hosts = (layout === forked ? ["old", WRITER] : ["old"]).map((name) => world.host(name).name);
    world.host("old").pause();
    send();
    await world.run(1_000);
    // It reads the parent's answer only after it has had time to pass on what was sent.
    if (isReplaced) startGateway("new");
    const others = (isReplaced ? ["shop", "new"] : ["shop"]).map((name) => world.host(name).name);
    world.network.partition(hosts, others);
    await world.run(5_000);
    world.host("old").resume();
    await world.run(500);
    world.network.heal();
    await world.run(10_000);
  };
  return { world, shop, old, writes, set, freeze };
}

describe.each([
  ["a declared child", withWriter(), WRITER],
  ["a grandchild", deep, `${WRITER}.deep`],
  ["an added child", added, WRITER],
  ["a pool's member", pooled, WRITER],
  ["a child with its own transport", withOwnTransport, WRITER],
  ["a replica's child", asReplica(withWriter), WRITER],
  ["a child in another process", forked, WRITER],
])("%s of a frozen process", (_, layout, path) => {
  test("starts no old call if the process was replaced", async () => {
    const { old, writes, set, freeze } = await shopWith(layout);
    await freeze(() => set(1, path), { isReplaced: true });
    expect(await old.ended).toBe("fenced");
    expect(writes.filter((write) => write.startsWith("old"))).toEqual([]);
  });

  test("starts its calls in order once the process is confirmed", async () => {
    const { writes, set, freeze } = await shopWith(layout);
    await freeze(() => [1, 2, 3].forEach((value) => set(value, path)), { isReplaced: false });
    expect(writes).toEqual(["old:1", "old:2", "old:3"]);
  });
});

describe.each([
  ["declared", declaredMachine],
  ["listed", listedMachine],
])("a %s machine of a frozen process", (_, layout) => {
  test.each([
    ["takes no old event if the process was replaced", true, []],
    ["takes its event once the process is confirmed", false, ["old:1"]],
  ])("%s", async (_name, isReplaced, expected) => {
    const machine = createMachine({ after: { 20_500: { actions: sendToNode(WRITER, { type: "set", value: 1 }) } } });
    const { writes, freeze } = await shopWith(layout, { machine });
    await freeze(() => {}, { isReplaced });
    expect(writes.filter((write) => write.startsWith("old"))).toEqual(expected);
  });
});

test.each([
  ["pause", []],
  ["continue", ["old:1"]],
] as const)("a child with onOrphaned: %s follows it while its process pauses", async (onOrphaned, early) => {
  const layout: Layout = (here, set) => {
    const children = [child("writer", here, { commands: { set }, onOrphaned })];
    return node(GATEWAY, here, { children, onOrphaned: "pause" });
  };
  const { world, old, writes, set } = await shopWith(layout);
  world.kill("shop");
  await world.run(15_000);
  set(1, WRITER, old);
  await world.run(5_000);
  expect(writes).toEqual(early);
  world.restart("shop");
  await world.run(10_000);
  expect(writes).toEqual(["old:1"]);
});

test.each([1_000, 15_000])("calls within a process go on after a stall %i ms into an outage", async (afterMs) => {
  const { world, old, writes, set } = await shopWith(withWriter());
  world.kill("shop");
  await world.run(afterMs);
  world.host("old").pause();
  await world.run(5_000);
  world.host("old").resume();
  set(1, WRITER, old);
  await world.run(15_000);
  expect(writes).toEqual(["old:1"]);
});

test("an old call from outside still waits once the parent has fallen silent", async () => {
  const { world, old, writes, set } = await shopWith(withWriter());
  world.host("old").pause();
  set(1);
  await world.run(5_000);
  world.kill("shop");
  world.host("old").resume();
  await world.run(15_000);
  set(2, WRITER, old);
  await world.run(1_000);
  expect(writes).toEqual(["old:2"]);
});

test.each([
  ["an autonomous node", withWriter({ autonomous: true })],
  ["a replica", asReplica(withWriter)],
])("%s that has stalled without its parent still calls its child", async (_, layout) => {
  const { world, old, writes, set, freeze } = await shopWith(layout);
  world.kill("shop");
  await freeze(() => {}, { isReplaced: false });
  set(1, WRITER, old);
  await world.run(100);
  expect(writes).toEqual(["old:1"]);
});

test("a replica's own call overtakes one from outside that waits for the lease", async () => {
  const { world, old, writes, set } = await shopWith(asReplica(withWriter));
  world.host("old").pause();
  set(1);
  await world.run(5_000);
  world.kill("shop");
  world.host("old").resume();
  await world.run(100);
  set(2, WRITER, old);
  await world.run(100);
  expect(writes).toEqual(["old:2"]);
});
