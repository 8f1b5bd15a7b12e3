/**
 * One view of the tree for all browsers, open only while one of them looks. Nothing is queued for a slow browser: when it can
 * take more, it gets the difference between what it was told and what is true by then.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "../../nodes/client.js";
import type { Node } from "../../node-api/node.js";
import type { TreeRow, TreeView } from "../../inspection/view/tree-view.js";
import type { Source } from "../observe/source.js";
import { takeChanged, takeRemoved } from "./row-patches.js";
import type { StreamEvent } from "./wire.js";

/** Between two events to one browser. */
const PAUSE_MS = 250;

export class TreeFeed {
  readonly #source: Source;
  #shared: SharedView | null = null;

  constructor(source: Source) {
    this.#source = source;
  }

  /** Ends by throwing: when the signal aborts, the tree cannot be read, or the endpoint has ended. */
  async *events(signal: AbortSignal): AsyncGenerator<StreamEvent> {
    using shared = this.#join();
    const { rows } = await shared.view;
    const told = new Map<string, TreeRow>();
    let why = "";
    for (let version = -1; !shared.closing.signal.aborted; await sleep(PAUSE_MS, null, { signal })) {
      if (why !== outageOf(this.#source)) yield { kind: "outage", why: (why = outageOf(this.#source)) };
      if (version === shared.version) continue;
      const isFirst = version === -1;
      version = shared.version;
      yield { kind: "rows", isFirst, changed: takeChanged(told, rows), removed: takeRemoved(told, rows) };
    }
    throw new Error(`${this.#source.endpoint.path}, through which the dashboard sees the tree, has ended`);
  }

  /** The present rows. While a browser looks, they cost the tree no request. */
  async rows(): Promise<readonly TreeRow[]> {
    using shared = this.#join();
    return [...(await shared.view).rows.values()];
  }

  #join(): SharedView {
    if (this.#shared === null || this.#shared.closing.signal.aborted) this.#shared = new SharedView(this.#source);
    this.#shared.readers += 1;
    return this.#shared;
  }
}

/** Each reader disposes of it; the last one closes it. */
class SharedView implements Disposable {
  readonly closing = new AbortController();
  readonly view: Promise<TreeView>;
  readers = 0;
  version = 0;

  constructor({ endpoint, root, within }: Source) {
    const close = (): void => this.closing.abort();
    this.view = endpoint.followTree(root, { timeoutMs: Math.ceil(within.timeoutMs / 2), signal: this.closing.signal });
    this.#count().then(close, close);
  }

  [Symbol.dispose](): void {
    this.readers -= 1;
    if (this.readers === 0) this.closing.abort();
  }

  async #count(): Promise<void> {
    for await (const _ of await this.view) this.version += 1;
  }
}

/** A view notices an outage only when a question has timed out, and that of the root itself never. */
function outageOf({ endpoint, root }: Source): string {
  const { connected, status } = endpoint as Partial<Pick<Client, "connected"> & Pick<Node, "status">>;
  if (status?.connected === false) return `${endpoint.path} has lost its connection to NATS or PostgreSQL`;
  return connected === false
    ? `the root ${root} cannot be reached: it is down, or the server that carries its messages is`
    : "";
}
