/** A root's successor learns from the server whether anybody listens, and otherwise from its predecessor. */
import { expect, onTestFinished, test } from "vitest";
import { createNode, type NodeOptions } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { startNatsServer } from "../../support/servers/nats-server.js";

async function start() {
  const server = await startNatsServer();
  onTestFinished(() => server[Symbol.asyncDispose]());
  return server;
}

async function connect(servers: string) {
  const transport = await connectNats({ servers, tree: "shop" });
  onTestFinished(() => transport.close());
  return transport;
}

test("a root that is alone starts without waiting for any timer", async () => {
  const server = await start();
  const transport = await connect(server.url);
  const clock = new SimulatedClock();
  const shop = createNode({ path: "shop", transport, clock, logger: "silent" });
  await shop.start();
  expect(shop.state).toBe("SYNCHRONIZED");
  await Promise.all([shop.stop(), clock.advance(1_000)]);
});

test("a root finishes its call before its successor starts, and nothing warns", async () => {
  const server = await start();
  const first = await connect(server.url);
  const second = await connect(server.url);
  const lines: string[] = [];
  const note = ({ event }: { event?: string }) => void lines.push(String(event));
  let hasBegunToStop = () => {};
  const stopping = new Promise<void>((resolve) => (hasBegunToStop = resolve));
  const info = ({ event }: { event?: string }) => void (event === "node.stopping" && hasBegunToStop());
  const options = { path: "shop", logger: { debug() {}, info, warn: note, error: note } } as Pick<
    NodeOptions,
    "path" | "logger"
  >;
  const work = () => stopping.then(() => lines.push("answered"));
  const old = createNode({ ...options, transport: first, commands: { work } });
  await old.start();
  await (first as unknown as { connection: { flush(): Promise<void> } }).connection.flush();
  const call = old.call("shop", "work", null, { timeoutMs: PATIENCE_MS });
  await using next = createNode({ ...options, transport: second });
  await next.start();
  lines.push("started");
  await call;
  expect([await old.ended, lines]).toEqual(["shutdown", ["answered", "started"]]);
});
