/** Streams over NATS, PostgreSQL and the channels of processes and threads. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import {
  childProcess,
  createNode,
  memoryTransport,
  type Node,
  pool,
  streamCall,
  type Transport,
  workerThread,
} from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { postgresTransport } from "../../src/postgres.js";
import { programUrl } from "../processes/program-url.js";
import { PATIENCE_MS } from "../support/patience.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { collect, source, streamOf, upTo } from "./kit.js";

const within = { timeoutMs: PATIENCE_MS };
const chunks = upTo(300).map((number) => (number % 50 === 0 ? randomBytes(30_000).toString("hex") : number));

async function echoesAcrossTree(connect: () => Promise<Transport>): Promise<unknown[]> {
  const ends: (() => Promise<void>)[] = [];
  await using _ = {
    async [Symbol.asyncDispose]() {
      for (const end of ends.toReversed()) await end();
    },
  };
  const join = async (path: string, options: object): Promise<Node> => {
    const transport = await connect();
    ends.push(() => transport.close());
    const node = createNode({ path, transport, logger: "silent", ...options });
    ends.push(() => node.stop());
    await node.start();
    return node;
  };
  await join("shop", { children: [pool("models", { direct: true })] });
  await join("shop.models.a", { commands: source().commands });
  const gateway = await join("shop.gateway", {});
  await gateway.until("SYNCHRONIZED", within);
  const echo = () => collect(streamCall(gateway, "shop.models", "echo", null, { send: streamOf(chunks), ...within }));
  // The later two can take the direct route.
  return [...(await Promise.all([echo(), echo()])), ...(await Promise.all([echo(), echo()]))];
}

it("streams to a pool's member over NATS", async () => {
  const server = await startNatsServer();
  onTestFinished(() => server.stop());
  expect(await echoesAcrossTree(() => connectNats({ servers: server.url, tree: "shop" }))).toEqual(
    upTo(4).map(() => chunks),
  );
});

it("streams to a pool's member over PostgreSQL", async () => {
  await using server = await startPostgres(await findPostgres());
  const options = { connectionString: server.connectionString, tree: "shop", secret: "s".repeat(32) };
  expect(await echoesAcrossTree(() => postgresTransport(options))).toEqual(upTo(4).map(() => chunks));
});

it.each([
  ["ends", "count", "0,1"],
  ["is rejected", "missing", "notStarted UNKNOWN_COMMAND"],
])("an HTTP request as send keeps its response when the stream %s before the upload", async (_, name, expected) => {
  await using shop = createNode({
    path: "shop",
    transport: memoryTransport(),
    logger: "silent",
    commands: source().commands,
  });
  await shop.start();
  await shop.until("SYNCHRONIZED", within);
  const server = createServer((send, response) => {
    void collect(streamCall(shop, "shop", name, 2, { send })).then((got) => response.end(got.join(",")));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const response = await fetch(url, { method: "POST", body: new Uint8Array(5_000_000) });
  expect(await response.text()).toBe(expected);
});

async function parentOf(starter: typeof childProcess | typeof workerThread) {
  const { seen, commands } = source();
  const children = [{ id: "a", start: starter(programUrl("streaming.mjs")), startTimeoutMs: PATIENCE_MS }];
  const options = { transport: memoryTransport(), logger: "silent", detection: "fast" } as const;
  const shop = createNode({ path: "shop", ...options, commands, children });
  onTestFinished(() => shop.stop());
  await shop.start();
  await shop.until("SYNCHRONIZED", within);
  return { shop, seen };
}

it.each([
  ["process", childProcess],
  ["thread", workerThread],
])("streams to a child in a %s", async (_, starter) => {
  const { shop } = await parentOf(starter);
  expect((await collect(streamCall(shop, "shop.a", "echo", null, { send: streamOf(chunks) }))).slice(1)).toEqual(
    chunks,
  );
});

it("fails the loop when the handler's process is killed", async () => {
  const { shop } = await parentOf(childProcess);
  const stream = streamCall<number>(shop, "shop.a", "echo", null, { send: new PassThrough() });
  process.kill((await stream.next()).value as number, "SIGKILL");
  expect(await collect(stream)).toEqual(["unknown EXECUTOR_LOST"]);
});

it("closes the generator when the caller's process is killed", async () => {
  const { shop, seen } = await parentOf(childProcess);
  process.kill(await shop.call<number>("shop.a", "subscribe"), "SIGKILL");
  await expect.poll(() => seen.ends, { timeout: PATIENCE_MS }).toEqual(["the caller has fallen silent"]);
});
