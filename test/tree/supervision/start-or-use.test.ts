/** `startChild` with `ifExists: "use"`, for a child in each state. */
import { describe, expect, test } from "vitest";
import { sleep } from "../../../src/base/async/sleep.js";
import { type Node, pool } from "../../../src/index.js";
import { World } from "../node/kit.js";
import { type ChildParts, declared, family, type FamilyOptions, hosted } from "./kit.js";

const USE = { ifExists: "use" } as const;
const SLOW = { host: { startMs: 1_000, exitMs: 500 } };
const LONG_BACKOFF = { backoff: { baseMs: 20_000, maxMs: 20_000 } };

/** `shop` runs, and `use` asks it for the child `x`, whose incarnations have processes of their own. */
async function shopWith(parts: ChildParts = SLOW, options: FamilyOptions = {}) {
  const world = new World();
  const { shop } = family(world, [], options);
  await world.up(shop);
  const { spec, incarnations } = hosted(world, "x", { commands: { ping: () => "pong" }, ...parts });
  const use = (wait = {}) => shop.startChild(spec, { ...USE, ...wait });
  const useMany = (count = 3) => Promise.allSettled(Array.from({ length: count }, () => use()));
  return { world, shop, spec, x: incarnations, use, useMany };
}

const running = (generation: number, count = 3) =>
  Array.from({ length: count }, () => ({ status: "fulfilled", value: { state: "running", generation } }));
const notStarted = (why: string) =>
  Array.from({ length: 3 }, () => ({
    status: "rejected",
    reason: { code: "CHILD_NOT_STARTED", message: expect.stringContaining(why) },
  }));

describe("a start in progress", () => {
  test("serves a thousand callers, and later ones find the child", async () => {
    const { world, shop, x, use, useMany } = await shopWith();
    expect(await world.settle(useMany(1_000))).toMatchObject(running(1, 1_000));
    expect(await use()).toMatchObject({ state: "running", generation: 1 });
    expect(await world.settle(shop.command("x", "ping"))).toBe("pong");
    expect(x.attempts).toBe(1);
  });

  test("is shared with a plain startChild", async () => {
    const { world, shop, spec, use } = await shopWith();
    const [plain, used] = await world.settle(Promise.all([shop.startChild(spec), use()]));
    expect(used).toEqual(plain);
  });

  test("fails once for all callers, and the next caller tries again", async () => {
    const { world, shop, x, useMany } = await shopWith();
    x.fault = new Error("no such tenant");
    expect(await world.settle(useMany())).toMatchObject(notStarted("no such tenant"));
    expect([x.attempts, shop.whichChildren()]).toEqual([1, []]);
    x.fault = null;
    expect(await world.settle(useMany())).toMatchObject(running(1));
  });

  test("outlasts the timeout of its first caller and the signal of another", async () => {
    const { world, use } = await shopWith();
    const controller = new AbortController();
    const results = Promise.allSettled([use({ timeoutMs: 100 }), use({ signal: controller.signal }), use()]);
    controller.abort("gone");
    expect(await world.settle(results)).toMatchObject([
      { reason: { code: "WAIT_TIMED_OUT" } },
      { reason: "gone" },
      { value: { state: "running" } },
    ]);
  });

  test("is rejected when the parent stops, and a later caller is told that it does not run", async () => {
    const { world, shop, use, useMany } = await shopWith();
    const results = useMany();
    const stopped = shop.stop();
    expect(await world.settle(results)).toMatchObject(notStarted(""));
    await world.settle(stopped);
    await expect(use()).rejects.toMatchObject({ code: "WRONG_STATE" });
  });

  test("that was terminated is followed by a new one", async () => {
    const { world, shop, use, useMany } = await shopWith();
    const first = use().catch(({ code }) => code);
    void shop.terminateChild("x");
    expect(await world.settle(useMany())).toMatchObject(running(1));
    expect(await first).toBe("CHILD_NOT_STARTED");
  });
});

describe("a child that ends", () => {
  test.each<[string, (shop: Node, child: Node) => unknown]>([
    ["is terminated", (shop) => shop.terminateChild("x")],
    ["stops by itself", (_, child) => child.stop()],
    ["fails", (_, child) => child.fail("disk")],
  ])("starts again once if it %s", async (_, end) => {
    const { world, shop, x, use, useMany } = await shopWith({ ...SLOW, restart: "transient" });
    await world.settle(use());
    void end(shop, x.latest);
    await world.run(50);
    expect(await world.settle(useMany())).toMatchObject(running(2));
    expect(x.attempts).toBe(2);
  });

  test("has one failed start for all that waited for its end", async () => {
    const { world, shop, x, use, useMany } = await shopWith();
    await world.settle(use());
    void shop.terminateChild("x");
    x.fault = new Error("no licence");
    expect(await world.settle(useMany())).toMatchObject(notStarted("no licence"));
    expect(x.attempts).toBe(2);
  });

  test("is not started for a caller that has given up", async () => {
    const { world, shop, x, use } = await shopWith();
    await world.settle(use());
    void shop.terminateChild("x");
    expect(await world.failure(use({ timeoutMs: 100 }))).toMatchObject({ code: "WAIT_TIMED_OUT" });
    await world.run(5_000);
    expect(x.attempts).toBe(1);
  });

  test("keeps its declaration", async () => {
    const { world, shop, x, use } = await shopWith();
    await world.settle(use());
    await world.settle(shop.terminateChild("x"));
    const other = declared("x");
    await world.settle(shop.startChild(other.spec, USE));
    expect([x.attempts, other.incarnations.attempts]).toEqual([2, 0]);
  });
});

