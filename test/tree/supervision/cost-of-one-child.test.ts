/** A change of one child does not scan its siblings, and the sums that replace the scans stay right. */
import { beforeAll, describe, expect, test } from "vitest";
import { createNode, type Node, type StartContext } from "../../../src/index.js";
import { runtimeOf } from "../../../src/node-api/runtime-of.js";
import { sample } from "../../support/sample.js";
import { World } from "../node/kit.js";
import { decisionsOf, declared, hosted, only } from "./kit.js";

const FEW = 150;
const MANY = 1_500;
const ROUNDS = 10;

/** Counts the steps that all iterators over maps and sets take during `work`. Every table of children is one of these. */
async function stepsOf(work: () => Promise<unknown>): Promise<number> {
  let steps = 0;
  const undos = [new Map().values(), new Set().values()].map((iterator) => {
    const prototype = Object.getPrototypeOf(iterator) as { next: (this: unknown) => unknown };
    const { next } = prototype;
    prototype.next = function (this: unknown): unknown {
      steps++;
      return next.call(this);
    };
    return (): void => {
      prototype.next = next;
    };
  });
  try {
    await work();
  } finally {
    for (const undo of undos) undo();
  }
  return steps;
}

/** A supervisor below a root, so that it also reports its subtree. */
async function supervisorOf(size: number) {
  const world = new World();
  const nodes = new Map<string, Node>();
  const start = ({ id, path, transport, clock, random }: StartContext): Node => {
    const node = createNode({ path, transport, clock, random });
    nodes.set(id, node);
    return node;
  };
  const children = Array.from({ length: size }, (_, index) => ({ id: `c${index}`, start }));
  const { broker: transport, clock, random } = world;
  const root = createNode({ path: "top", transport, clock, random });
  const shop = createNode({ path: "top.shop", transport, clock, random, children });
  await world.up(root, shop);
  await world.run(1_000);
  return { world, shop, nodes, start, decisions: decisionsOf(shop) };
}

type Stage = Awaited<ReturnType<typeof supervisorOf>>;

const OPERATIONS: Readonly<Record<string, (stage: Stage, id: string) => Promise<unknown>>> = {
  "a restart after a failure": async ({ world, nodes, decisions }, id) => {
    nodes.get(id)?.fail("it broke");
    await world.until(() => only(decisions, "ready").some((decision) => decision.id === id));
  },
  "terminateChild, deleteChild and startChild": async ({ world, shop, start }, id) => {
    await world.settle(shop.terminateChild(id));
    shop.deleteChild(id);
    await world.settle(shop.startChild({ id, start }));
  },
  "terminateChild and restartChild": async ({ world, shop }, id) => {
    await world.settle(shop.terminateChild(id));
    await world.settle(shop.restartChild(id));
  },
  countChildren: async ({ shop }) => shop.countChildren(),
};

describe("among ten times as many siblings", () => {
  let many: Stage;
  let few: Stage;

  beforeAll(async () => {
    many = await supervisorOf(MANY);
    few = await supervisorOf(FEW);
  });

  test.each(Object.entries(OPERATIONS))("%s looks at no more of them", async (name, operation) => {
    // The tests share the supervisors, so each has children of its own.
    const first = Object.keys(OPERATIONS).indexOf(name) * ROUNDS;
    const stepsIn = (stage: Stage): Promise<number> =>
      stepsOf(async () => {
        for (let round = 0; round < ROUNDS; round++) await operation(stage, `c${first + round}`);
      });
    const more = (await stepsIn(many)) - (await stepsIn(few));
    // A single scan in all rounds together would reach this.
    expect(more).toBeLessThan(MANY - FEW);
  });
});

test("changes do not bring forward the heartbeat to many children in the supervisor's thread", async () => {
  const { world, shop, start } = await supervisorOf(FEW);
  const { broadcaster } = runtimeOf(shop).children;
  const beatsAtMs = new Set<number>();
  for (let second = 0; second < 100; second++) {
    await world.settle(shop.startChild({ id: "extra", start, restart: "temporary" }));
    await world.settle(shop.terminateChild("extra"));
    await world.run(1_000);
    if (broadcaster.lastSentMs > 0) beatsAtMs.add(broadcaster.lastSentMs);
  }
  expect(beatsAtMs.size).toBeLessThanOrEqual(2);
});

