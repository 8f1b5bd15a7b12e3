/** A running node as the path of events sees it. */
import type { Outcome } from "../tree/calls/call.js";
import type { EventMessage, LineMessage, WaitingMessage } from "../tree/protocol/messages.js";
import type { Hindrance, LossLog, Post } from "../tree/protocol/post.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import type { ChildRuns } from "./child-runs.js";
import type { LineEnd } from "../tree/node/core/line-end.js";
import type { Ending } from "../tree/node/ending/ending.js";
import type { LeaseChain, Sent } from "../tree/node/heartbeat/lease-chain.js";
import type { OperatedNode } from "../inspection/operating/operated-node.js";
import type { Work } from "../tree/node/work.js";

export interface EventNode extends OperatedNode {
  readonly work: Work;
  /** The node that `createNode` returned; null for a client. */
  readonly userNode: object | null;
  /** Null unless it is a root. */
  readonly clients: { readonly links: { get(id: string): ChildLink | undefined } } | null;
  readonly ending: Ending;
  readonly leaseChain: LeaseChain;
  readonly childRuns: ChildRuns | null;
  readonly isPool: boolean;
  /** When it began to run. */
  readonly beganAtMs: number;
  readonly isWithdrawn: boolean;
  readonly takesWork: boolean;
  /** It has told its peers that it takes no more posts. */
  readonly hasLeftLines: boolean;
  readonly events: PostKeeper | null;
  needEvents(): PostKeeper;
  needLosses(): LossLog;
  refusal(): Outcome | null;
  notReady(): Outcome;
  mayStart(sent: Sent, nowMs: number): boolean;
}

export interface PoolNode extends EventNode {
  readonly isServedByOne: boolean;
  /** The members that may get a post, beginning with the one whose turn it is. */
  membersInTurn(): Iterable<ChildLink>;
}

/** What the route and the inboxes need of `NodeEvents`. */
export interface PostKeeper {
  readonly senders: Map<string, true>;
  lastMember: ChildLink | null;
  readonly aliased: {
    send(post: Post): Hindrance | undefined;
    misses(post: Post): boolean;
    cameBack(post: Post): undefined;
  };
  hear(link: ChildLink | null, message: EventMessage | WaitingMessage | LineMessage): void;
  laneOf(post: Post): { readonly behind: Hindrance } | undefined;
  send(post: Post): void;
  putBack(posts: readonly Post[]): void;
  transmit(end: LineEnd, post: Post, minSyncVersion: number): Hindrance | undefined;
  whenOpened(peer: string): NonNullable<Hindrance["whenOver"]>;
}
