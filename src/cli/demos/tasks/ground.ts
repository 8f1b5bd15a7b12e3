/** What the demo's tree stands on: threads and memory, or processes and a nats-server with JetStream. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  childProcess,
  type Log,
  memoryLog,
  memoryTransport,
  type Starter,
  type Transport,
  workerThread,
} from "../../../index.js";
import { connectNats, jetStreamLog } from "../../../nats.js";
import { startNatsServer } from "../nats-server.js";
import { packagePath } from "../../package-path.js";
import type { DigesterData } from "./digester.js";

export interface Ground {
  readonly description: string;
  readonly transport: Transport;
  readonly log: Log;
  /** Of a worker. */
  readonly start: Starter;
}

type Use<Result> = (ground: Ground) => Promise<Result>;

const DIGESTER = packagePath("dist/src/cli/demos/tasks/digester.js");

export function onThreads<Result>(folder: string, use: Use<Result>): Promise<Result> {
  const start = workerThread(DIGESTER, { data: { folder, nats: null } satisfies DigesterData });
  return use({ description: "in memory", transport: memoryTransport(), log: memoryLog(), start });
}

/** @throws Error that says how to install the server, or why it does not start */
export async function onProcesses<Result>(folder: string, use: Use<Result>): Promise<Result> {
  const tree = `fractal-tree-demo-${process.pid}`;
  const store = await mkdtemp(join(tmpdir(), `${tree}-`));
  await using _ = { [Symbol.asyncDispose]: () => rm(store, { recursive: true, force: true }) };
  await using server = await startNatsServer(tree, ["--jetstream", "--store_dir", store]);
  const nats = { servers: server.url, tree };
  const transport = await connectNats(nats);
  const start = childProcess(DIGESTER, { data: { folder, nats } satisfies DigesterData, argv: [tree], execArgv: [] });
  const description = `in a JetStream log (nats-server, process ${server.pid})`;
  return await use({ description, transport, log: jetStreamLog(transport, { silenceMs: 1_000 }), start }).finally(() =>
    transport.close(),
  );
}