test("many children in other processes get their heartbeats while a sibling keeps changing", async () => {
  const world = new World();
  const shop = world.node({ path: "shop" });
  const others = Array.from({ length: 110 }, (_, index) => world.node({ path: `shop.c${index}` }));
  await world.up(shop, ...others);
  const changes: unknown[] = [];
  for (const other of others) other.on("state.changed", (change) => changes.push(change));
  for (let round = 0; round < 40; round++) {
    await world.settle(shop.startChild(declared("extra", { restart: "temporary" }).spec));
    await world.settle(shop.terminateChild("extra"));
    await world.run(500);
  }
  expect(changes).toEqual([]);
});

/** What the running sums stand for. */
function scan(shop: Node) {
  const links = [...runtimeOf(shop).children.all()];
  const infos = shop.whichChildren();
  const supervisors = links.filter(({ listed, report }) => listed && (report?.nodes ?? 1) > 1).length;
  const active = infos.filter(({ state }) => ["starting", "running", "stopping"].includes(state)).length;
  const counted = links.filter(({ state, isAutonomous }) => state !== "left" || isAutonomous);
  return {
    count: { specs: infos.length, active, supervisors, workers: infos.length - supervisors },
    sums: {
      open: links.filter(({ isOpen }) => isOpen).length,
      distant: links.filter(({ isOpen, isLocal }) => isOpen && !isLocal).length,
      nodes: counted.reduce((sum, { report }) => sum + (report?.nodes ?? 0), 0),
      available: counted.reduce((sum, { report, isAttached }) => sum + (isAttached ? (report?.available ?? 0) : 0), 0),
    },
  };
}

test.each(sample([1, 2, 3, 4, 5], 2))(
  "the sums equal a full scan while children come and go, seed %i",
  async (seed) => {
    const world = new World({ seed });
    const local = declared("local");
    const nested = declared("nested", { node: { children: [declared("leaf").spec] } });
    const apart = hosted(world, "apart");
    const shop = world.node({
      path: "shop",
      children: [local.spec, nested.spec, apart.spec, { id: "remote", remote: true }],
      supervision: { intensity: 1_000, childIntensity: 1_000 },
    });
    const visitors = [world.node({ path: "shop.remote" })];
    await world.up(shop, ...visitors);
    const pick = <T>(choices: readonly T[]): T => choices[Math.floor(world.random() * choices.length)] as T;
    const anyId = (): string => pick(["local", "nested", "apart", "remote", "joined", "added"]);
    const visit = (): Promise<unknown> => {
      const visitor = world.node({ path: `shop.${pick(["remote", "joined", "added"])}` });
      visitor.on("node.fenced", () => {});
      visitors.push(visitor);
      return visitor.start();
    };
    visitors[0]?.on("node.fenced", () => {});
    const actions: readonly (() => unknown)[] = [
      visit,
      visit,
      () => pick(visitors.slice(-3)).stop(),
      () => world.kill(pick(visitors.slice(-3))),
      () => pick([local, nested, apart]).incarnations.latest.fail("it broke"),
      () => shop.terminateChild(anyId()),
      () => shop.restartChild(anyId()),
      () => shop.deleteChild(anyId()),
      () => shop.startChild(pick([local.spec, nested.spec, apart.spec, { id: "added", remote: true as const }])),
    ];
    const seen = new Set<string>();
    for (let step = 0; step < 150; step++) {
      // Many of the actions do not fit the child's state, and are rejected.
      Promise.resolve()
        .then(pick(actions))
        .catch(() => {});
      await world.run(pick([1, 5, 200, 3_000]));
      const scanned = scan(shop);
      expect({ count: shop.countChildren(), sums: runtimeOf(shop).children.sums }).toMatchObject(scanned);
      seen.add(JSON.stringify(scanned));
    }
    expect(seen.size).toBeGreaterThan(10);
  },
);
