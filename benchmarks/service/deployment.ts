/** One variant of the service while it runs: its own NATS server, a root and the workers. */
import { join } from "node:path";
import { type NatsServer, startNatsServer } from "../../test/support/servers/nats-server.js";
import { type Remote, remoteOf } from "../app/remote.js";
import { forkProgram, together } from "../harness/child-process.js";
import { cpuMicrosOf } from "../harness/cpu-time.js";
import { countMessages } from "../harness/nats-traffic.js";
import { sum } from "../harness/statistics.js";
import { GROUP_SIZE, type Pace } from "./clients.js";
import type { Measurable, ProcessSettings } from "./measurable.js";
import type { Action, Worker } from "./service-process.js";

export interface Variant {
  readonly name: string;
  readonly folder: string;
  readonly isPlain: boolean;
  /** The folder for CPU profiles. @default none are taken */
  readonly profile?: string | undefined;
}

export interface Usage {
  readonly seconds: number;
  /** Of all processes, including the server. */
  readonly cpuMicros: number;
  readonly serverMicros: number;
  readonly messages: number;
}

const WORKERS = 2;
const PROGRAM = new URL("service-process.ts", import.meta.url);
/** V8's memory reducer would collect the garbage of one phase during a later, idle one. */
const FLAGS = ["--no-memory-reducer"];

export class Deployment implements AsyncDisposable {
  readonly variant: Variant;
  readonly #server: NatsServer;
  readonly #processes: Remote<Measurable>[] = [];
  readonly #workers: Worker[] = [];

  static async start(variant: Variant, connections: number): Promise<Deployment> {
    const deployment = await Deployment.withoutProcesses(variant);
    const groups = Array.from({ length: Math.ceil(connections / GROUP_SIZE) }, (_, index) => `g${index}`);
    try {
      await deployment.fork(PROGRAM, "root", { groups });
      for (let index = 0; index < WORKERS; index++)
        deployment.#workers.push(await deployment.fork<Worker>(PROGRAM, `worker${index}`, { groups }));
      return deployment;
    } catch (error) {
      await deployment[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts only the server. `fork` adds the processes. */
  static async withoutProcesses(variant: Variant): Promise<Deployment> {
    return new Deployment(variant, await startNatsServer());
  }

  private constructor(variant: Variant, server: NatsServer) {
    this.variant = variant;
    this.#server = server;
  }

  /** Divides the actions between the workers, and waits for their effects. */
  async act(action: Action, { count, ms }: Pace): Promise<void> {
    const shareOf = (index: number): number => Math.floor((count + index) / WORKERS);
    await Promise.all(this.#workers.map((worker, index) => worker[action]({ count: shareOf(index), ms })));
  }

  /** Returns what the service has used during `work`. The phase names the profiles. */
  async measure(phase: string, work: () => Promise<void>): Promise<Usage> {
    const { profile } = this.variant;
    if (profile === undefined) return await this.#usageDuring(work);
    await Promise.all(this.#processes.map((each) => each.startProfile()));
    const usage = await this.#usageDuring(work);
    await Promise.all(this.#processes.map((each) => each.saveProfile(join(profile, phase))));
    return usage;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await together(this.#server, ...this.#processes)[Symbol.asyncDispose]();
  }

  /** Adds a process, whose input is its `ProcessSettings` and `input`. */
  async fork<Methods extends Measurable>(program: URL, name: string, input: object): Promise<Methods> {
    const { folder, isPlain } = this.variant;
    const settings: ProcessSettings = { name, folder, isPlain, servers: this.#server.url };
    const remote = await remoteOf<Methods>(forkProgram(program, { ...settings, ...input }, FLAGS));
    this.#processes.push(remote);
    return remote;
  }

  async #usageDuring(work: () => Promise<void>): Promise<Usage> {
    const before = await this.#usage();
    await work();
    const after = await this.#usage();
    return {
      seconds: after.seconds - before.seconds,
      cpuMicros: after.cpuMicros - before.cpuMicros,
      serverMicros: after.serverMicros - before.serverMicros,
      messages: after.messages - before.messages,
    };
  }

  async #usage(): Promise<Usage> {
    const messages = await countMessages(this.#server);
    const nodeMicros = sum(await Promise.all(this.#processes.map((each) => each.cpuMicros())));
    const serverMicros = cpuMicrosOf(this.#server.pid);
    return { seconds: performance.now() / 1_000, cpuMicros: nodeMicros + serverMicros, serverMicros, messages };
  }
}
