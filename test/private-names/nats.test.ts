/** The private names of the NATS clients that `nats-client.ts` and `nats-dialer.ts` use. Most uses ignore a missing one. */
import { Socket } from "node:net";
import { NodeTransport, nodeResolveHost } from "@nats-io/transport-node/lib/node_transport.js";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { propertyOf } from "../../src/base/mishaps.js";
import { lastErrorOf, pendingPong, restoreListedServers } from "../../src/tree/transport/nats-client.js";
import { NatsDialer } from "../../src/tree/transport/nats-dialer.js";
import { CLIENT_VERSIONS } from "../nats/client-versions.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";

const server = await startNatsServer({ config: "max_subscriptions: 1" });
afterAll(() => server.stop());

describe.each(CLIENT_VERSIONS)("a connection of version %s", (_, connectTo) => {
  async function open(port: number = server.port) {
    const connection = await connectTo({ servers: `localhost:${port}`, inboxPrefix: "_OWN", reconnectTimeWait: 1 });
    onTestFinished(() => connection.close());
    return connection;
  }

  it("has its options, its socket, its current server and sendSubscriptions", async () => {
    const connection = await open();
    const listen = `localhost:${server.port}`;
    const defaults = { reconnect: true, maxReconnectAttempts: 10, ignoreAuthErrorAbort: false };
    expect(propertyOf(connection, "options")).toMatchObject({ ...defaults, servers: [listen], inboxPrefix: "_OWN" });
    expect(connection).toHaveProperty("protocol.transport.socket", expect.any(Socket));
    expect(connection).toHaveProperty("protocol.transport.isClosed", false);
    expect(connection).toHaveProperty("protocol.server.listen", listen);
    expect(connection).toHaveProperty("protocol.server.resolves.0.hostname", expect.any(String));
    expect(connection).toHaveProperty("protocol.sendSubscriptions", expect.any(Function));
    expect(connection.status()).toHaveProperty("stop", expect.any(Function));
  });

  it("lets its list of servers be changed", async () => {
    const connection = await open();
    const pool = propertyOf(propertyOf(connection, "protocol"), "servers") as { getServers(): unknown[] };
    pool.getServers().length = 0;
    expect(pool.getServers()).toEqual([]);
    restoreListedServers(connection);
    expect(pool.getServers()).toMatchObject([{ hostname: "localhost", port: server.port, gossiped: false }]);
  });

  it("has pongs and lastError", async () => {
    const connection = await open();
    const flushed = connection.flush();
    expect(pendingPong(connection)).toBeInstanceOf(Promise);
    await flushed;
    connection.subscribe("first");
    connection.subscribe("second");
    await expect.poll(() => lastErrorOf(connection)?.message).toMatch(/maximum subscriptions/i);
  });

  it("has connectError during a handshake", async () => {
    const proxy = await startTcpProxy(server.port);
    onTestFinished(() => proxy.close());
    const connection = await open(proxy.port);
    proxy.pause();
    await connection.reconnect();
    await expect.poll(() => propertyOf(propertyOf(connection, "protocol"), "connectError")).toBeTypeOf("function");
  });
});

it("version 3 opens each socket through the transport factory and dial", async () => {
  const dialer = new NatsDialer();
  const opened = vi.spyOn(dialer, "open");
  const connection = await dialer.connect({ servers: server.url });
  onTestFinished(() => connection.close());
  expect(opened).toHaveBeenCalledOnce();
  expect(connection).toHaveProperty("protocol.transport.connected", true);
  expect(NodeTransport.prototype).toHaveProperty("tlsFirst", expect.any(Function));
  expect(NodeTransport.prototype).toHaveProperty("peekInfo", expect.any(Function));
  expect(NodeTransport.prototype).toHaveProperty("setupHandlers", expect.any(Function));
  expect(NodeTransport.prototype).toHaveProperty("startTLS", expect.any(Function));
  expect(NodeTransport.prototype).toHaveProperty("loadClientCerts", expect.any(Function));
  expect(connection).toHaveProperty("protocol.server", expect.objectContaining({ tlsName: "", gossiped: false }));
  expect(new NodeTransport()).toMatchObject({ yields: [], closeError: undefined, signal: expect.any(Promise) });
  expect(nodeResolveHost).toBeTypeOf("function");
});
