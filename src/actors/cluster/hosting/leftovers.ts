/**
 * Waits for a shard's _leftovers_: what its actors have begun on this host, and what a commit does not hand to the next one.
 * A promise that is aborted may still clean up, and an event for a node or a live actor may still wait in memory. Without
 * this wait, the next host would run the promise beside its predecessor, and send later events ahead of those.
 *
 * ALO1. Only a promise that has read its signal is awaited. Any other cannot know of the abort.
 * ALO2. All waits of one move together take at most `shutdownTimeoutMs`. In a stop, they leave the stop hooks their time.
 */
import { shardOf } from "../../../../machines/actors/placement.js";
import { sleep } from "../../../base/async/sleep.js";
import { postKeeper } from "../../../events/event-node.js";
import { Outbox } from "../../../machine-nodes/events/outbox.js";
import { abortedWorkEnded, limitAbortedWork } from "../../../tree/node/core/aborted-work.js";
import type { NodeRuntime } from "../../../tree/node/runtime.js";
import { decodeOrNull } from "../../../tree/protocol/payloads/payload.js";
import type { Post } from "../../../tree/protocol/post.js";
import { sendersToLiveActors } from "../../kind/events-to-live-actors.js";
import { ownerOfShard } from "../../shard/invocations/invocations.js";
import type { KindStore } from "../../state/state.js";

const POLL_MS = 20;

export interface LeftoversPort {
  readonly runtime: NodeRuntime;
  readonly store: KindStore;
  readonly shard: number;
  /** Whether another host is there, whose events could overtake this one's. */
  hasSuccessor(): boolean;
}

/** Make it when the shard begins to close. */
export class Leftovers {
  readonly #port: LeftoversPort;
  readonly #untilMs: number;
  /** The posts that have no event of this shard, each with the number of events that it had when it was read. */
  readonly #foreign = new WeakMap<Post, number>();

  constructor(port: LeftoversPort) {
    const { core } = port.runtime;
    this.#port = port;
    this.#untilMs = core.now() + core.options.shutdownTimeoutMs; // ALO2
  }

  /** Resolves when the aborted promises have settled or have had their time. Returns null if there are none. */
  promisesEnded(): Promise<void> | null {
    const { core, ending } = this.#port.runtime;
    limitAbortedWork(core, ending.childMs); // ALO2
    return abortedWorkEnded(core, ownerOfShard(this.#port.store.kind, this.#port.shard));
  }

  /** Resolves when no event of the shard's actors waits in this node, or the time is over. Returns null if none waits. */
  eventsSent(signal: AbortSignal): Promise<void> | null {
    return this.#mustWait ? this.#pollEvents(signal) : null;
  }

  async #pollEvents(signal: AbortSignal): Promise<void> {
    do await sleep(this.#port.runtime.core.options.clock, POLL_MS, signal);
    while (!signal.aborted && this.#mustWait);
  }

  get #mustWait(): boolean {
    const { core, ending } = this.#port.runtime;
    if (core.isOver || core.now() >= this.#untilMs || ending.childMs === 0) return false; // ALO2
    if (!this.#port.hasSuccessor()) return false;
    return sendersToLiveActors(core).some((sender) => this.#isOwn(sender)) || this.#hasEventsForNodes;
  }

  /** A peer that keeps events does not say whose they are, so any of them may be this shard's. */
  get #hasEventsForNodes(): boolean {
    const unsent = Outbox.postsOfActors(this.#port.runtime);
    if (unsent === undefined) return false;
    const keeper = postKeeper.of(this.#port.runtime);
    return keeper?.isPaused === true || [...unsent, ...(keeper?.posts ?? [])].some((post) => this.#hasOwnEvent(post));
  }

  #hasOwnEvent(post: Post): boolean {
    if (this.#foreign.get(post) === post.count) return false;
    const senders = decodeOrNull(post.senders);
    if (Array.isArray(senders) && senders.some((sender) => this.#isOwn(sender))) return true;
    this.#foreign.set(post, post.count);
    return false;
  }

  /** `sender` is the `kind/id` of an actor, or null if an event had no room for that. */
  #isOwn(sender: unknown): boolean {
    if (typeof sender !== "string") return true;
    const { kind, shards } = this.#port.store;
    return sender.startsWith(`${kind}/`) && shardOf(sender.slice(kind.length + 1), shards) === this.#port.shard;
  }
}
