/** The processes of one build during one run, and what they use together with their server. */
import { type Remote, remoteOf } from "../app/remote.js";
import { forkProgram, together } from "../harness/child-process.js";
import { sum } from "../harness/statistics.js";
import type { RunsSlices } from "./builds-process.js";
import type { Server } from "./servers.js";
import type { ProcessSettings, Workload } from "./workloads.js";

export interface Build {
  readonly variant: string;
  readonly folder: string;
  readonly server: Server;
}

/** What one operation has taken on average. */
export interface Usage {
  readonly cpuMicros: number;
  readonly allocatedBytes: number;
  readonly elapsedMs: number;
}

const PROGRAM = new URL("builds-process.ts", import.meta.url);
/** Linux divides a busy core evenly between sessions, so `setsid` gives each process its own. */
const LAUNCHER = "setsid";
/** A child starts before its parent here. */
const NODE = [process.execPath, "--disable-warning=parent.missing"];

/** Call `start`, `startCounting`, `runSlice` for each slice, and `usage`. */
export class Deployment implements AsyncDisposable {
  readonly build: Build;
  readonly #workload: Workload;
  readonly #processes: Remote<RunsSlices>[] = [];
  #cpuMicrosBefore = 0;
  #elapsedMs = 0;

  constructor(build: Build, workload: Workload) {
    this.build = build;
    this.#workload = workload;
  }

  async start(name: string): Promise<void> {
    const { folder, server } = this.build;
    while (this.#processes.length < this.#workload.processes) {
      const isFirst = this.#processes.length === 0;
      const settings: ProcessSettings = { workload: this.#workload.name, folder, serverUrl: server.url, name, isFirst };
      this.#processes.push(await remoteOf<RunsSlices>(forkProgram(PROGRAM, settings, NODE, LAUNCHER)));
    }
  }

  async startCounting(): Promise<void> {
    await this.#allocatedBytes();
    this.#cpuMicrosBefore = await this.#cpuMicros();
  }

  async runSlice(): Promise<void> {
    const startedMs = performance.now();
    await Promise.all(this.#processes.map((each) => each.runSlice(this.#workload.operations)));
    this.#elapsedMs += performance.now() - startedMs;
  }

  async usage(): Promise<Usage> {
    const operations = this.#workload.slices * this.#workload.operations;
    return {
      cpuMicros: ((await this.#cpuMicros()) - this.#cpuMicrosBefore) / operations,
      allocatedBytes: (await this.#allocatedBytes()) / operations,
      elapsedMs: this.#elapsedMs / operations,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await together(...this.#processes)[Symbol.asyncDispose]();
  }

  async #cpuMicros(): Promise<number> {
    return sum(await Promise.all(this.#processes.map((each) => each.cpuMicros()))) + this.build.server.cpuMicros();
  }

  async #allocatedBytes(): Promise<number> {
    return sum(await Promise.all(this.#processes.map((each) => each.allocatedBytes())));
  }
}
