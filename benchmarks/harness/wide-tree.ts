/** A tree of three levels in this process, for those who look at it. Over NATS every level has its own connection. */
import { setTimeout as sleep } from "node:timers/promises";
import { createClient, createNode, memoryTransport, type Node, type Transport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { median } from "./rows.js";

export interface ViewInput {
  readonly servers: string | null;
  /** Children of the root, and of each of those. */
  readonly width: number;
  /** How long CPU is counted each time, milliseconds. */
  readonly windowMs: number;
}

export async function startWideTree({ servers, width, windowMs }: ViewInput) {
  const memory = memoryTransport();
  const connect = async (): Promise<Transport> => (servers === null ? memory : connectNats({ servers, tree: "view" }));
  const below = (path: string): string[] => Array.from({ length: width }, (_, at) => `${path}.n${at}`);
  for (const level of [["root"], below("root")]) await startLevel(level, await connect());
  const leaves = await startLevel(below("root").flatMap(below), await connect());
  const client = createClient({ root: "root", name: "bench", transport: await connect() });
  await sleep(500 + windowMs);
  return { client, leaves };
}

async function startLevel(paths: readonly string[], transport: Transport): Promise<readonly Node[]> {
  // Beats come at their final pace from the start, so that the idle tree costs the same in each window.
  const heartbeat = { minMs: 2_000, maxMs: 2_000 };
  const alike = { transport, heartbeat, version: "1.0", commands: { ping: () => "pong" } };
  const nodes = paths.map((path) => createNode({ path, ...alike }));
  for (let at = 0; at < nodes.length; at += 500)
    await Promise.all(nodes.slice(at, at + 500).map((node) => node.start().then(() => node.until("SYNCHRONIZED"))));
  return nodes;
}

/** Of this process. The median of three windows: one of them may have a collection of garbage. */
export async function cpuPercent(windowMs: number): Promise<number> {
  const percents: number[] = [];
  while (percents.length < 3) {
    const before = process.cpuUsage();
    await sleep(windowMs);
    const { user, system } = process.cpuUsage(before);
    percents.push((user + system) / 10 / windowMs);
  }
  return median(percents);
}
