/** What coordination adds to the time that a group's handlers take. Root and worker share this process; over NATS each has a connection. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type Log, memoryLog, memoryTransport, type Node, type Transport } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { type GroupOptions, hosting, workstreams as service } from "fractal-tree/services";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, Reading } from "../harness/bench.js";

const OVERHEAD = "16 streams of 1 s, overhead";
const FILES = 500;
const FULL_SIZE = { waitMs: 1_000, emptyStreams: 256, files: FILES };
type Size = typeof FULL_SIZE;
const SMOKE_SIZE: Size = { waitMs: 10, emptyStreams: 2, files: 2 };

export const workstreams: Bench = {
  name: "workstreams",
  question: "What does it cost to run a group of workstreams, from its opening to its results?",
  runs: 3,
  warmUps: 1,
  long: { runs: 9 },
  baseline: null,
  async stage({ length }, measure) {
    const size = length === "smoke" ? SMOKE_SIZE : FULL_SIZE;
    const server = await startNatsServer({ jetstream: true });
    const connect = () => connectNats({ servers: server.url, tree: "bench" });
    const [memory, above, below] = [memoryTransport(), await connect(), await connect()];
    try {
      await using local = await startTree(memoryLog(), { above: memory, below: memory }, size);
      await using remote = await startTree(jetStreamLog(above), { above, below }, size);
      await measure([
        { variant: "memory", measure: () => readingsOf(local.root, size) },
        { variant: "JetStream", measure: () => readingsOf(remote.root, size) },
      ]);
    } finally {
      await Promise.all([above.close(), below.close()]);
      await server.stop();
    }
  },
};

async function startTree(log: Log, { above, below }: Readonly<Record<"above" | "below", Transport>>, size: Size) {
  const root = createNode({ path: "bench", transport: above, ...hosting(log) });
  const worker = createNode({ path: "bench.worker", transport: below });
  for (const node of [root, worker]) await node.start();
  await service(worker).work({
    wait: () => sleep(size.waitMs),
    nothing: () => {},
    change: (stream) => stream.writeFile(stream.id, "new"),
  });
  return { root, [Symbol.asyncDispose]: () => worker.stop().then(() => root.stop()) };
}

async function readingsOf(root: Node, size: Size): Promise<readonly Reading[]> {
  const target = await mkdtemp(join(tmpdir(), "bench-workstreams-"));
  await using _ = { [Symbol.asyncDispose]: () => rm(target, { recursive: true }) };
  for (let file = 0; file < size.files; file++) await writeFile(join(target, String(file)), "x".repeat(4_096));
  const bareMs = await timed(() => Promise.all(Array.from({ length: 16 }, () => sleep(size.waitMs))));
  return [
    { case: OVERHEAD, unit: "%", value: 100 * ((await groupMs(root, "wait", 16)) / bareMs - 1) },
    { case: "256 empty streams", unit: "ms", value: await groupMs(root, "nothing", size.emptyStreams) },
    { case: `4 workspaces of ${FILES} files`, unit: "ms", value: await groupMs(root, "change", 4, { target }) },
  ];
}

async function groupMs(root: Node, type: string, length: number, options: GroupOptions = {}): Promise<number> {
  const streams = Array.from({ length }, (_, place) => ({ id: String(place), type }));
  const tookMs = await timed(async () => (await service(root).open(type, { ...options, streams })).converge());
  await (await service(root).get(type)).remove();
  return tookMs;
}

async function timed(job: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await job();
  return performance.now() - startMs;
}
