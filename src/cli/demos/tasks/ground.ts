/** What the demo's tree stands on: threads and memory, or processes and a nats-server with JetStream. */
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
import { DEMO_TREE, withJetStream } from "../nats-server.js";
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
export function onProcesses<Result>(folder: string, use: Use<Result>): Promise<Result> {
  return withJetStream(async ({ url, pid }) => {
    const nats = { servers: url, tree: DEMO_TREE };
    const transport = await connectNats(nats);
    const data: DigesterData = { folder, nats };
    const start = childProcess(DIGESTER, { data, argv: [DEMO_TREE], execArgv: [] });
    const description = `in a JetStream log (nats-server, process ${pid})`;
    const log = jetStreamLog(transport, { silenceMs: 1_000 });
    return use({ description, transport, log, start }).finally(() => transport.close());
  });
}
