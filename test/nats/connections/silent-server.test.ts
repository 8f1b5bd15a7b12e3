/** A client that knows several servers leaves a silent one, and an attempt that is given up leaves no socket. */
import { once } from "node:events";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { pipeline } from "node:stream";
import { test, type TestContext, vi } from "vitest";
import { createNode } from "../../../src/index.js";
import { connectNats, natsTransport } from "../../../src/nats.js";
import { connect as connect3 } from "@nats-io/transport-node";
import { connect as connect2 } from "nats";
import type { Transport } from "../../../src/tree/transport/transport.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS, PATIENTLY } from "../../support/patience.js";
import { freePort } from "../../support/ports.js";
import { startSilentServer } from "../../support/servers/silent-server.js";
import { startTcpProxy, type TcpProxy } from "../../support/servers/tcp-proxy.js";
import { settled } from "../../tree/transport/conformance.js";

/** A test fails if the client waits for this connect timeout. */
const NEVER_MS = 10 * PATIENCE_MS;
const DEAD_MS = 4_000;

const addressOf = ({ port }: { readonly port: number }): string => `127.0.0.1:${port}`;

function changesOf(transport: Transport): boolean[] {
  const seen: boolean[] = [];
  transport.onConnection((connected) => seen.push(connected));
  return seen;
}

/** Connects through the first proxy, which is listed under two names. */
async function connectThrough(
  { onTestFinished }: TestContext,
  port: number,
  first: TcpProxy,
  ...others: readonly TcpProxy[]
): Promise<Transport> {
  for (const proxy of others) proxy.moveTo(await freePort());
  const servers = [`localhost:${first.port}`, ...[first, ...others].map(addressOf)];
  const transport = await connectNats({ servers, tree: "test", connectTimeoutMs: NEVER_MS });
  for (const proxy of others) proxy.moveTo(port);
  onTestFinished(() => transport.close());
  return transport;
}

test.concurrent("a client returns to its server after a pause if all other addresses are out of reach", async (context) => {
  const { expect, onTestFinished } = context;
  await using server = await startNatsServer();
  await using first = await startTcpProxy(server.port);
  await using silent = await startSilentServer();
  const others = await Promise.all(Array.from({ length: 8 }, () => startTcpProxy(silent.port)));
  for (const proxy of others) onTestFinished(() => proxy.close());
  const transport = await connectThrough(context, silent.port, first, ...others);
  const seen = changesOf(transport);
  first.freeze();
  transport.check?.(DEAD_MS);
  await vi.waitFor(() => expect(seen).toEqual([false, true]), PATIENTLY);
});

test.concurrent("a client moves to a server that is slow to greet", async (context) => {
  const { expect, onTestFinished } = context;
  await using server = await startNatsServer();
  await using first = await startTcpProxy(server.port);
  await using second = await startTcpProxy(server.port);
  const slow = createServer((client) => {
    client.on("error", () => {});
    setTimeout(() => {
      if (!client.destroyed) pipeline(client, createConnection(server.port, "127.0.0.1"), client, () => {});
    }, 700);
  });
  await once(slow.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void slow.close());
  const seen = changesOf(await connectThrough(context, (slow.address() as AddressInfo).port, first, second));
  first.moveTo(await freePort());
  first.cut();
  await vi.waitFor(() => expect(seen).toEqual([false, true]), PATIENTLY);
});

test.concurrent.for([
  ["@nats-io/transport-node 3", connect3],
  ["nats 2", connect2],
] as const)(
  "a user's connection of %s leaves a silent server for another one",
  async ([, connect], { expect, onTestFinished }) => {
    await using server = await startNatsServer();
    await using proxy = await startTcpProxy(server.port);
    const connection = await connect({ servers: [proxy, server].map(addressOf), noRandomize: true, timeout: NEVER_MS });
    onTestFinished(() => connection.close());
    const transport = natsTransport({ connection, tree: "test" });
    const seen = changesOf(transport);
    proxy.pause();
    transport.check?.(DEAD_MS);
    await vi.waitFor(() => expect(seen).toEqual([false, true]), PATIENTLY);
    expect(connection.getServer()).toBe(addressOf(server));
  },
);

test.concurrent("the first reconnect goes to another server", async ({ expect, onTestFinished }) => {
  await using server = await startNatsServer();
  await using proxy = await startTcpProxy(server.port);
  const servers = [proxy, server].map(addressOf);
  const connection = await connect3({ servers, noRandomize: true, reconnectDelayHandler: () => 0 });
  onTestFinished(() => connection.close());
  const seen = changesOf(natsTransport({ connection, tree: "test" }));
  await connection.reconnect();
  await vi.waitFor(() => expect(seen).toEqual([false, true]), PATIENTLY);
  expect(connection.getServer()).toBe(addressOf(server));
});

test.concurrent("an attempt closes its socket when its signal aborts", async ({ expect }) => {
  await using silent = await startSilentServer();
  const unwanted = new AbortController();
  const { signal } = unwanted;
  const connecting = connectNats({ servers: addressOf(silent), tree: "test", connectTimeoutMs: NEVER_MS, signal });
  await expect.poll(() => silent.counts.opened).toBe(1);
  unwanted.abort(new Error("unwanted"));
  await expect(connecting).rejects.toThrow("unwanted");
  await expect.poll(() => silent.counts).toEqual({ opened: 1, closed: 1 });
});

// The remaining tests depend on short times, or block the process, so they run alone.

