/**
 * Ends a failed node's waits early once the children that it needs are back: first its backoff, and then the init timeout of
 * its next attempt, which would wait for the children that are still missing. The machine only sees its timers fire sooner.
 *
 * A node that failed by its own fault keeps both waits, because no child's return fixes that.
 */
import type {
  CoordinationContext,
  CoordinationEvent,
  CoordinationState,
} from "../../../../machines/node/coordination.js";
import { type ChildCounts, isEnough, isStarted } from "../../../../machines/node/thresholds.js";
import type { NodeCore } from "../core/core.js";

export interface Recovering {
  readonly state: CoordinationState;
  readonly context: CoordinationContext;
  send(event: CoordinationEvent): void;
}

/** What is left of a wait, in milliseconds. Children that return together are all counted, and a flapping child causes no hot loop. */
const PAUSE_MS = 150;

/** The event that XState raises for `after.initTimeout` of CONNECTING. */
const INIT_TIMEOUT = { type: "xstate.after.initTimeout.coordination.CONNECTING" } as unknown as CoordinationEvent;

/** Made when a node fails for lack of children or of its parent, and dropped when it works, or fails again. */
export class EarlyRecovery {
  readonly #core: NodeCore;
  readonly #node: Recovering;
  readonly #counts: () => ChildCounts;
  readonly #suffices: typeof isEnough;
  #cancel: (() => void) | null = null;

  constructor(core: NodeCore, node: Recovering, counts: () => ChildCounts) {
    this.#core = core;
    this.#node = node;
    this.#counts = counts;
    // A node that had enough children has failed at its recovery timeout, and would do so again with the same ones.
    this.#suffices = isEnough(node.context.counts, node.context.thresholds) ? isStarted : isEnough;
  }

  /** Call it whenever the children or the node's state have changed. */
  check(): void {
    if (this.#cancel !== null || this.#dueEvent() === null) return;
    this.#cancel = this.#core.wait(() => this.#fire(), PAUSE_MS);
  }

  /** The node has left the state whose wait was to end. */
  cancel(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #fire(): void {
    this.#cancel = null;
    const event = this.#dueEvent();
    if (event !== null) this.#node.send(event);
  }

  #dueEvent(): CoordinationEvent | null {
    const { state, context } = this.#node;
    if (this.#core.isOver || !this.#suffices(this.#counts(), context.thresholds)) return null;
    if (state === "DISCONNECTED") return context.retryInMs === null ? null : { type: "retry.due" };
    return state === "CONNECTING" && isEnough(context.counts, context.thresholds) ? INIT_TIMEOUT : null;
  }
}
