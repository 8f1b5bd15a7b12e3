/** Whoever waits in vain learns what for: who is missing, and the last that is known of why. */
import { describe, expect, test } from "vitest";
import type { CommandError, Node } from "../../../src/index.js";
import { pair, World, type WorldNodeOptions } from "./kit.js";

async function waitInVain(world: World, node: Node): Promise<string> {
  return String(await world.failure(node.until("SYNCHRONIZED", { timeoutMs: 3_000 })));
}

describe("until()", () => {
  test("names a child whose start fails, and the error", async () => {
    const world = new World();
    const start = (): never => {
      throw new Error("no index on this disk");
    };
    const shop = world.node({ path: "shop", children: [{ id: "search", start }] });
    await shop.start();
    expect(await waitInVain(world, shop)).toMatch(
      /^WaitTimeoutError: shop SYNCHRONIZED did not happen within 3000 ms: it is \w+; child search is absent: .*no index on this disk/,
    );
  });

  test("names a child of which nobody heard", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    await shop.start();
    expect(await waitInVain(world, shop)).toContain("child a is absent: no process has announced itself as shop.a");
  });

  test("names a child that fell silent", async () => {
    const world = new World();
    const { shop, child } = await pair(world, {});
    world.kill(child);
    await world.until(() => shop.child("a")?.link === "dead");
    expect(await waitInVain(world, shop)).toContain(": the child fell silent");
  });

  test("says that there is no parent, and what to check", async () => {
    const world = new World();
    const a = world.node({ path: "shop.a" });
    await a.start();
    expect(await waitInVain(world, a)).toContain("its parent shop has never answered: check that it runs");
  });

  test("says where a parent belongs that may be a singleton", async () => {
    const world = new World();
    const runner = world.node({ path: "shop.hosts.h1" });
    await runner.start();
    expect(await waitInVain(world, runner)).toMatch(/singleton.*parts\.root\.children/);
  });

  test("says that the node was not started, or is cut off", async () => {
    const world = new World();
    const shop = world.node({ path: "shop.a" });
    expect(await waitInVain(world, shop)).toContain("call start()");
    await shop.start();
    world.processOf(shop).disconnect();
    expect(await waitInVain(world, shop)).toContain("the transport of shop.a is disconnected for 3000 ms");
  });

  // Refused joiners announced themselves for ever, and nobody told them why in vain.
  const refusals: readonly (readonly [string, Partial<WorldNodeOptions>, Partial<WorldNodeOptions>, string])[] = [
    ["of another tree id", { treeId: "test" }, { treeId: "live" }, 'its tree id is "live", that of shop is "test"'],
    ["that is not listed", { acceptJoining: false }, {}, "shop does not list it, and has acceptJoining: false"],
    ["beyond childrenMax", { children: [{ id: "b" }], childrenMax: 1 }, {}, "shop has 1 children, its childrenMax"],
  ];
  test.each(refusals)("tells a joiner %s why its parent refuses it", async (_, parent, child, why) => {
    const world = new World();
    const shop = world.node({ path: "shop", ...parent });
    const a = world.node({ path: "shop.a", ...child });
    await Promise.all([shop.start(), a.start()]);
    expect(await waitInVain(world, a)).toContain(`its parent shop refuses it: ${why}`);
  });

  test("tells the parent of a refused process of a child that it lists", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", treeId: "test", children: [{ id: "a" }] });
    const a = world.node({ path: "shop.a", treeId: "live" });
    await Promise.all([shop.start(), a.start()]);
    expect(await waitInVain(world, shop)).toContain(
      'child a is absent: a process announced itself and was refused: its tree id is "live"',
    );
  });
});

describe("a command", () => {
  async function error(world: World, node: Node, options: object): Promise<CommandError> {
    return (await world.failure(node.command("a", "hello", {}, options))) as CommandError;
  }

  test("that waits in vain for a child says why the child is not there, and how long it waited", async () => {
    const world = new World();
    const { shop, child } = await pair(world, {});
    child.fail("disk full");
    await world.run(1);
    expect((await error(world, shop, {})).message).toBe("hello at shop.a: child a is failed: disk full");
    world.kill(child);
    const { message } = await error(world, shop, { idempotent: true, timeoutMs: 700 });
    expect(message).toBe("hello at shop.a: no result within 700 ms: child a is absent: disk full");
  });

  test("that times out while the transport is disconnected says so, since when, and what to check", async () => {
    const world = new World();
    const { shop, child } = await pair(world, {});
    const outage = "disconnected for 1500 ms: check that its server runs and can be reached";
    world.processOf(shop).disconnect();
    await world.run(800);
    const { message, status } = await error(world, shop, { timeoutMs: 700 });
    expect(message).toBe(`hello at shop.a: no result within 700 ms: the transport of shop is ${outage}`);
    expect(status).toBe("timedOut");
    world.processOf(shop).reconnect();
    world.processOf(child).disconnect();
    await world.run(800);
    const request = await world.failure(child.request("hello", {}, { timeoutMs: 700 }));
    expect(String(request)).toContain(`no result within 700 ms: the transport of shop.a is ${outage}`);
  });

  test("that times out before anybody has noticed the outage says that nothing was heard since", async () => {
    const world = new World();
    const { shop, child } = await pair(world, { hello: () => new Promise(() => {}) });
    world.processOf(child).stop();
    const { message } = await error(world, shop, { timeoutMs: 700 });
    expect(message).toMatch(/^hello at shop.a: no result within 700 ms: child a has not been heard for \d+ ms: it or/);
    world.processOf(child).continue();
    await world.run(5_000);
    world.processOf(shop).stop();
    const request = await world.failure(child.request("hello", {}, { timeoutMs: 700 }));
    expect(String(request)).toMatch(/its parent shop has not been heard for \d+ ms: it or/);
  });

  test("that times out together with others does not blame a child that was asked for something just then", async () => {
    const world = new World();
    const { shop } = await pair(world, { hello: () => new Promise(() => {}) });
    // Beats are rare by then.
    await world.run(60_000);
    const errors = await Promise.all([1, 2, 3].map(() => error(world, shop, { timeoutMs: 900 })));
    const messages = errors.map(({ message }) => message);
    expect(new Set(messages)).toEqual(new Set(["hello at shop.a: no result within 900 ms: the deadline passed"]));
  });

  test("whose handler takes too long says how long that was", async () => {
    const world = new World();
    const { shop } = await pair(world, { hello: () => new Promise(() => {}) });
    const { message } = await error(world, shop, { timeoutMs: 700 });
    expect(message).toBe("hello at shop.a: no result within 700 ms: the deadline passed");
  });
});

test.for([[{ id: "x" }], []])(
  "a call from a node without its parent blames the parent, listed child or not (%#)",
  async (children) => {
    const world = new World();
    const a = world.node({ path: "shop.a", children });
    await Promise.all([a.start(), world.node({ path: "shop.a.x" }).start()]);
    const error = await world.failure(a.command("x", "count", null, { timeoutMs: 3_000 }));
    expect(String(error)).toContain("shop.a admits no child until its parent shop has admitted it");
  },
);
