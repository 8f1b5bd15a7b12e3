/** A real server behind a slow link. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { createNode, type Node } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS, PATIENTLY } from "../support/patience.js";

/** A proxy that passes what the server sends through `shape`, one chunk after another. */
async function proxyTo(port: number, shape: (chunk: Buffer) => Promise<Buffer>): Promise<number> {
  const proxy = createServer((client) => {
    const upstream = connect(port, "127.0.0.1");
    let queue: Promise<unknown> = Promise.resolve();
    for (const socket of [client, upstream]) socket.on("error", () => {});
    client.pipe(upstream);
    upstream.on("data", (chunk: Buffer) => {
      queue = queue.then(async () => client.write(await shape(chunk)));
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  return (proxy.address() as AddressInfo).port;
}

async function transportTo(port: number) {
  const transport = await connectNats({ servers: `127.0.0.1:${port}`, tree: "fleet" });
  onTestFinished(() => transport.close());
  return transport;
}

async function start(path: string, port: number): Promise<Node> {
  const node = createNode({ path, transport: await transportTo(port), commands: { ping: () => "pong" } });
  await node.start();
  await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return node;
}

test("a broadcast document crosses a throttled connection once", async () => {
  await using server = await startNatsServer();
  let bytes = 0;
  const slowPort = await proxyTo(server.port, (chunk) => {
    bytes += chunk.length;
    return sleep(chunk.length / 128, chunk);
  });
  await using hq = await start("hq", server.port);
  await using near = await start("hq.near", server.port);
  await using far = await start("hq.far", slowPort);
  await hq.command("far", "ping", null, { idempotent: true });
  hq.synchronize("x".repeat(230_000));
  await vi.waitFor(() => expect([near.synced?.version, far.synced?.version]).toEqual([1, 1]), PATIENTLY);
  // This call queues behind any copies.
  await hq.command("far", "ping");
  expect(bytes / 230_000).toBeLessThan(1.2);
});

test("a silent server counts as connected again when a message arrives before its answer", async () => {
  await using server = await startNatsServer();
  let dropsPongs = false;
  const port = await proxyTo(server.port, async (chunk) =>
    dropsPongs ? Buffer.from(chunk.toString().replaceAll("PONG\r\n", "")) : chunk,
  );
  const [near, far] = [await transportTo(server.port), await transportTo(port)];
  const wasConnected = new Promise((resolve) => far.subscribe("news", () => resolve(far.connected)));
  dropsPongs = true;
  far.check?.();
  await vi.waitFor(() => expect(far.connected).toBe(false), PATIENTLY);
  near.publish("news", Buffer.from("x"));
  expect(await wasConnected).toBe(true);
});
