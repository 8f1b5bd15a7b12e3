/** Three real processes send to one WebSocket server through Stately's client. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { StatelyInspectionEvent } from "@statelyai/inspect";
import { expect, inject, onTestFinished, test } from "vitest";
import { WebSocketServer } from "ws";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";

test("processes that share an inspector show each actor and each call once", async () => {
  await using nats = await startNatsServer();
  // Stately's own relay would listen on all interfaces.
  const relay = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => relay.close());
  const events: StatelyInspectionEvent[] = [];
  relay.on("connection", (socket) => {
    socket.on("message", (data: Buffer) => events.push(JSON.parse(data.toString()) as StatelyInspectionEvent));
  });
  await once(relay, "listening");
  const url = `ws://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const start = async (path: string): Promise<ChildProcess> => {
    const child = fork(join(inject("programs"), "test/nats/processes/inspected-process.js"), [path, nats.url, url]);
    onTestFinished(() => void child.kill("SIGKILL"));
    await once(child, "message");
    return child;
  };
  const arrows = (type: string): string[] =>
    events.flatMap((each) =>
      each.type === "@xstate.event" && each.event.type === type ? [`${each.sourceId} > ${each.sessionId}`] : [],
    );

  const [web, ...others] = await Promise.all([start("shop.web"), start("shop.orders.a"), start("shop")]);
  let calls = 0;
  // The first calls go through the tree, and later ones take the direct route.
  while (!arrows("COORD_COMMAND place").includes("node:shop.web > node:shop.orders.a")) {
    web.send("call");
    await once(web, "message");
    calls++;
  }
  for (const child of [web, ...others]) child.send("flush");
  await expect.poll(() => arrows("flushed"), { timeout: PATIENCE_MS }).toHaveLength(3);

  const actors = events.filter((event) => event.type === "@xstate.actor");
  const names = new Map<string | undefined, string>(actors.map(({ sessionId, name }) => [sessionId, name]));
  expect
    .soft(actors.map(({ name, parentId }) => `${name} in ${names.get(parentId) ?? "nothing"}`).toSorted())
    .toEqual([
      "pump in shop.orders.a",
      "pump in shop.web",
      "shop in nothing",
      "shop.orders in shop",
      "shop.orders.a in shop.orders",
      "shop.web in shop",
      "valve in pump",
      "valve in pump",
    ]);
  expect.soft(names.size).toBe(8);
  expect.soft(actors.filter(({ definition }) => definition?.includes("SYNCHRONIZED"))).toHaveLength(4);
  expect.soft(arrows("COORD_COMMAND place").filter((arrow) => arrow.endsWith(".a"))).toHaveLength(calls);
  expect
    .soft(arrows("COORD_COMPLETE place").filter((arrow) => arrow.startsWith("node:shop.orders.a")))
    .toHaveLength(calls);
});
