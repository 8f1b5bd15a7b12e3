/** This version beside earlier ones, from their tarballs in test/versions, over a real server. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { createNode, type Node, type NodeOptions, pool } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { loadRelease, PREVIOUS } from "../compat/releases.js";
import { type NatsServer, startNatsServer } from "../support/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";

const present = { createNode, connectNats };
type Version = typeof present;

const UNHURRIED = {
  failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS },
  commandTimeoutMs: PATIENCE_MS,
  shutdownTimeoutMs: PATIENCE_MS,
};

let server: NatsServer;
const ends: (() => Promise<void>)[] = [];
beforeAll(async () => void (server = await startNatsServer()));
afterAll(() => server.stop());
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

async function start(version: Version, options: Omit<NodeOptions, "transport">): Promise<Node> {
  const transport = await version.connectNats({ servers: server.url, tree: "versions" });
  const node = version.createNode({ ...UNHURRIED, ...options, transport });
  ends.unshift(() => node.stop().then(() => transport.close()));
  await node.start();
  await node.until("SYNCHRONIZED");
  return node;
}

const RELEASES = [
  PREVIOUS,
  "b4eaf577",
  "e6e273f1",
  "cc7d8752",
  "e67a37e7",
  "60b15800",
  "d39edd44",
  "ca6f2a5a",
  "14d962d3",
  "ffb50437",
  "9c5d8c58",
  "13405a03",
  "fb408a5",
  "protocol-2",
  "protocol-1",
];

describe.each(RELEASES)("beside %s.tgz", (name) => {
  let earlier: Version;
  beforeAll(async () => void (earlier = await loadRelease(name)));

  it("a pool is updated and rolled back under load, and each call runs once", async () => {
    const shop = await start(present, { path: "shop", children: [pool("orders")] });
    const runs: number[] = [];
    const calls = { made: 0, isOver: false };
    const load = Array.from({ length: 4 }, async () => {
      for (; !calls.isOver; calls.made++) await shop.command("orders", "work");
    });
    let old: Node | undefined;
    for (const [n, version] of [earlier, present, earlier].entries()) {
      const next = await start(version, { path: `shop.orders.m${n}`, commands: { work: async () => runs.push(n) } });
      await expect.poll(() => runs.includes(n)).toBe(true);
      await old?.stop();
      old = next;
    }
    calls.isOver = true;
    await Promise.all(load);
    expect(runs).toHaveLength(calls.made);
  });

  it.skipIf(!name.startsWith("protocol-"))(
    "operators learn that an earlier node is to be updated, and incidents do it no harm",
    async () => {
      const observer = new Observer(await start(present, { path: "shop" }), { timeoutMs: PATIENCE_MS });
      const eu = await start(earlier, { path: "shop.eu" });
      await start(present, { path: "shop.eu.a", commands: { one: () => 1 } });
      expect((await observer.read("node", { path: "shop.eu" })).unseen).toContain("shop.eu runs an older release");
      await expect(observer.act("node.hold", { path: "shop.eu" }, { who: "ada" })).rejects.toThrow("older release");
      await eu.command("a", "ft.node.record", { action: "test", target: "", by: "ada", done: true, text: "" });
      expect(await eu.command("a", "one")).toBe(1);
    },
  );

  it("keys, requests and the shutdown pass an earlier node above a pool", async () => {
    const shop = await start(present, { path: "shop", requests: { quota: () => 7 } });
    await start(earlier, { path: "shop.eu" });
    await start(present, { path: "shop.eu.store", children: [pool("orders")] });
    const member = await start(present, {
      path: "shop.eu.store.orders.a",
      commands: { headers: (_, { meta }) => meta },
    });
    expect(await member.request("quota")).toBe(7);
    await expect
      .poll(() => shop.command("eu.store.orders", "headers", null, { key: "k" }))
      .toEqual({ "pool-key": "k" });
    await shop.shutdownTree();
    expect(await member.ended).toBe("shutdown");
  });
});
