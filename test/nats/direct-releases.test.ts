/** Direct pools beside processes of the last release without direct routes, and what `doctor` says about routes. */
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { pool } from "../../src/index.js";
import { examined } from "../cli/doctor-kit.js";
import { loadRelease } from "../compat/releases.js";
import { type NatsServer, startNatsServer } from "../support/nats-server.js";
import { COMMANDS, DirectStage, type Release } from "./direct-stage.js";
import { TREE } from "./permission-stage.js";

const children = [pool("orders", { direct: true })];

let server: NatsServer;
let old: { readonly release: Release };
beforeAll(async () => {
  server = await startNatsServer();
  old = { release: await loadRelease("fb408a5") };
});
afterAll(() => server.stop());
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

async function routeFindings(): Promise<readonly string[]> {
  const findings = await examined({ NATS_URL: server.url }, "--tree", TREE, "--root", "shop");
  return findings.match(/^routes .*/gm) ?? [];
}

it("an old client and an old node call a direct pool through the tree", async () => {
  const stage = new DirectStage(server);
  await stage.node({ path: "shop", children });
  await stage.node({ path: "shop.orders.a", commands: COMMANDS });
  await stage.callUntil("direct", await stage.client("new"));
  for (const caller of [await stage.client("gateway", old), await stage.node({ path: "shop.api" }, old)]) {
    for (let n = 0; n < 5; n++) expect(await caller.call("shop.orders", "who")).toBe(`${caller.path} at shop.orders.a`);
  }
  expect(await routeFindings()).toContainEqual(
    expect.stringMatching(/^routes warn .* shop.api runs a release without/),
  );
});

it("an old member gets its share through the tree, and a new one directly", async () => {
  const stage = new DirectStage(server);
  await stage.node({ path: "shop", children });
  await stage.node({ path: "shop.orders.old", commands: COMMANDS }, old);
  const gateway = await stage.client("gateway");
  expect(await stage.callUntil("tree oldRelease", gateway)).toBe(`${gateway.path} at shop.orders.old`);
  await stage.node({ path: "shop.orders.new", commands: COMMANDS });
  expect(await stage.callUntil("direct", gateway)).toBe(`${gateway.path} at shop.orders.new`);
  await expect.poll(() => stage.callUntil("tree oldRelease", gateway)).toBe(`${gateway.path} at shop.orders.old`);
  expect(await routeFindings()).toEqual([expect.stringMatching(/^routes warn .* 1 of 2 members .*: update old$/)]);
});

it("members are updated and rolled back under load, and each call runs once", async () => {
  const stage = new DirectStage(server);
  await stage.node({ path: "shop", children });
  const runs: number[] = [];
  const start = (n: number, launch = {}) =>
    stage.node({ path: `shop.orders.m${n}`, commands: { who: () => runs.push(n) } }, launch);
  let member = await start(0, old);
  const gateway = await stage.client("gateway");
  const load = { made: 0, isOver: false };
  const callers = Array.from({ length: 4 }, async () => {
    for (; !load.isOver; load.made++) await gateway.call("shop.orders", "who");
  });
  for (const [n, launch, route] of [
    [1, {}, "direct"],
    [2, old, "tree oldRelease"],
  ] as const) {
    const next = await start(n, launch);
    await member.stop();
    member = next;
    await expect.poll(() => runs.at(-1) === n && stage.routeOf(gateway)).toBe(route);
  }
  load.isOver = true;
  await Promise.all(callers);
  expect(runs).toHaveLength(load.made);
});

it("an old root's rule sees every call that passes it, and calls below it go direct", async () => {
  const stage = new DirectStage(server);
  const asked: string[] = [];
  await stage.node({ path: "shop", authorize: ({ name }) => asked.push(name) > 0 }, old);
  await stage.node({ path: "shop.eu", children });
  await stage.node({ path: "shop.eu.orders.a", commands: COMMANDS });
  await stage.callUntil("direct", await stage.node({ path: "shop.eu.api" }), "shop.eu.orders");
  const gateway = await stage.client("gateway");
  for (let n = 0; n < 20; n++) await gateway.call("shop.eu.orders", "who");
  expect(asked.filter((name) => name === "who")).toHaveLength(20);
  expect(asked).not.toContain("ft.pool.route");
  expect(stage.warnings).toContain("shop.eu route.refused oldRelease");
  expect(await routeFindings()).toContainEqual(
    expect.stringMatching(/^routes warn calls of clients to shop.eu.orders go through the tree shop runs a release/),
  );
});

it("new callers and members use the pool of an old root", async () => {
  const stage = new DirectStage(server);
  const release = await loadRelease("fb408a5");
  await stage.node({ path: "shop", children: [release.pool("orders")] }, { release });
  await stage.node({ path: "shop.orders.a", commands: COMMANDS });
  const gateway = await stage.client("gateway");
  for (let n = 0; n < 5; n++) expect(await gateway.call("shop.orders", "who")).toBe(`${gateway.path} at shop.orders.a`);
  expect(await routeFindings()).toEqual([]);
});

it("doctor finds a rule without authorizeCacheMs before any call, and later names the caller that it affected", async () => {
  const stage = new DirectStage(server);
  await stage.node({ path: "shop", children, authorize: () => true });
  await stage.node({ path: "shop.orders.a", commands: COMMANDS });
  const cure = "shop has an authorize rule but no authorizeCacheMs: set it to allow direct calls";
  expect(await routeFindings()).toEqual([
    "routes ok shop.orders is a direct pool; 1 of 1 members take direct calls",
    `routes warn calls of clients to shop.orders go through the tree ${cure}`,
  ]);
  await stage.callUntil("tree authorizeNotCached", await stage.node({ path: "shop.api" }));
  expect(await routeFindings()).toContainEqual(
    expect.stringMatching(`^routes warn a call of who by shop.api .* ${cure}`),
  );
});
