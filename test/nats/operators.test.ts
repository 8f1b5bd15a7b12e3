/** An operator's client at a real server that is killed in between. */
import { expect, onTestFinished, test } from "vitest";
import { createClient, createNode, type Node, nodeOperations } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";

const UNHURRIED = {
  failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS },
  commandTimeoutMs: PATIENCE_MS,
};
const ADA = { by: "ada" };

test("a hold outlasts a restart and an outage, and the root learns what happened meanwhile", async () => {
  const server = await startNatsServer();
  onTestFinished(() => server.stop());
  const connect = () => connectNats({ servers: server.url, tree: "operators" });
  const above = await connect();
  const below = await connect();
  for (const transport of [above, below]) onTestFinished(() => transport.close());
  let runs = 0;
  const start = (): Node =>
    createNode({ ...UNHURRIED, path: "shop.a.x", transport: below, commands: { count: () => ++runs } });
  await using shop = createNode({
    ...UNHURRIED,
    path: "shop",
    transport: above,
    initTimeoutMs: PATIENCE_MS,
    children: [{ id: "a" }],
  });
  await using a = createNode({
    ...UNHURRIED,
    path: "shop.a",
    transport: below,
    initTimeoutMs: PATIENCE_MS,
    children: [{ id: "x", start, startTimeoutMs: PATIENCE_MS }],
  });
  await Promise.all([shop.start(), a.start()]);
  await shop.until("SYNCHRONIZED");
  await using cli = createClient({ ...UNHURRIED, root: "shop", name: "cli", transport: above });

  await cli.call("shop.a.x", nodeOperations.hold, ADA);
  const counted = cli.call("shop.a.x", "count", null, { idempotent: true });
  expect(await cli.call("shop.a.x", nodeOperations.restart, ADA)).toMatchObject({ done: true });
  await server.kill();
  await expect.poll(() => above.connected || below.connected).toBe(false);
  await a.call("shop.a", nodeOperations.hold, { by: "bob" });
  await server.restart();

  const story = async () =>
    (await cli.call("shop", nodeOperations.incidents, {})).map(({ kind, by }) => `${kind} ${by}`.trim());
  const expected = ["action ada", "restart ada", "recovery", "outage", "action bob"];
  await expect.poll(story).toEqual(expect.arrayContaining(expected));
  await expect
    .poll(() => cli.call("shop.a.x", nodeOperations.detail, undefined))
    .toMatchObject({ totals: { queued: 1 } });
  expect(runs).toBe(0);
  await cli.call("shop.a.x", nodeOperations.release, ADA);
  expect(await counted).toBe(1);
});
