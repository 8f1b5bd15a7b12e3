/**
 * A node of which exactly one runs, in whichever of several processes.
 *
 * SG1. The next one is created when the one before it has said that it ended, or when a whole lease has passed since the new term
 *      began. Others take over on suspicion, and have two nodes after a stall of some seconds.
 * SG2. Who cannot be sure of his term any more ends his node before that lease is over.
 */
import { whenAborted } from "../../base/async/abort.js";
import { type WaitOptions, withDeadline } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { WrongStateError } from "../../base/errors.js";
import { elect, type ElectOptions } from "../../log/elect.js";
import type { Term } from "../../log/term.js";
import { codeOf, surface } from "../../base/mishaps.js";
import { callable, delay, known } from "../../base/option-checks.js";
import type { Node } from "../../node-api/node.js";
import { assertPath } from "../../tree/protocol/path.js";
import { type Clock, randomId } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";

export interface SingletonOptions extends Pick<ElectOptions, "log" | "id" | "signal" | "clock"> {
  /** Makes the node, which is then started; called again whenever it is this process's turn. */
  readonly create: (term: Term) => Node;
  /**
   * How long a process that cannot be heard is left to end its node, milliseconds; the same in all processes.
   * @default the log's: 10_000, or 30_000 on JetStream and with Raft's preset "wan"
   */
  readonly leaseMs?: number;
}

/** This process's part in it. */
export interface Singleton extends AsyncDisposable {
  /** The node while it runs here, else null. */
  readonly node: Node | null;
  /** Resolves when this process stands no more; rejects with what keeps it from that. */
  readonly ended: Promise<void>;
  /**
   * Ends the candidacy, and stops the node if it runs here; another process takes over as soon as the node has ended.
   * `timeoutMs` and `signal` end only the wait.
   */
  stop(options?: WaitOptions): Promise<void>;
}

/** Whoever has a node that fails at once lets others try, and waits. */
const TRY_AGAIN_MS = 1_000;

/** How long a stopping process waits for the log to record that its node has ended, in milliseconds. */
const RECORD_END_MS = 2_000;

const TABLE = "$singleton";

/**
 * Has exactly one of several processes run a node. All of them call it; another one takes over when the node, or its process, has
 * ended for certain.
 *
 * @throws InvalidOptionError, InvalidPathError
 * @example
 * ```ts
 * const transport = await connectNats({ servers: "nats://127.0.0.1:4222", tree: "shop" });
 * const billing = singleton("shop.billing", {
 *   log: jetStreamLog(transport),
 *   create: () => createNode({ path: "shop.billing", transport, commands }),
 * });
 * await billing.ended;
 * ```
 */
export function singleton(path: string, options: SingletonOptions): Singleton {
  assertPath("path", path);
  known("options", options, ["log", "id", "signal", "clock", "create", "leaseMs"]);
  callable("create", options.create);
  return new RunningSingleton(path, options);
}

class RunningSingleton implements Singleton {
  node: Node | null = null;
  readonly ended: Promise<void>;
  readonly #path: string;
  readonly #create: (term: Term) => Node;
  readonly #clock: Clock;
  readonly #leaseMs: number;
  readonly #stop = new AbortController();
  /** What this process is known by in the log. */
  readonly #id = randomId(Math.random, 16);

  constructor(path: string, { create, leaseMs, signal, ...options }: SingletonOptions) {
    this.#path = path;
    this.#create = create;
    this.#clock = options.clock ?? realClock;
    this.#leaseMs = delay("leaseMs", leaseMs ?? options.log.leaseMs);
    const signals = signal === undefined ? this.#stop.signal : AbortSignal.any([signal, this.#stop.signal]);
    this.ended = this.#run(options, signals);
    // Whoever does not ask for it is told by a warning.
    this.ended.catch((error: unknown) => surface(error, `the singleton ${path} failed`));
  }

  stop(options: WaitOptions = {}): Promise<void> {
    this.#stop.abort(new WrongStateError(`the singleton ${this.#path} was stopped`));
    const wait = { clock: this.#clock, what: `the end of the singleton ${this.#path}` };
    return withDeadline(options, wait, () => this.ended.catch(() => {}));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #run(options: ElectOptions, signal: AbortSignal): Promise<void> {
    const nodeEnded = new AbortController();
    const election = elect(this.#path, { ...options, signal: nodeEnded.signal, drainTimeoutMs: RECORD_END_MS });
    const leave = (): void => nodeEnded.abort();
    const forget = whenAborted(signal, () => (this.node === null ? leave() : void this.node.stop().then(leave, leave)));
    for await (const term of election) {
      const sinceMs = this.#clock.now();
      await this.#lead(term, signal).catch((error: unknown) => this.#failed(error));
      if (signal.aborted) break;
      term.resign();
      if (this.#clock.now() - sinceMs < TRY_AGAIN_MS) await sleep(this.#clock, TRY_AGAIN_MS, signal);
    }
    forget();
  }

  async #lead(term: Term, signal: AbortSignal): Promise<void> {
    const former = await term.decide((tables) => ({ result: tables.get(TABLE, "runner") }));
    const isFree = former === undefined || former === this.#id;
    if (!isFree) await sleep(this.#clock, this.#leaseMs, AbortSignal.any([signal, term.signal])); // SG1
    if (signal.aborted || term.signal.aborted) return;
    // Only now: who is named there need not wait in a later term.
    await term.decide(() => ({ result: null, changes: [{ table: TABLE, key: "runner", value: this.#id }] }));
    if (!signal.aborted && term.isSure) await this.#runNode(term).catch((error: unknown) => this.#failed(error));
    await term.decide(() => ({ result: null, changes: [{ table: TABLE, key: "runner" }] })); // SG1
  }

  async #runNode(term: Term): Promise<void> {
    const node = (this.node = this.#create(term));
    const forget = this.#endInTime(node, term);
    try {
      await node.start();
      await node.ended;
    } catch (error) {
      await node.stop(); // SG1
      throw error;
    } finally {
      forget();
      this.node = null;
    }
  }

  /** Half of the lease is for an outage to end, a third for the node. */
  #endInTime(node: Node, term: Term): () => void {
    const end = (): void => void node.stop({ timeoutMs: this.#leaseMs / 3, reason: "another process may run it" });
    let timer: object | null = null;
    const look = (isSure: boolean): void => {
      if (timer !== null) this.#clock.clearTimeout(timer);
      timer = isSure ? null : this.#clock.setTimeout(end, this.#leaseMs / 2); // SG2
    };
    const surety = term.onSurety(look);
    void term.ended.then(end);
    return () => {
      surety.unsubscribe();
      look(true);
    };
  }

  #failed(error: unknown): void {
    if (codeOf(error) !== "TERM_OVER") surface(error, `the singleton ${this.#path} failed, and is tried again`);
  }
}
