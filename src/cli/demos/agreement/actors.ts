/** Who is in the play: candidates for the root of a tree, and writers below it. What they do, wherever they run. */
import { once } from "node:events";
import { createNode, elect, type Log, type Node, type Transport } from "../../../index.js";
import { type HeldLock, hosting, locks } from "../../../services.js";
import { SNAPPY } from "../demo/demo-tree.js";
import { readCount, writeCount } from "./counter.js";

/** What an actor tells; over IPC if it is a process. */
export type Report =
  | { readonly type: "leads"; readonly name: string }
  | { readonly type: "added"; readonly name: string }
  /** It has read the count, and stands still before it writes the next one. */
  | { readonly type: "holds"; readonly name: string; readonly count: number; readonly token: number };

export type Tell = (report: Report) => void;

const TIMING = { ...SNAPPY, backoff: { baseMs: 50, maxMs: 500 } };

const ROOT = "demo";

export interface CandidateOptions {
  readonly name: string;
  readonly transport: Transport;
  readonly log: Log;
  /** How long what a silent process holds is kept for it, milliseconds. */
  readonly leaseMs: number;
  readonly signal?: AbortSignal;
  readonly tell: Tell;
}

/** Is the root whenever it is its turn. */
export async function stand({ name, transport, log, leaseMs, signal, tell }: CandidateOptions): Promise<void> {
  for await (const term of elect(ROOT, { log, id: name, ...(signal !== undefined && { signal }) })) {
    await using root = createNode({ path: ROOT, transport, ...TIMING, ...hosting(term, { leaseMs }) });
    await root.start();
    tell({ type: "leads", name });
    await root.ended;
  }
}

export interface Task {
  /** How often it adds one. */
  readonly additions: number;
  /** After so many it stands still in the midst of the next one, with the lock in its hands; null for a writer that does not. */
  readonly freezesAfter: number | null;
}

export interface WriterOptions {
  readonly name: string;
  readonly transport: Transport;
  /** Of the counter. */
  readonly url: string;
  readonly task: Task;
  readonly tell: Tell;
}

export class Writer {
  readonly node: Node;
  readonly #options: WriterOptions;
  #done = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.node = createNode({ path: `${ROOT}.${options.name}`, transport: options.transport, ...TIMING });
  }

  async run(): Promise<void> {
    const { name, task, tell } = this.#options;
    await this.node.start();
    while (this.#done < task.additions) {
      if (!(await this.#addOne().catch(unlessLost))) continue;
      this.#done++;
      tell({ type: "added", name });
    }
  }

  /** False if it came too late: somebody else had the lock by then. */
  async #addOne(): Promise<boolean> {
    const { url, task } = this.#options;
    await using held = await locks(this.node).acquire("counter");
    const count = await readCount(url, held.token);
    if (count === null) return false;
    if (this.#done === task.freezesAfter) await this.#standStill(count, held);
    return (await writeCount(url, held.token, count + 1)) !== null;
  }

  /** Until it is killed; in one process, until it knows that it may not write any more. */
  async #standStill(count: number, { token, signal }: HeldLock): Promise<never> {
    this.#options.tell({ type: "holds", name: this.#options.name, count, token });
    await once(signal, "abort");
    throw signal.reason;
  }
}

function unlessLost(error: unknown): false {
  if ((error as { readonly code?: unknown }).code === "LEASE_LOST") return false;
  throw error;
}
