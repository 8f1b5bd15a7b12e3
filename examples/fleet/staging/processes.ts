/** Starts the example's processes, and makes sure that they end with it. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

const NATS_SERVER = process.env["NATS_SERVER"] || "nats-server";
const running = new Set<ChildProcess>();

process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

export function track(child: ChildProcess): void {
  running.add(child);
  child.once("exit", () => running.delete(child));
}

export async function kill(children: readonly ChildProcess[]): Promise<void> {
  const living = children.filter((child) => running.has(child));
  for (const child of living) child.kill("SIGKILL");
  await Promise.all(living.map((child) => once(child, "exit")));
}

/** Also kills the processes that start meanwhile. */
export async function killAll(): Promise<void> {
  while (running.size > 0) await kill([...running]);
}

export function hasNatsServer(): boolean {
  return spawnSync(NATS_SERVER, ["--version"]).status === 0;
}

export interface Server {
  readonly child: ChildProcess;
  readonly address: string;
  /** The port for leaf nodes, which only the hub has. */
  readonly leafPort: number;
}

export function startServer(folder: string, config: object): Promise<Server> {
  const file = join(folder, "nats.conf");
  writeFileSync(file, JSON.stringify(config, null, 2), { mode: 0o600 });
  const child = spawn(NATS_SERVER, ["-c", file], { stdio: ["ignore", "ignore", "pipe"] });
  track(child);
  return new Promise((resolve, reject) => {
    let log = "";
    child.once("close", () => reject(new Error(`nats-server did not start:\n${log}`)));
    child.stderr.on("data", function read(chunk: Buffer) {
      log += chunk.toString();
      const address = /client connections on (\S+)\s/.exec(log)?.[1];
      if (address === undefined) return;
      child.stderr.off("data", read);
      resolve({ child, address, leafPort: Number(/leafnode connections on \S+:(\d+)/.exec(log)?.[1]) });
    });
  });
}
