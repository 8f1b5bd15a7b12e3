/** Where the demo's hosts run: in this process on a log in memory, or as processes on a nats-server with JetStream. */
import { memoryLog, memoryTransport, type Transport } from "../../../index.js";
import { connectNats } from "../../../nats.js";
import { endProcess } from "../../owned-processes.js";
import { forkProgram } from "../forking.js";
import { DEMO_TREE, withJetStream } from "../nats-server.js";
import { SeverableLog } from "../severable-log.js";
import { SeverableTransport } from "../severable-transport.js";
import { type RunningHost, SILENCE_MS, startHost } from "./host.js";

export interface DemoHost extends RunningHost {
  /** Ends the host without notice, and returns how that was done. */
  kill(): Promise<string>;
}

export interface Cluster {
  /** Where the orders are stored. */
  readonly storage: string;
  readonly transport: Transport;
  startHost(name: string): DemoHost;
}

type Use<Result> = (cluster: Cluster) => Promise<Result>;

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
    return { ...host, kill };
  };
  return await use({ storage: "a log in memory", transport: broker, startHost: start }).finally(() => broker.close());
}

/** @throws Error that says how to install the server, or why it does not start */
export function onProcesses<Result>(use: Use<Result>): Promise<Result> {
  return withJetStream(async ({ url, pid }) => {
    const transport = await connectNats({ servers: url, tree: DEMO_TREE });
    const storage = `JetStream (nats-server, process ${pid})`;
    return use({ storage, transport, startHost: (name) => forkHost(url, name) }).finally(() => transport.close());
  });
}

function forkHost(servers: string, name: string): DemoHost {
  const child = forkProgram("actors/host-process.js", [DEMO_TREE, servers, name]);
  const ready = new Promise<void>((resolve, reject) => {
    child.once("message", () => resolve());
    child.once("error", reject);
    child.once("exit", () => reject(new Error(`the process of host ${name} ended before it was ready`)));
  });
  const close = (): Promise<void> => endProcess(child);
  return { ready, close, kill: () => close().then(() => `SIGKILL to process ${child.pid}`) };
}