describe("a child that waits for its restart", () => {
  async function crashed(supervision = {}) {
    const all = await shopWith(SLOW, { supervision: { ...LONG_BACKOFF, ...supervision } });
    await all.world.settle(all.use());
    all.x.process.kill();
    await all.world.until(() => all.shop.whichChildren()[0]?.state === "restarting");
    return all;
  }

  test("is used after its backoff, whichever caller gives up", async () => {
    const { world, use, useMany } = await crashed();
    const impatient = use({ timeoutMs: 1 }).catch(({ code }) => code);
    expect(await world.settle(useMany())).toMatchObject(running(2));
    expect(await impatient).toBe("WAIT_TIMED_OUT");
  });

  test("rejects its callers if the supervisor gives up", async () => {
    const { world, x, useMany } = await crashed({ childIntensity: 1 });
    x.fault = new Error("no licence");
    expect(await world.settle(useMany())).toMatchObject(notStarted("no licence"));
  });

  test("rejects its callers as soon as the parent begins to stop", async () => {
    const { world, shop, useMany } = await crashed();
    shop.onStop("slow", () => sleep(world.clock, 3_000));
    const results = useMany();
    void shop.stop();
    expect(await world.settle(results, 100)).toMatchObject(notStarted("its parent is not running"));
  });
});

describe("other kinds of children", () => {
  test("a declared child is awaited during its parent's start", async () => {
    const world = new World();
    const { shop, of } = family(world, ["a"], { child: SLOW });
    await world.settle(shop.start());
    expect(await world.settle(shop.startChild({ id: "a" }, USE))).toMatchObject({ state: "running", remote: false });
    expect(of("a").attempts).toBe(1);
  });

  test("a pool is started once", async () => {
    const { world, shop } = await shopWith();
    const results = Promise.allSettled([1, 2, 3].map(() => shop.startChild(pool("orders"), USE)));
    expect(await world.settle(results)).toMatchObject(running(1));
  });

  test("a template's children without an id are all new", async () => {
    const { world, shop } = await shopWith({}, { supervision: { template: { start: declared("x").spec.start } } });
    const infos = await world.settle(Promise.all([shop.startChild({}, USE), shop.startChild({}, USE)]));
    expect(infos.map(({ id }) => id)).toEqual(["1", "2"]);
  });

  test("a remote child is not awaited, and is not replaced by a local one", async () => {
    const { shop, use } = await shopWith();
    const enrol = () => shop.startChild({ id: "x", remote: true }, USE);
    expect(await Promise.all([enrol(), enrol()])).toMatchObject([{ remote: true }, { remote: true }]);
    await expect(use()).rejects.toMatchObject({ code: "CHILD_EXISTS", message: expect.stringContaining("is remote") });
  });

  test("a child that joins by itself is used once it is ready", async () => {
    const { world, shop, x, use } = await shopWith();
    await world.node({ path: "shop.x", children: [{ id: "part" }] }).start();
    await world.run(200);
    let isUsed = false;
    const used = use().finally(() => (isUsed = true));
    await world.run(200);
    expect(isUsed).toBe(false);
    await world.node({ path: "shop.x.part" }).start();
    expect(await world.settle(used)).toMatchObject({ state: "running", remote: true });
    expect([x.attempts, shop.whichChildren()]).toEqual([0, []]);
  });
});

describe("errors", () => {
  test("a second plain start and an early call fail at once, and name the option", async () => {
    const { world, shop, spec, use } = await shopWith();
    const first = use();
    const remedy = { message: expect.stringContaining('{ ifExists: "use" }') };
    await expect(shop.startChild(spec, { ifExists: "fail" })).rejects.toMatchObject({
      code: "CHILD_EXISTS",
      ...remedy,
    });
    expect(await world.failure(shop.command("x", "ping"), 1)).toMatchObject({ code: "UNAVAILABLE", ...remedy });
    await world.settle(first);
    await world.settle(shop.terminateChild("x"));
    expect(String(await world.failure(shop.command("x", "ping")))).not.toContain("still starting");
  });

  test.each([
    [{ ifExists: "reuse" }, "ifExists must be one of fail, use"],
    [{ ifExists: null }, "ifExists must be one of fail, use"],
    [{ ifexists: "use" }, "did you mean ifExists?"],
    [{ ...USE, timeoutMs: -1 }, "timeoutMs"],
    [null, "options"],
  ])("the options %j are rejected", async (options, message) => {
    const { shop, spec, x } = await shopWith();
    await expect(shop.startChild(spec, options as never)).rejects.toThrow(message);
    expect(x.attempts).toBe(0);
  });
});
