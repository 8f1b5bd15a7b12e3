/** An idempotent call that crashes its targets is not resent until none is left. */
import { describe, expect, it } from "vitest";
import { type CommandOptions, type Node, pool } from "../../../../src/index.js";
import { forever, gate, World, type WorldNodeOptions } from "../kit.js";

const IDEMPOTENT = { idempotent: true, timeoutMs: 100_000 } as const;
const BOUNDED = { code: "EXECUTOR_LOST", status: "unknown", message: expect.stringContaining("2 targets crashed") };

type End = "crash" | "stop";

/** Processes at a path that end with a call in hand, each followed by the next, until `ends` is used up. */
async function target(world: World, options: WorldNodeOptions, ends: End[], restartMs = 500): Promise<void> {
  const work = (): string | Promise<never> => {
    const end = ends.shift();
    if (end === undefined) return "done";
    if (end === "crash") world.kill(node);
    else void node.stop({ timeoutMs: 100 });
    world.clock.setTimeout(() => void target(world, options, ends, restartMs), restartMs);
    return forever();
  };
  const node: Node = world.node({ ...options, commands: { work }, requests: { work } });
  await node.start();
}

async function startAll(world: World, ...all: WorldNodeOptions[]): Promise<Node> {
  const nodes = all.map((options) => world.node(options));
  for (const node of nodes) await node.start();
  await world.run(3_000);
  return nodes[0] as Node;
}

type Call = (options: CommandOptions) => Promise<unknown>;

function inPool(direct: boolean, key?: string) {
  return async (world: World, ends: End[], restartMs: number): Promise<Call> => {
    const pending = ends.splice(0);
    for (const id of ["a", "b", "c"]) await target(world, { path: `shop.images.${id}` }, ends, restartMs);
    const web = await startAll(world, { path: "shop.web" }, { path: "shop", children: [pool("images", { direct })] });
    // The first call opens the direct route.
    await world.settle(web.call("shop.images", "work", null));
    await world.run(1_000);
    ends.push(...pending);
    return (options) => web.call("shop.images", "work", null, { ...options, ...(key !== undefined && { key }) });
  };
}

const ROUTES: Record<string, (world: World, ends: End[], restartMs: number) => Promise<Call>> = {
  "a child": async (world, ends, restartMs) => {
    await target(world, { path: "shop.a" }, ends, restartMs);
    const shop = await startAll(world, { path: "shop", children: [{ id: "a" }] });
    return (options) => shop.command("a", "work", null, options);
  },
  "a node three hops away": async (world, ends, restartMs) => {
    await target(world, { path: "shop.mid.a" }, ends, restartMs);
    const web = await startAll(world, { path: "shop.web" }, { path: "shop" }, { path: "shop.mid" });
    return (options) => web.call("shop.mid.a", "work", null, options);
  },
  "a parent": async (world, ends, restartMs) => {
    await target(world, { path: "shop" }, ends, restartMs);
    const web = await startAll(world, { path: "shop.web" });
    return (options) => web.request("work", null, options);
  },
  "a grandparent": async (world, ends, restartMs) => {
    await target(world, { path: "shop" }, ends, restartMs);
    const web = await startAll(world, { path: "shop.mid.web" }, { path: "shop.mid" });
    return (options) => web.request("work", null, options);
  },
  "a pool": inPool(false),
  "a pool, with a key": inPool(false, "A1"),
  "a direct pool": inPool(true),
};

describe.each(Object.entries(ROUTES))("an idempotent call to %s", (_, route) => {
  it.each([500, 15_000])("ends after two crashes, with restarts after %i ms", async (restartMs) => {
    const world = new World();
    const ends: End[] = ["crash", "crash", "crash"];
    const call = await route(world, ends, restartMs);
    expect(await world.failure(call(IDEMPOTENT))).toMatchObject(BOUNDED);
    expect(ends).toHaveLength(1);
  });

  it("outlasts one crash and any stops", async () => {
    const world = new World();
    const call = await route(world, ["stop", "crash", "stop", "stop"], 500);
    expect(await world.settle(call(IDEMPOTENT))).toBe("done");
  });

  it("outlasts more crashes with retry.maxAttempts", async () => {
    const world = new World();
    const call = await route(world, ["crash", "crash", "crash"], 500);
    expect(await world.settle(call({ ...IDEMPOTENT, retry: { maxAttempts: 10 } }))).toBe("done");
  });
});

it("does not count a child that was only cut off", async () => {
  const world = new World();
  const { opened, open: finish } = gate<string>();
  const work = (): Promise<string> => opened;
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const child = world.node({ path: "shop.a", commands: { work } });
  await world.up(shop, child);
  const result = shop.command("a", "work", null, IDEMPOTENT);
  for (let cuts = 0; cuts < 3; cuts++) {
    await world.run(2_000);
    world.processOf(child).disconnect();
    await world.until(() => shop.state !== "SYNCHRONIZED");
    await world.run(15_000);
    expect(["dead", "absent"]).toContain(shop.child("a")?.link);
    world.processOf(child).reconnect();
    await world.until(() => shop.state === "SYNCHRONIZED");
  }
  finish("done");
  expect(await world.settle(result)).toBe("done");
});

it("does not make a supervisor escalate", async () => {
  const world = new World();
  let runs = 0;
  const start = ({ path }: { readonly path: string }): Node => {
    const work = (): Promise<never> => {
      runs++;
      child.fail("bad input");
      return forever();
    };
    const child: Node = world.node({ path, commands: { work }, shutdownTimeoutMs: 100 });
    return child;
  };
  const shop = world.node({ path: "shop", children: [{ id: "a", start }] });
  await world.up(shop);
  expect(await world.failure(shop.command("a", "work", null, IDEMPOTENT))).toMatchObject(BOUNDED);
  await world.until(() => shop.state === "SYNCHRONIZED");
  expect(runs).toBe(2);
});

describe.each([
  { direct: false, ids: ["a"] },
  { direct: false, ids: ["a", "b", "c"] },
  { direct: true, ids: ["a"] },
  { direct: true, ids: ["a", "b", "c"] },
])("a pool's member that was declared dead and has returned: %o", ({ direct, ids }) => {
  it("does not count as crashed", async () => {
    const world = new World();
    const { opened, open: finish } = gate<string>();
    const holders: Node[] = [];
    const members = ids.map((id) => {
      const work = (): Promise<string> => (holders.push(member), opened);
      const member: Node = world.node({ path: `shop.images.${id}`, commands: { work, ping: () => null } });
      return member;
    });
    const web = await startAll(world, { path: "shop.web" }, { path: "shop", children: [pool("images", { direct })] });
    for (const member of members) await member.start();
    await world.run(3_000);
    await world.settle(web.call("shop.images", "ping", null));
    await world.run(1_000);
    const result = web.call("shop.images", "work", null, { ...IDEMPOTENT, timeoutMs: 300_000 });
    result.catch(() => {});
    for (let cuts = 0; cuts < 3; cuts++) {
      await world.run(8_000);
      const holder = world.processOf(holders.at(-1) as Node);
      holder.disconnect();
      await world.run(14_000);
      holder.reconnect();
    }
    finish("done");
    expect(await world.settle(result)).toBe("done");
  });
});
