/** A user's own connection works with each minor version of nats.js. */
import { connect as connect35 } from "nats-3.5";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode, type StartContext } from "../../../src/index.js";
import { natsTransport } from "../../../src/nats.js";
import { eventually } from "../../support/eventually.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { freePort } from "../../support/ports.js";
import { CLIENT_VERSIONS } from "../client-versions.js";

const REDIALLING = { noRandomize: true, maxReconnectAttempts: -1, reconnectTimeWait: 20, reconnectJitter: 1 };

describe.each(CLIENT_VERSIONS)("a connection of version %s", (_, connect) => {
  it("carries calls, also after it has moved to a server that was down at first", async () => {
    await using early = await startNatsServer();
    const latePort = await freePort();
    const connection = await connect({ servers: [`127.0.0.1:${latePort}`, early.url], ...REDIALLING });
    onTestFinished(() => connection.close());
    const transport = natsTransport({ connection, tree: "shop" });
    const shared = { transport, logger: "silent", shutdownTimeoutMs: 100 } as const;
    await using shop = createNode({ path: "shop", children: [{ id: "till" }], ...shared });
    await using till = createNode({ path: "shop.till", commands: { echo: (text: string) => text }, ...shared });
    await Promise.all([shop.start(), till.start()]);
    await Promise.all([shop.until("SYNCHRONIZED"), till.until("SYNCHRONIZED")]);
    expect(await shop.call("shop.till", "echo", "before")).toBe("before");

    await using late = await startNatsServer({ port: latePort });
    await early.kill();
    await eventually(() => expect([transport.connected, connection.info?.port]).toEqual([true, late.port]));
    await eventually(async () => expect(await shop.call("shop.till", "echo", "after")).toBe("after"));
  });
});

it("has a child's subscriptions at the server before that child's answer arrives", async () => {
  await using server = await startNatsServer();
  const connection = await connect35({ servers: server.url, ...REDIALLING });
  onTestFinished(() => connection.close());
  let hasOwnMessage = false;
  // The server returns this message in order, and only if it has the subscription.
  const subscribe = (): void => {
    connection.subscribe("prices", { callback: () => void (hasOwnMessage = true) });
    connection.publish("prices");
  };
  const start = ({ path, transport }: StartContext) =>
    createNode({ path, transport, logger: "silent", commands: { subscribe } });
  const transport = natsTransport({ connection, tree: "shop" });
  await using shop = createNode({ path: "shop", transport, logger: "silent", children: [{ id: "feed", start }] });
  await shop.start();
  await shop.until("SYNCHRONIZED");
  await shop.call("shop.feed", "subscribe");
  expect(hasOwnMessage).toBe(true);
});

it("keeps the servers that setServers has given to a connection", async () => {
  await using server = await startNatsServer();
  const connection = await connect35({ servers: [server.url, `127.0.0.1:${await freePort()}`], ...REDIALLING });
  onTestFinished(() => connection.close());
  const replaced = [`127.0.0.1:${server.port}`, `127.0.0.1:${await freePort()}`];
  connection.setServers(replaced);
  await natsTransport({ connection, tree: "shop" }).close();
  expect(new Set(connection.getServers().map(({ listen }) => listen))).toEqual(new Set(replaced));
});
