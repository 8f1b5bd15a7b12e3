/** The ends of children as their parent tells them; hooks of those in its process: nobody else can close what they had open. */
import { expect, test } from "vitest";
import {
  createNode,
  DependencyDownError,
  type Node,
  type OwnedChildSpec,
  type StartContext,
  type Starter,
} from "../../../src/index.js";
import { forever, gate, logbook, record, World } from "../node/kit.js";
import { decisionsOf, only } from "./kit.js";

/** A supervisor of one child, to whose node `prepare` gives its hooks. */
function supervisor(world: World, prepare: (node: Node) => void, parts: Partial<OwnedChildSpec> = {}) {
  const children: Node[] = [];
  const start = ({ path, transport, clock, random }: StartContext): Node => {
    const node = createNode({ path, transport, clock, random, logger: logbook().logger });
    children.push(node);
    prepare(node);
    return node;
  };
  const shop = world.node({ path: "shop", children: [{ id: "a", start, ...parts }] });
  return { shop, children, decisions: decisionsOf(shop) };
}

test("a successor starts after the hooks of the one before", async () => {
  const world = new World();
  const isClosed = gate();
  const { shop, children } = supervisor(world, (node) => {
    node.onStop("port 80", () => isClosed.opened);
  });
  await world.up(shop);
  children[0]?.fail("it is broken");
  await world.run(3_000);
  expect(children).toHaveLength(1);
  isClosed.open();
  await world.until(() => children.length === 2 && shop.state === "SYNCHRONIZED");
  await world.end(shop);
  expect(world.clock.pending).toBe(0);
});

test("a successor does not wait for a hook that hangs longer than the child may take to end", async () => {
  const world = new World();
  const { shop, children } = supervisor(world, (node) => {
    if (children.length === 1) node.onStop("port 80", forever);
  });
  await world.up(shop);
  children[0]?.fail("it is broken");
  await world.until(() => children.length === 2, "the next start", 7_000);
  expect(await children[0]?.ended).toBe("failed");
  await world.end(shop);
});

test("one that is killed closes what it had open", async () => {
  const world = new World();
  const told: string[] = [];
  const { shop } = supervisor(world, (node) => node.onStop("port 80", () => told.push("closed")), {
    shutdown: "brutal_kill",
  });
  await world.up(shop);
  await world.settle(shop.terminateChild("a"));
  expect(told).toEqual(["closed"]);
  await world.end(shop);
});

test("the parent's hooks come after those of the child", async () => {
  const world = new World();
  const told: string[] = [];
  const { shop } = supervisor(world, (node) => node.onStop("child", () => told.push("child")));
  shop.onStop("parent", () => told.push("parent"));
  await world.up(shop);
  await world.settle(shop.stop());
  expect(told).toEqual(["child", "parent"]);
});

test("a hook that never opens is a start that takes too long: what was open is closed, and it is tried again", async () => {
  const world = new World();
  const told: string[] = [];
  const { shop, children, decisions } = supervisor(
    world,
    (node) => {
      node.onStart("cache", () => void node.onStop("cache", () => told.push(`close ${children.length}`)));
      if (children.length === 1) node.onStart("database", forever);
    },
    { startTimeoutMs: 1_000 },
  );
  await world.settle(shop.start());
  await world.until(() => shop.state === "SYNCHRONIZED");
  expect([children.length, told]).toEqual([2, ["close 1"]]);
  expect(only(decisions, "killed")).toHaveLength(1);
  await world.end(shop);
  expect(world.clock.pending).toBe(0);
});

test("a hook that lacks a dependency spends no restart", async () => {
  const world = new World();
  const { shop, children, decisions } = supervisor(world, (node) => {
    if (children.length < 3) node.onStart("database", () => Promise.reject(new DependencyDownError("it is away")));
  });
  await world.settle(shop.start());
  await world.until(() => shop.state === "SYNCHRONIZED");
  const exit = { exit: "dependencyDown", reason: "start failed: node shop.a did not start: database: it is away" };
  expect(only(decisions, "restarting")).toMatchObject([exit, exit]);
  expect(shop.whichChildren()).toMatchObject([{ restartsLeft: 3 }]);
  await world.end(shop);
});

test("the end of a node in this process is told with its boot id, before its successor starts", async () => {
  const world = new World();
  const { shop, children } = supervisor(world, () => {});
  const exits = record(shop, "child.exited");
  const seen: number[] = [];
  shop.on("child.exited", () => seen.push(children.length));
  await world.up(shop);
  children[0]?.fail("it is broken");
  await world.until(() => children.length === 2 && shop.state === "SYNCHRONIZED");
  await world.end(shop);
  const boots = children.map(({ boot }) => [boot]);
  expect(boots[0]).not.toEqual(boots[1]);
  expect(exits).toMatchObject([
    { id: "a", boots: boots[0], exit: { kind: "failed", reason: "it is broken" } },
    { id: "a", boots: boots[1], exit: { kind: "shutdown" } },
  ]);
  expect(seen).toEqual([1, 2]);
});

test("a starter of the user's own tells what it knows; of very many boot ids the latest are kept", async () => {
  const world = new World();
  const start: Starter = {
    start: async ({ booted }) => {
      booted(Array.from({ length: 100_001 }, (_, place) => `boot ${place}`));
      return {
        exited: Promise.resolve({ kind: "failed", reason: "OOM", code: "SIGKILL" }),
        stop,
        kill: stop,
      };
    },
  };
  const stop = (): void => {};
  const shop = world.node({ path: "shop", children: [{ id: "a", start, restart: "temporary" }] });
  const exits = record(shop, "child.exited");
  await shop.start();
  await world.until(() => exits.length > 0);
  expect(exits[0]?.exit).toMatchObject({ reason: "OOM", code: "SIGKILL" });
  expect([exits[0]?.boots.length, exits[0]?.boots[0]]).toEqual([100_000, "boot 1"]);
  await world.end(shop);
});
