/** Where the demo's hosts run: in this process on a log in memory, or as processes on a nats-server with JetStream. */
import { fork } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { memoryLog, memoryTransport, type Transport } from "../../../index.js";
import { connectNats } from "../../../nats.js";
import { endProcess, owned } from "../../owned-processes.js";
import { startNatsServer } from "../nats-server.js";
import { SeverableLog } from "../severable-log.js";
import { SeverableTransport } from "../severable-transport.js";
import { packagePath } from "../../package-path.js";
import { SILENCE_MS, startHost } from "./host.js";

export interface DemoHost {
  readonly ready: Promise<void>;
  /** Ends the host without notice, and returns how that was done. */
  kill(): Promise<string>;
  /** Frees what is left of the host. */
  close(): Promise<void>;
}

export interface Cluster {
  /** Where the orders are stored. */
  readonly storage: string;
  readonly transport: Transport;
  startHost(name: string): DemoHost;
}

type Use<Result> = (cluster: Cluster) => Promise<Result>;

const HOST_PROCESS = packagePath("dist/src/cli/demos/actors/host-process.js");

export async function inMemory<Result>(use: Use<Result>): Promise<Result> {
  const [broker, shared] = [memoryTransport(), memoryLog()];
  const start = (name: string): DemoHost => {
    const [transport, log] = [new SeverableTransport(broker), new SeverableLog(shared, SILENCE_MS)];
    const host = startHost(name, transport, log);
    const kill = async (): Promise<string> => {
      transport.sever();
      log.sever();
      return "cut off from the network and the log";
    };
    return { ready: host.ready, kill, close: () => host.stop() };
  };
  return await use({ storage: "a log in memory", transport: broker, startHost: start }).finally(() => broker.close());
}

/** @throws Error that says how to install the server, or why it does not start */
export async function onProcesses<Result>(use: Use<Result>): Promise<Result> {
  const tree = `fractal-tree-demo-${process.pid}`;
  const store = await mkdtemp(join(tmpdir(), `${tree}-`));
  await using _ = { [Symbol.asyncDispose]: () => rm(store, { recursive: true, force: true }) };
  await using server = await startNatsServer(tree, ["--jetstream", "--store_dir", store]);
  const transport = await connectNats({ servers: server.url, tree });
  const storage = `JetStream (nats-server, process ${server.pid})`;
  return await use({ storage, transport, startHost: (name) => forkHost(tree, server.url, name) }).finally(() =>
    transport.close(),
  );
}

function forkHost(tree: string, servers: string, name: string): DemoHost {
  const stdio = ["ignore", "ignore", "inherit", "ipc"] as const;
  const child = owned(fork(HOST_PROCESS, [tree, servers, name], { execArgv: [], stdio: [...stdio] }));
  const ready = new Promise<void>((resolve, reject) => {
    child.once("message", () => resolve());
    child.once("error", reject);
    child.once("exit", () => reject(new Error(`the process of host ${name} ended before it was ready`)));
  });
  const close = (): Promise<void> => endProcess(child);
  return { ready, close, kill: () => close().then(() => `SIGKILL to process ${child.pid}`) };
}
