/** A client, such as a task worker, has health endpoints and stops on signals as a node does. */
import { expect, test } from "vitest";
import { serveHealth, stopOnSignals } from "../../src/index.js";
import { World } from "../tree/node/kit.js";
import { SPARE_SIGNAL } from "../support/platform.js";

test("a client is ready only while it has a session with the root", async () => {
  const world = new World();
  const client = world.client();
  await using server = await serveHealth(client, { port: 0, host: "127.0.0.1" });
  const statusOf = async (path: string) => (await fetch(`http://127.0.0.1:${server.port}${path}`)).status;
  expect([await statusOf("/livez"), await statusOf("/readyz")]).toEqual([200, 503]);

  const shop = world.node({ path: "shop" });
  await world.up(shop);
  await world.settle(client.ready());
  expect(await statusOf("/readyz")).toBe(200);

  world.kill(shop);
  await world.run(600_000);
  expect([await statusOf("/livez"), await statusOf("/readyz")]).toEqual([200, 503]);
  await world.end(client);
  expect(client.health.live).toBe(false);
});

test("a client stops at a signal", async () => {
  const world = new World();
  const client = world.client();
  stopOnSignals(client, { signals: [SPARE_SIGNAL] });
  process.emit(SPARE_SIGNAL);
  expect(await world.settle(client.ended)).toBe("stopped");
});
