/**
 * Ties the asks of a node's plain code to that node's end: a stop waits for them as it does for calls, and fails those
 * that outlast it. They share one service and one listener, so that an ask need not register and remove its own.
 */
import { type Linked, LinkedList } from "../../../machines/state/linked-list.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { addServiceToCore } from "../../tree/node/core/services.js";

interface WaitingAsk extends Linked<WaitingAsk> {
  readonly replied: Promise<unknown>;
  readonly fail: () => void;
}

export class WaitingAsks {
  readonly #asks = new LinkedList<WaitingAsk>();

  constructor(core: NodeCore) {
    const failAll = (): void => {
      for (const { fail } of this.#asks.toArray()) fail();
    };
    addServiceToCore(core, { drain: () => this.#drain(), endingCalls: failAll });
    core.emitter.on("node.ended", failAll);
  }

  /** `replied` settles when the ask ends, and `fail` ends it. Call the returned function once, after that end. */
  add(replied: Promise<unknown>, fail: () => void): () => void {
    const ask: WaitingAsk = { replied, fail, previous: null, next: null };
    this.#asks.add(ask);
    return () => this.#asks.delete(ask);
  }

  async #drain(): Promise<void> {
    await Promise.allSettled(this.#asks.toArray().map(({ replied }) => replied));
  }
}

const byNode = new WeakMap<NodeCore, WaitingAsks>();

export function waitingAsksOf(core: NodeCore): WaitingAsks {
  let asks = byNode.get(core);
  if (asks === undefined) byNode.set(core, (asks = new WaitingAsks(core)));
  return asks;
}
