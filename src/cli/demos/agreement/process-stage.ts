/** Every actor is a process of its own, over a nats-server with JetStream. */
import type { ChildProcess } from "node:child_process";
import { DEMO_TREE, type NatsServer } from "../nats-server.js";
import { endProcess } from "../../owned-processes.js";
import { forkProgram } from "../forking.js";
import type { Part } from "./actor-process.js";
import type { Report, Task } from "./actors.js";
import type { Stage, StageOptions } from "./stage.js";

export class ProcessStage implements Stage {
  readonly description: string;
  readonly #options: StageOptions;
  readonly #servers: string;
  readonly #actors = new Map<string, ChildProcess>();
  readonly #breakage = new AbortController();

  constructor(options: StageOptions, server: NatsServer) {
    this.#options = options;
    this.#servers = server.url;
    this.description = `in a process each, over nats-server (process ${server.pid})`;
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
  }

  #start(name: string, task: Task | null): void {
    const { url, tell } = this.#options;
    const part: Part = { name, task, servers: this.#servers, tree: DEMO_TREE, url };
    const child = forkProgram("agreement/actor-process.js", [JSON.stringify(part)]);
    this.#actors.set(name, child);
    child.on("message", (report: Report) => tell(report));
    child.on("exit", (code, signal) => {
      const how = signal ?? `exit code ${code}`;
      if (this.#actors.get(name) === child) this.#breakage.abort(new Error(`${name} ended by itself: ${how}`));
    });
  }
}
