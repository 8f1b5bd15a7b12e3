/** All in one process: each actor has a way of its own to the others, so that one can die alone. */
import { memoryLog, memoryTransport, type Transport } from "../../../index.js";
import { SeverableLog } from "../severable-log.js";
import { SeverableTransport } from "../severable-transport.js";
import { stand, type Task, Writer } from "./actors.js";
import type { Stage, StageOptions } from "./stage.js";

interface Actor {
  /** Cuts it off from all others. */
  sever(): void;
  /** Resolves when nothing is left of it; the dead are ended with the others. */
  end(): Promise<void>;
}

/** Silence after which the root is doubted, and how long a silent process keeps its locks, milliseconds. */
const LOCAL_SILENCE_MS = 400;
const LOCAL_LEASE_MS = 1_500;
/** What the writers get for their end, milliseconds. */
const SHUTDOWN_MS = 1_000;

export class MemoryStage implements Stage {
  readonly description = "in one process, over memory";
  readonly #options: StageOptions;
  readonly #transport: Transport = memoryTransport();
  readonly #log = memoryLog();
  readonly #actors = new Map<string, Actor>();
  readonly #dead: Actor[] = [];
  readonly #breakage = new AbortController();

  constructor(options: StageOptions) {
    this.#options = options;
  }

  get broken(): AbortSignal {
    return this.#breakage.signal;
  }

  candidate(name: string): void {
    const transport = new SeverableTransport(this.#transport);
    const log = new SeverableLog(this.#log, LOCAL_SILENCE_MS);
    const life = new AbortController();
    const ended = stand({
      name,
      transport,
      log,
      leaseMs: LOCAL_LEASE_MS,
      signal: life.signal,
      tell: this.#options.tell,
    });
    const sever = (): void => {
      transport.sever();
      log.sever();
      life.abort();
    };
    const end = (): Promise<void> => {
      life.abort();
      return ended;
    };
    this.#add(name, { sever, end }, ended);
  }

  writer(name: string, task: Task): void {
    const transport = new SeverableTransport(this.#transport);
    const writer = new Writer({ ...this.#options, name, task, transport });
    const end = (): Promise<void> => writer.node.stop({ timeoutMs: SHUTDOWN_MS });
    this.#add(name, { sever: () => transport.sever(), end }, writer.run());
  }

  async kill(name: string): Promise<string> {
    const actor = this.#actors.get(name);
    this.#actors.delete(name);
    if (actor !== undefined) this.#dead.push(actor);
    actor?.sever();
    return "cut off without a word";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const actors = [...this.#dead, ...this.#actors.values()];
    this.#actors.clear();
    // Candidates came first: the writers need them to the last.
    for (const actor of actors.toReversed()) await actor.end();
    await this.#transport.close();
  }

  #add(name: string, actor: Actor, work: Promise<void>): void {
    this.#actors.set(name, actor);
    work.catch((error: unknown) => {
      // What is left of the dead fails, as it must.
      if (this.#actors.get(name) === actor) this.#breakage.abort(error);
    });
  }
}
