/** Every actor is a process of its own, over a nats-server with JetStream. */
import { type ChildProcess, fork } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type NatsServer, startNatsServer } from "../nats-server.js";
import { endProcess, owned } from "../../owned-processes.js";
import { packagePath } from "../../package-path.js";
import type { Part } from "./actor-process.js";
import type { Report, Task } from "./actors.js";
import type { Stage, StageOptions } from "./stage.js";

const PROGRAM = packagePath("dist/src/cli/demos/agreement/actor-process.js");

interface ProcessStageOptions extends StageOptions {
  readonly server: NatsServer;
  /** Of the server's data. */
  readonly folder: string;
  /** Of the tree. */
  readonly name: string;
}

/** @throws Error that says how to install the server, or why it does not start */
export async function openProcessStage(options: StageOptions): Promise<Stage> {
  const name = `fractal-tree-demo-${process.pid}`;
  const folder = await mkdtemp(join(tmpdir(), `${name}-`));
  try {
    const server = await startNatsServer(name, ["--jetstream", "--store_dir", folder]);
    return new ProcessStage({ ...options, server, folder, name });
  } catch (error) {
    await rm(folder, { recursive: true });
    throw error;
  }
}

class ProcessStage implements Stage {
  readonly description: string;
  readonly #options: ProcessStageOptions;
  readonly #actors = new Map<string, ChildProcess>();
  readonly #breakage = new AbortController();

  constructor(options: ProcessStageOptions) {
    this.#options = options;
    this.description = `in a process each, over nats-server (process ${options.server.pid})`;
  }

  get broken(): AbortSignal {
    return this.#breakage.signal;
  }

  candidate(name: string): void {
    this.#start(name, null);
  }

  writer(name: string, task: Task): void {
    this.#start(name, task);
  }

  async kill(name: string): Promise<string> {
    const child = this.#actors.get(name);
    this.#actors.delete(name);
    if (child !== undefined) await endProcess(child);
    return `SIGKILL to process ${child?.pid}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const actors = [...this.#actors.values()];
    this.#actors.clear();
    await Promise.all(actors.map((child) => endProcess(child)));
    await this.#options.server[Symbol.asyncDispose]();
    await rm(this.#options.folder, { recursive: true, force: true });
  }

  #start(name: string, task: Task | null): void {
    const { server, url, tell, name: tree } = this.#options;
    const part: Part = { name, task, servers: server.url, tree, url };
    // Nothing but the summary may come to stdout; a debugger's options are for this process.
    const child = owned(
      fork(PROGRAM, [JSON.stringify(part)], { stdio: ["ignore", "ignore", "inherit", "ipc"], execArgv: [] }),
    );
    this.#actors.set(name, child);
    child.on("message", (report: Report) => tell(report));
    child.on("exit", (code, signal) => {
      const how = signal ?? `exit code ${code}`;
      if (this.#actors.get(name) === child) this.#breakage.abort(new Error(`${name} ended by itself: ${how}`));
    });
  }
}
