/**
 * One parent with many children, in processes of its own, for the benchmarks `fanout` and `heartbeats`. Over NATS it has its
 * own server, and the children live in two further processes with one connection each. In memory all nodes share a process.
 */
import { type NatsServer, startNatsServer } from "../../test/support/servers/nats-server.js";
import { forkProgram, type Program, together } from "../harness/child-process.js";
import { cpuMicrosOf } from "../harness/cpu-time.js";
import { countMessages } from "../harness/nats-traffic.js";
import { sum } from "../harness/statistics.js";
import type { Share, TreeShape } from "./fanout-drive.js";

const WORKERS = 2;

export interface ParentInput extends TreeShape {
  /** Null for the memory transport. */
  readonly servers: string | null;
}

export interface WorkerInput extends TreeShape {
  readonly servers: string;
  readonly share: Share;
}

/** A _round_ is one call to all children, until the last answer. */
export interface Rounds {
  readonly count: number;
  readonly isBroadcast: boolean;
}

export type Question = { readonly kind: "ready" | "cpu" } | ({ readonly kind: "rounds" } & Rounds);

/** CPU times and messages. In memory, `parentMicros` includes the children, and the others are 0. */
export interface Usage {
  readonly parentMicros: number;
  readonly childrenMicros: number;
  readonly serverMicros: number;
  /** Published to the server, by any process. A broadcast counts once. */
  readonly messages: number;
}

export class WideTree implements AsyncDisposable {
  readonly #server: NatsServer | null;
  readonly #parent: Program;
  readonly #workers: Program[] = [];

  /** Resolves when the parent has all of its children. */
  static async start(shape: TreeShape, isOverNats: boolean): Promise<WideTree> {
    const tree = new WideTree(shape, isOverNats ? await startNatsServer() : null);
    try {
      await tree.#join(shape);
      return tree;
    } catch (error) {
      await tree[Symbol.asyncDispose]();
      throw error;
    }
  }

  private constructor(shape: TreeShape, server: NatsServer | null) {
    this.#server = server;
    this.#parent = fork("fanout-tree", { ...shape, servers: server?.url ?? null });
  }

  /** Returns the duration of each round, in milliseconds. */
  async timeRounds(rounds: Rounds): Promise<readonly number[]> {
    return (await this.#parent.ask({ kind: "rounds", ...rounds } satisfies Question)) as readonly number[];
  }

  /** Returns the result of `work`, and what the tree has used meanwhile. */
  async usageDuring<Result>(work: () => Promise<Result>): Promise<readonly [Result, Usage]> {
    const before = await this.#usage();
    const result = await work();
    const after = await this.#usage();
    const usage = {
      parentMicros: after.parentMicros - before.parentMicros,
      childrenMicros: after.childrenMicros - before.childrenMicros,
      serverMicros: after.serverMicros - before.serverMicros,
      messages: after.messages - before.messages,
    };
    return [result, usage];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await together(this.#parent, ...this.#workers)[Symbol.asyncDispose]();
    await this.#server?.stop();
  }

  async #join(shape: TreeShape): Promise<void> {
    await this.#parent.message();
    if (this.#server !== null) await this.#startWorkers(shape, this.#server.url);
    await this.#parent.ask({ kind: "ready" } satisfies Question);
  }

  async #startWorkers(shape: TreeShape, servers: string): Promise<void> {
    for (let first = 0; first < WORKERS; first++) {
      this.#workers.push(fork("fanout-worker", { ...shape, servers, share: { first, of: WORKERS } }));
    }
    await Promise.all(this.#workers.map((worker) => worker.message()));
  }

  async #usage(): Promise<Usage> {
    const server = this.#server;
    const [parentMicros, workersMicros, messages] = await Promise.all([
      askCpuMicros(this.#parent),
      Promise.all(this.#workers.map(askCpuMicros)),
      server === null ? 0 : countMessages(server),
    ]);
    const serverMicros = server === null ? 0 : cpuMicrosOf(server.pid);
    return { parentMicros, childrenMicros: sum(workersMicros), serverMicros, messages };
  }
}

function fork(name: string, input: ParentInput | WorkerInput): Program {
  return forkProgram(new URL(`${name}.ts`, import.meta.url), input);
}

async function askCpuMicros(program: Program): Promise<number> {
  const { user, system } = (await program.ask({ kind: "cpu" } satisfies Question)) as NodeJS.CpuUsage;
  return user + system;
}
