/**
 * Commands under way when a real server cannot be reached: they began seconds after their callers had been told "timed out",
 * from a socket's buffers, or from what was kept until the connection was back.
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type CommandOutcome, createNode, type Node, type Transport } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS, PATIENTLY } from "../support/patience.js";
import { startTcpProxy, type TcpProxy } from "../support/servers/tcp-proxy.js";

let server: NatsServer;
/** Between the caller and the server. A server that is stopped may pass on what it gets in the next moment. */
let proxy: TcpProxy;
let transports: readonly Transport[];
let shop: Node;
let a: Node;
let begun: string[];

beforeEach(async () => {
  server = await startNatsServer();
  proxy = await startTcpProxy(server.port);
  const connection = (port: number) => connectNats({ servers: `127.0.0.1:${port}`, tree: "late" });
  transports = [await connection(proxy.port), await connection(server.port)];
  const [above, below] = transports as [Transport, Transport];
  begun = [];
  shop = createNode({ path: "shop", transport: above, children: [{ id: "a" }] });
  a = createNode({ path: "shop.a", transport: below, commands: { work: (name: string) => void begun.push(name) } });
  await Promise.all([shop.start(), a.start()]);
  await shop.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  await shop.command("a", "work", "before");
});

afterEach(async () => {
  await Promise.all([a.stop({ timeoutMs: 1_000 }), shop.stop({ timeoutMs: 1_000 })]);
  await Promise.all(transports.map((transport) => transport.close()));
  await proxy.close();
  await server.stop();
});

/** A caller gives up while the server cannot be reached. */
async function late(): Promise<CommandOutcome> {
  const outcome = await shop.tryCommand("a", "work", "late", { timeoutMs: 1_000 });
  // Not before that does what lay somewhere come later than its caller's deadline for certain.
  await untilConnected(false);
  return outcome;
}

async function untilConnected(value: boolean): Promise<void> {
  await vi.waitFor(() => expect(transports[0]?.connected).toBe(value), PATIENTLY);
}

test("a command that lay in a socket's buffers while nothing got through does not begin after its deadline", async () => {
  proxy.pause();
  const outcome = await late();
  proxy.resume();
  await shop.command("a", "work", "after", { timeoutMs: PATIENCE_MS });
  expect(begun).toEqual(["before", "after"]);
  expect(outcome).toMatchObject({ status: "timedOut", error: { message: expect.stringContaining("not been heard") } });
});

test("a command that was given while the transport was disconnected does not begin after its deadline", async () => {
  proxy.cutNext(Infinity);
  proxy.cut();
  await untilConnected(false);
  const outcome = await late();
  proxy.cutNext(0);
  await untilConnected(true);
  await shop.command("a", "work", "after", { timeoutMs: PATIENCE_MS });
  expect(begun).toEqual(["before", "after"]);
  expect(outcome).toMatchObject({
    status: "timedOut",
    error: { message: expect.stringContaining("disconnected for") },
  });
});
