/** The whole tree at a glance: true, also where the tree is not well, and free while nobody looks. */
import { describe, expect, test } from "vitest";
import { contract, createNode, operation, type TreeRow } from "../../src/index.js";
import { isViewPage } from "../../src/tree/protocol/view.js";
import { forever, World, type WorldNodeOptions } from "../tree/node/kit.js";

const orders = contract("orders", 2, { one: operation(), two: operation() });
const paths = (rows: readonly TreeRow[]) => rows.map(({ path }) => path);
const ALL = ["shop", "shop.a", "shop.a.x", "shop.a.y", "shop.a-b"];

async function stage(middle: Partial<WorldNodeOptions> = {}) {
  const world = new World();
  const leaf = (path: string, version = "1.0") =>
    world.node({ path, version, commands: { forever, quick: () => 1 }, concurrency: 2 });
  const [shop, a] = [world.node({ path: "shop" }), world.node({ path: "shop.a", ...middle })];
  const [y, x, b] = [leaf("shop.a.y"), leaf("shop.a.x"), leaf("shop.a-b")];
  for (const node of [shop, a, y, x, b]) await node.start();
  await world.run(1_000);
  return { world, shop, a, x, y, leaf, web: world.client() };
}

describe("tree", () => {
  test("lists a subtree in order and to a depth, for the root, a leaf and a client", async () => {
    const { world, shop, x, web } = await stage();
    for (const viewer of [shop, x, web]) expect(paths(await world.settle(viewer.tree("shop")))).toEqual(ALL);
    expect(paths(await world.settle(web.tree("shop", { depth: 1 })))).toEqual(["shop", "shop.a", "shop.a-b"]);
    expect(paths(await world.settle(web.tree("shop.a", { depth: 0 })))).toEqual(["shop.a"]);
    const row = {
      state: "SYNCHRONIZED",
      epoch: x.epoch,
      version: "1.0",
      serves: ["forever", "quick"],
      unseen: "",
      handled: 0,
    };
    expect(await world.settle(web.tree("shop.a"))).toMatchObject([{ nodes: 3, version: "" }, row, { version: "1.0" }]);
    expect(world.sent("command.run", { subject: "shop.a.x" })).toEqual([]);
  });

  test("sees below a node that is not ready, and says who is missing", async () => {
    const { world, web } = await stage({ children: [{ id: "z" }] });
    const missing = { path: "shop.a.z", link: "absent", problem: "no process has announced itself as shop.a.z" };
    expect(await world.settle(web.tree("shop"))).toMatchObject([{}, { state: "CONNECTING" }, {}, {}, missing, {}]);
  });

  test("sees through a node that is full and drains, which takes no more commands for being looked at", async () => {
    const { world, shop, a, web } = await stage({ commands: { forever }, concurrency: 1, queueMax: 2 });
    for (let look = 0; look < 10; look++) await world.settle(web.tree("shop"));
    for (let call = 0; call < 8; call++) void shop.tryCommand("a", "forever");
    await world.run(100);
    void a.drain();
    await world.run(100);
    const full = { running: 1, queued: 2, pending: 8, draining: true };
    expect(await world.settle(web.tree("shop"))).toMatchObject([{}, full, {}, {}, {}]);
  });

  test("has the load of a node whose traffic leaves no room for beats", async () => {
    const { world, a, web } = await stage();
    for (let call = 0; call < 30; call++) await world.run(100).then(() => world.settle(a.command("x", "quick")));
    expect((await world.settle(web.tree("shop.a")))[1]?.handled).toBe(30);
  });

  test("shows what a rule hides as unseen, and fails only for the topmost", async () => {
    const { world, web } = await stage({ authorize: () => false });
    const rows = await world.settle(web.tree("shop"));
    expect(paths(rows)).toEqual(["shop", "shop.a", "shop.a-b"]);
    expect(rows[1]?.unseen).toContain("authorize");
    expect(await world.failure(web.tree("shop.a"))).toMatchObject({ code: "FORBIDDEN" });
    expect(await world.failure(web.followTree("shop.q"))).toMatchObject({ code: "UNKNOWN_CHILD", path: "shop.q" });
  });

  test("comes in pages where messages are small", async () => {
    const world = new World();
    const process = world.process({ maxPayloadBytes: 8_192 });
    const below = Array.from({ length: 150 }, (_, at) => `shop.${"n".repeat(60)}${100 + at}`);
    await world.up(...["shop", ...below].map((path) => world.node({ path, process })));
    expect(paths(await world.settle(world.client().tree("shop")))).toEqual(["shop", ...below]);
  });

  test("refuses bad input and garbled answers", async () => {
    const { world, web } = await stage();
    await expect(web.tree("shop..a")).rejects.toMatchObject({ code: "INVALID_PATH" });
    for (const options of [{ depth: -1 }, { timeoutMs: 0 }, { deep: 1 }]) {
      await expect(web.tree("shop", options as object)).rejects.toMatchObject({ code: "INVALID_OPTION" });
    }
    await expect(web.tree("shop", { signal: AbortSignal.abort("no") })).rejects.toBe("no");
    expect(await world.failure(web.call("shop", "ft.node.view", 7))).toMatchObject({ code: "HANDLER_FAILED" });
    expect(await world.failure(web.call("shop", "ft.node.nothing"))).toMatchObject({ code: "UNKNOWN_COMMAND" });
    const page = await world.settle(
      web.call<{ entries: unknown[][] }>("shop", "ft.node.view", { census: "", revision: 0, waitMs: 0 }),
    );
    const [entry = []] = page.entries;
    const garbled = [...entry.map((_, at) => entry.with(at, {})), entry.with(0, "a.x"), entry.with(1, "toString")];
    expect([entry, ...garbled].filter((each) => isViewPage({ ...page, entries: [each] }))).toEqual([entry]);
  });
});

