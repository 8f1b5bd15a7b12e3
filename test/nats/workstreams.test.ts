/** Every operation of the workstreams, in memory and over a real NATS server with a JetStream log or with Raft. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createNode, type Log, memoryLog, memoryTransport, type Node, type Transport } from "../../src/index.js";
import { connectNats, jetStreamLog } from "../../src/nats.js";
import { hosting, type RunningWorkstream, workstreams } from "../../src/services.js";
import { startMembers } from "../log/raft/real-members.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { sample } from "../support/sample.js";
import { ignoreStalls } from "../support/stall-free-clock.js";
import { convergenceConformance } from "../workstreams/conformance/convergence.js";
import { filesConformance } from "../workstreams/conformance/files.js";
import { recoveryConformance } from "../workstreams/conformance/recovery.js";
import { sharingConformance } from "../workstreams/conformance/sharing.js";
import { filesIn, folderWith, puppet, type Run, streamsOf } from "../workstreams/kit.js";

ignoreStalls();

const parts = new Map<Node, Transport>();
const memory = memoryTransport();
let server: NatsServer;
let raft: Awaited<ReturnType<typeof startMembers>> | undefined;

beforeAll(async () => {
  server = await startNatsServer({ jetstream: true });
});
afterAll(async () => {
  for (const node of [...parts.keys()].toReversed()) await node.stop();
  for (const transport of new Set(parts.values())) await transport.close();
  await raft?.stop();
  await server.stop();
});

async function logOf(tree: string, transport: Transport): Promise<Log> {
  if (tree === "memory") return memoryLog();
  if (tree !== "raft") return jetStreamLog(transport, { silenceMs: 600 });
  raft ??= await startMembers({ servers: server.url, tree }, 60_000);
  return raft.all[0].log;
}

/** Over NATS with a connection of its own, as a process has. */
async function start(tree: string, path: string, leaseMs = 60_000): Promise<Node> {
  const transport = tree === "memory" ? memory : await connectNats({ servers: server.url, tree });
  const node = createNode({
    path,
    transport,
    ...(path === "shop" && hosting(await logOf(tree, transport), { leaseMs })),
  });
  parts.set(node, transport);
  await node.start();
  return node;
}

describe.each(sample(["jetstream", "memory", "raft"], 1))("on %s", (tree) => {
  let shop: Node;
  let leaves: readonly Node[];
  let groups = 0;

  beforeAll(async () => {
    shop = await start(tree, "shop");
    leaves = [await start(tree, "shop.a"), await start(tree, "shop.b")];
  });

  const run: Run = async (handlers, options, work) => {
    const workers = await Promise.all(leaves.map((leaf) => workstreams(leaf).work(handlers, work)));
    const group = await workstreams(shop).open(`g${++groups}`, {
      streams: streamsOf(handlers),
      retryDelayMs: 0,
      ...options,
    });
    onTestFinished(async () => {
      if ((await workstreams(shop).list()).some(({ name }) => name === group.name)) await group.cancel();
      await Promise.all(workers.map((worker) => worker.close()));
    });
    return group;
  };

  convergenceConformance(run);
  recoveryConformance(run);
  sharingConformance(run);
  filesConformance(run);
});

it("a group outlives its root, its worker and whoever opened it", async () => {
  const options = { target: await folderWith(), streams: [{ id: "a" }] };
  const [root, leaf, a] = [await start("lost", "shop", 3_000), await start("lost", "shop.a"), puppet()];
  const begin = async (stream: RunningWorkstream) => {
    await stream.writeFile("x", "saved");
    await stream.save("half");
    await stream.send("a", "note", { isDurable: true });
    return a.handler(stream);
  };
  await workstreams(leaf).work({ a: begin });
  await workstreams(root).open("g", options);
  await a.stream;
  await Promise.all([root, leaf].map(async (node) => parts.get(node)?.close()));

  const next = workstreams(await start("lost", "shop"));
  await next.work({ a: async ({ partial, attempt, receive }) => [partial, attempt, (await receive()).body] });
  const group = await next.open("g", options);
  expect([group.isNew, await group.converge()]).toEqual([false, { a: ["half", 1, "note"] }]);
  expect(await filesIn(options.target)).toEqual({ x: "saved" });
});
