/**
 * Decides when a root that is cut off resigns. One instance watches one root.
 *
 * RG1. A root that can write its log but has lost its transport resigns, because no replica can reach it.
 * RG2. A root that most replicas do not reach resigns to one of them. Their votes count only once the root has run
 *      undisturbed for long enough to be reached: earlier votes may be about its predecessor, or about its stall.
 * RG3. A root that cannot write its log and has lost half of its replicas resigns. Those may have a new root, and the
 *      rest must neither stay ready nor take their shards. In an outage of the storage alone, the root stays.
 *      Such a root may keep trying other servers, so a lost connection pauses its count and does not restart it.
 */
import type { Node } from "../../node-api/node.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { replicaLinksOf } from "../replica/nodes.js";
import type { ResolvedAppOptions } from "../options/options.js";
import type { RootVotes } from "./root-votes.js";
import { timeoutsOf } from "../options/timeouts.js";
import { runtimeOf } from "../../node-api/runtime-of.js";

export interface Resignation {
  /** Completes "it resigns, because". */
  readonly reason: string;
  /** The path of the replica that should take over, or null for any. */
  readonly successor: string | null;
}

type Condition = "serving" | "disconnected" | "isolated" | "outage";

export class ResignationCheck {
  readonly root: Node;
  readonly #runtime: NodeRuntime;
  readonly #votes: RootVotes | undefined;
  readonly #options: ResolvedAppOptions;
  #condition: Condition | null = null;
  #sinceMs = 0;
  #checkedAtMs = 0;
  /** How many replicas the root had when its log last confirmed it. */
  #replicas = 0;

  constructor(root: Node, votes: RootVotes | undefined, options: ResolvedAppOptions) {
    this.root = root;
    this.#runtime = runtimeOf(root);
    this.#votes = votes;
    this.#options = options;
  }

  /** Call it at each tick, with whether the log confirms the root's writes. Returns null while the root should stay. */
  check(isSure: boolean): Resignation | null {
    const missesReplicas = this.#missesHalfOfReplicas(isSure);
    const { connected } = this.#runtime.core.options.transport;
    if (this.#condition === "isolated" && !isSure && !connected) {
      this.#skipTick(); // RG3
      return null;
    }
    const condition = conditionOf(isSure, connected, missesReplicas);
    if (condition === "serving" && missesReplicas) this.#votes?.countSoon();
    // Half of a lease, so that the other replicas can renew theirs at the next root.
    if (this.#durationOf(condition) < this.#options.failoverMs / 2) return null;
    if (condition === "disconnected") return { reason: "its transport is disconnected", successor: null }; // RG1
    if (condition === "isolated")
      return { reason: "it reaches neither the storage nor most replicas", successor: null }; // RG3
    const successor = this.#votes?.successor ?? null;
    if (condition === "outage" || successor === null) return null;
    return { reason: "most replicas cannot reach it; check the network between the replicas", successor }; // RG2
  }

  #skipTick(): void {
    const nowMs = this.#options.clock.now();
    this.#sinceMs += nowMs - this.#checkedAtMs;
    this.#checkedAtMs = nowMs;
  }

  #missesHalfOfReplicas(isSure: boolean): boolean {
    const links = replicaLinksOf(this.root);
    const sinceMs = this.#options.clock.now() - timeoutsOf(this.#options).silenceMs;
    const heard = links.filter(({ state, heardAtMs }) => state === "alive" && heardAtMs > sinceMs);
    if (isSure) this.#replicas = links.length;
    return this.#replicas > 1 && 2 * heard.length <= this.#replicas;
  }

  /** How long the condition has held without a stall of this process, in milliseconds. */
  #durationOf(condition: Condition): number {
    const nowMs = this.#options.clock.now();
    const hasStalled = nowMs - this.#checkedAtMs > timeoutsOf(this.#options).rootlessMs / 2;
    if (hasStalled || condition !== this.#condition) this.#sinceMs = nowMs;
    this.#condition = condition;
    this.#checkedAtMs = nowMs;
    return nowMs - this.#sinceMs;
  }
}

function conditionOf(isSure: boolean, isConnected: boolean, missesReplicas: boolean): Condition {
  if (isSure) return isConnected ? "serving" : "disconnected";
  return isConnected && missesReplicas ? "isolated" : "outage";
}