describe("followTree", () => {
  test("tells of deploys and of who comes and goes, merged for a slow reader", async () => {
    const { world, y, leaf, web } = await stage();
    using view = await world.settle(web.followTree("shop"));
    const passing = leaf("shop.a.passing");
    await world.up(leaf("shop.a.x", "2.0"), passing, leaf("shop.a-b.new"));
    await world.until(() => view.rows.has(passing.path), "it shows", 100);
    await world.end(y, passing);
    await world.run(2_000);
    const { value } = await view[Symbol.asyncIterator]().next();
    const deployed = view.rows.get("shop.a.x");
    expect(deployed).toMatchObject({ version: "2.0", restarts: 1 });
    const changed: unknown = expect.arrayContaining([deployed, view.rows.get("shop.a-b.new")]);
    expect(value).toEqual({ changed, removed: ["shop.a.y"] });
  });

  test("shows what is served later, and work, within one thread too", async () => {
    const world = new World();
    const here = { transport: world.broker, clock: world.clock };
    const [shop, a] = [createNode({ path: "shop", ...here }), createNode({ path: "shop.a", ...here })];
    await world.up(shop, a);
    using view = await world.settle(shop.followTree("shop"));
    a.serve(orders, { one: forever, two: forever });
    await world.until(() => view.rows.get("shop.a")?.serves.join() === "orders@2", "it serves", 2_000);
    void shop.tryCommand("a", orders.one, undefined);
    await world.run(2_000);
    expect(view.rows.get("shop.a")).toMatchObject({ running: 1, pending: 1 });
  });

  test("a node that begins to serve more is never shown without its version", async () => {
    const { world, x, web } = await stage();
    using view = await world.settle(web.followTree("shop"));
    const versions = new Set<string | undefined>();
    void (async () => {
      for await (const _ of view) versions.add(view.rows.get(x.path)?.version);
    })();
    for (let call = 0; call < 4; call++) web.call(x.path, "forever").catch(() => {});
    x.serve(orders, { one: forever, two: forever });
    await world.run(4_000);
    expect(view.rows.get(x.path)).toMatchObject({ queued: 2, serves: ["forever", "orders@2", "quick"] });
    expect([...versions]).toEqual(["1.0"]);
  });

  test("shows a silent node's lag, and nothing below a dead one", async () => {
    const { world, a, web } = await stage();
    using view = await world.settle(web.followTree("shop"));
    world.kill(a);
    await world.run(5_000);
    expect(view.rows.get("shop.a")?.lagMs).toBeGreaterThan(2_000);
    await world.run(10_000);
    expect(view.list()).toMatchObject([{ state: "DEGRADED" }, { link: "dead", problem: "the child fell silent" }, {}]);
  });

  test("says that it is cut off, and goes on with the next root", async () => {
    const { world, shop, y, web } = await stage();
    using view = await world.settle(web.followTree("shop"));
    world.kill(shop);
    await world.end(y);
    await world.until(() => view.rows.get("shop")?.unseen !== "", "it says so", 10_000);
    await world.up(world.node({ path: "shop" }));
    await world.run(4_000);
    expect(view.list()).toEqual(await world.settle(web.tree("shop")));
    expect(view.rows.size).toBe(4);
  });

  test("is true after more children came and went than a parent remembers", async () => {
    const { world, a, web } = await stage();
    using view = await world.settle(web.followTree("shop"));
    const ids = Array.from({ length: 1_100 }, (_, at) => `n${at}`);
    for (const id of ids) await a.startChild({ id, remote: true });
    await world.until(() => view.rows.size === 1_105);
    for (const id of ids.slice(1)) a.deleteChild(id);
    await world.until(() => view.rows.size === 6);
    a.deleteChild("n0");
    await world.run(3_000);
    expect(paths(view.list())).toEqual(ALL);
  });

  test("holds up nobody who stops, and ends with its owner", async () => {
    const { world, shop, a, x, web } = await stage();
    const [view] = await world.settle(Promise.all([web.followTree("shop"), x.followTree("shop")]));
    for (const each of [a, shop, x, web]) await world.run(2_000).then(() => world.settle(each.stop(), 200));
    expect(await view[Symbol.asyncIterator]().next()).toMatchObject({ done: true });
  });

  test.each([
    ["closes its view", 5_000],
    ["dies", 40_000],
  ])("is silent while nothing changes, and gone after the viewer %s", async (end, withinMs) => {
    const { world, a, web } = await stage();
    const view = await world.settle(web.followTree("shop"));
    await world.run(25_000);
    expect(world.sent("command.run", { sinceMs: 3_000 })).toEqual([]);
    const census = async () =>
      (await a.call<{ census: string }>("shop.a", "ft.node.view", { census: "", revision: 0, waitMs: 0 })).census;
    await world.run(8_000);
    const first = await world.settle(census());
    if (end === "dies") world.kill(web);
    else view.close();
    await world.run(withinMs);
    expect(await world.settle(census())).not.toBe(first);
  });
});
