/** Direct pools during a deploy, and what `doctor` says about routes. */
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { pool } from "../../src/index.js";
import { examined } from "../cli/doctor-kit.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { COMMANDS, DirectStage } from "./direct-stage.js";
import { TREE } from "./permissions/permission-stage.js";

const children = [pool("orders", { direct: true })];

let server: NatsServer;
beforeAll(async () => {
  server = await startNatsServer();
});
afterAll(() => server.stop());
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

async function routeFindings(): Promise<readonly string[]> {
  const findings = await examined({ NATS_URL: server.url }, "--tree", TREE, "--root", "shop");
  return findings.match(/^routes .*/gm) ?? [];
}

it("members are replaced under load, and each call runs once", async () => {
  const stage = new DirectStage(server);
  await stage.node({ path: "shop", children });
  const runs: number[] = [];
  const start = (n: number) => stage.node({ path: `shop.orders.m${n}`, commands: { who: () => runs.push(n) } });
  let member = await start(0);
  const gateway = await stage.client("gateway");
  const load = { made: 0, isOver: false };
  const callers = Array.from({ length: 4 }, async () => {
    for (; !load.isOver; load.made++) await gateway.call("shop.orders", "who");
  });
  for (const n of [1, 2]) {
    const next = await start(n);
    await member.stop();
    member = next;
    await expect.poll(() => runs.at(-1) === n && stage.routeOf(gateway)).toBe("direct");
  }
  load.isOver = true;
  await Promise.all(callers);
  expect(runs).toHaveLength(load.made);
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
