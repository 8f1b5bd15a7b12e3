/** What the path of events keeps in a node. Each part is made when the node first needs it. */
import type { EventMessage, LineMessage, WaitingMessage } from "../tree/protocol/messages.js";
import type { Hindrance, LossLog, Post } from "../tree/protocol/post.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import type { ChildRuns } from "./child-runs.js";
import type { LineEnd } from "../tree/node/core/line-end.js";
import type { Feature, NodeParts } from "../tree/node/node-parts.js";
import { perNode } from "../tree/node/feature.js";
import type { NodeCore } from "../tree/node/core/core.js";

export interface PoolNode extends NodeParts {
  readonly parent: NodeParts;
  readonly isServedByOne: boolean;
  /** The members that may get a post, beginning with the one whose turn it is. */
  membersInTurn(): Iterable<ChildLink>;
}

/** What the route needs of `NodeEvents`. */
export interface PostKeeper {
  readonly senders: Map<string, true>;
  lastMember: ChildLink | null;
  readonly posts: readonly Post[];
  readonly isPaused: boolean;
  readonly aliased: {
    send(post: Post): Hindrance | undefined;
    misses(post: Post): boolean;
    cameBack(post: Post): undefined;
  };
  hear(link: ChildLink | null, message: EventMessage | WaitingMessage | LineMessage): void;
  laneOf(post: Post): { hindranceFor(post: Post): Hindrance | undefined } | undefined;
  send(post: Post): void;
  putBack(posts: readonly Post[]): void;
  takeOver(posts: readonly Post[], hindrance: Hindrance | null): void;
  inherit(pool: ChildLink, post: Post, release: () => void): void;
  transmit(end: LineEnd, post: Post, minSyncVersion: number): Hindrance | undefined;
  opened(end: LineEnd): void;
  delaysStop(sender?: string): boolean;
  lastWait(): () => boolean;
  flush(): void;
  leave(): void;
  close(): void;
  whenOpened(peer: string): NonNullable<Hindrance["whenOver"]>;
}

/** The parts use the route, which needs them in turn. So the node's feature makes them, and no file imports in a circle. */
export interface EventsFeature extends Feature {
  newKeeper(node: NodeParts): PostKeeper;
  newLossLog(node: NodeParts): LossLog;
}

function featureOf({ features }: NodeParts): EventsFeature {
  return features.find((feature) => "newKeeper" in feature) as EventsFeature;
}

/** A node has one once a post comes from another thread, goes to one, or waits for a session. */
export const postKeeper = perNode((node: NodeParts) => featureOf(node).newKeeper(node));

/** The log of the events that the node has sent, or that have ended here. */
export const lossLog = perNode((node: NodeParts) => featureOf(node).newLossLog(node));

const childRuns = new WeakMap<NodeCore, ChildRuns>();

export function followChildren({ core }: NodeParts, runs: ChildRuns): void {
  childRuns.set(core, runs);
}

/** Undefined unless a machine follows the node's children. To the machine of a pool's parent, the members stand in for the pool. */
export function childRunsOf(node: NodeParts): ChildRuns | undefined {
  return node.isPool ? childRunsOf((node as PoolNode).parent) : childRuns.get(node.core);
}