test("a child moves past silent servers before its parent gives it up", async (context) => {
  const { expect, onTestFinished } = context;
  await using server = await startNatsServer();
  await using first = await startTcpProxy(server.port);
  await using second = await startTcpProxy(server.port);
  await using third = await startTcpProxy(server.port);
  const transport = await connectThrough(context, server.port, first, second, third);
  const direct = await connectNats({ servers: server.url, tree: "test" });
  onTestFinished(() => direct.close());
  const heartbeat = { minMs: 100, maxMs: 200 };
  await using root = createNode({ path: "t", transport: direct, heartbeat, children: [{ id: "a", remote: true }] });
  await using child = createNode({ path: "t.a", transport, heartbeat, commands: { ping: () => "pong" } });
  await Promise.all([root.start(), child.start()]);
  await root.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  const seen = changesOf(transport);
  first.pause();
  second.pause();
  expect(await root.call("t.a", "ping", null, { timeoutMs: PATIENCE_MS })).toBe("pong");
  expect(seen).toEqual([false, true]);
});

test.for(["t", "t.a"])(
  "a root adds no checks of its server if %s would hold calls in an outage",
  async (pausing, context) => {
    const { expect } = context;
    await using server = await startNatsServer();
    await using first = await startTcpProxy(server.port);
    await using second = await startTcpProxy(server.port);
    const transport = await connectThrough(context, server.port, first, second);
    const options = { transport, heartbeat: { minMs: 50, maxMs: 100 }, logger: "silent" } as const;
    const at = (path: string) => ({ path, ...options, onOrphaned: path === pausing ? "pause" : "continue" }) as const;
    await using root = createNode({ ...at("t"), children: [{ id: "a", start: () => createNode(at("t.a")) }] });
    await root.start();
    await root.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
    const check = vi.spyOn(transport, "check");
    let signs = 0;
    transport.subscribe("ft.test.all.t", () => void signs++);
    await vi.waitFor(() => expect(signs).toBeGreaterThan(10), PATIENTLY);
    // The client's own pings, 5 s apart, still cause some.
    expect(check.mock.calls.length).toBeLessThan(signs / 2);
  },
);

test("a client stays with its server while a burst of small messages crosses a slow link", async (context) => {
  const { expect, onTestFinished } = context;
  await using server = await startNatsServer();
  const bytesPerMs = 1_000;
  const narrow = createServer((client) => {
    const upstream = createConnection(server.port, "127.0.0.1");
    pipeline(upstream, client, () => {});
    client.on("data", (chunk) => {
      upstream.write(chunk);
      client.pause();
      setTimeout(() => client.resume(), chunk.length / bytesPerMs);
    });
  });
  await once(narrow.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void narrow.close());
  await using first = await startTcpProxy((narrow.address() as AddressInfo).port);
  await using second = await startTcpProxy(server.port);
  const transport = await connectThrough(context, server.port, first, second);
  const seen = changesOf(transport);
  const last = vi.fn<() => void>();
  transport.subscribe("last", last);
  for (let sent = 0; sent < 1_250; sent++) transport.publish("burst", new Uint8Array(4_000));
  transport.publish("last", new Uint8Array(1));
  transport.check?.(10_000);
  await vi.waitFor(() => expect(last.mock.calls.length + seen.length).toBeGreaterThan(0), PATIENTLY);
  expect(seen).toEqual([]);
});

test("a process that was blocked stays with its server", async (context) => {
  const { expect } = context;
  await using server = await startNatsServer();
  await using first = await startTcpProxy(server.port);
  await using second = await startTcpProxy(server.port);
  const transport = await connectThrough(context, server.port, first, second);
  const seen = changesOf(transport);
  // The proxy is blocked too, so the answer has not even arrived when the process goes on.
  transport.check?.(10_000);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_100);
  await settled({ publisher: transport, subscriber: transport });
  expect(seen).toEqual([]);
});

test("a root with only its own children keeps checking its server, and leaves a silent one", async (context) => {
  const { expect } = context;
  await using server = await startNatsServer();
  await using first = await startTcpProxy(server.port);
  await using second = await startTcpProxy(server.port);
  const transport = await connectThrough(context, server.port, first, second);
  const options = { transport, heartbeat: { minMs: 50, maxMs: 100 }, logger: "silent" } as const;
  const children = [{ id: "a", start: () => createNode({ path: "t.a", ...options }) }];
  await using root = createNode({ path: "t", ...options, children });
  await root.start();
  await root.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  const seen = changesOf(transport);
  const check = vi.spyOn(transport, "check");
  // The client's own pings, 5 s apart, could not cause so many.
  await vi.waitFor(() => expect(check.mock.calls.length).toBeGreaterThan(PATIENCE_MS / 5_000 + 1), PATIENTLY);
  first.pause();
  await vi.waitFor(() => expect(seen).toEqual([false, true]), PATIENTLY);
});

test.for([{}, { tls: { handshakeFirst: true } }])(
  "an attempt with %j closes its socket at its timeout",
  async (more, { expect }) => {
    await using silent = await startSilentServer();
    const connecting = connectNats({ servers: addressOf(silent), tree: "test", connectTimeoutMs: 500, ...more });
    await expect(connecting).rejects.toMatchObject({ code: "TRANSPORT_UNAVAILABLE" });
    await expect.poll(() => silent.counts).toEqual({ opened: 1, closed: 1 });
  },
);
