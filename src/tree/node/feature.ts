/**
 * How the folders above `tree` take part in a node. The core tells its _features_ what happens, and asks them about what it
 * does not know. It imports none of them: `nodes/features.ts` lists them, and a node without any runs the whole protocol.
 *
 * A feature is one object for all nodes, so an idle node pays nothing for it. It keeps its state with `perNode`.
 *
 * ```text
 * const changes = perNode(() => ({ count: 0 }));
 * const COUNTER: NodeFeature<NodeParts> = {
 *   childChanged: (node) => void changes.need(node).count++,
 *   builtIns: { "ft.node.changes": (node) => changes.of(node)?.count ?? 0 },
 * };
 * ```
 */
import type { InspectionEvent } from "xstate";
import type { SupervisionDecision } from "../../../machines/supervision/supervision.js";
import type { OutgoingCall } from "../calls/call-entry.js";
import type { Outcome } from "../calls/call.js";
import type { Message } from "../protocol/messages.js";
import type { PeerClock } from "../session/peer-clock.js";
import type { RoutableCall } from "./caller/shortcuts.js";
import type { ChildLink } from "./children/child-link.js";
import type { NodeCore } from "./core/core.js";
import type { StateChange } from "./core/events.js";
import type { LineEnd } from "./core/line-end.js";
import type { HandlerEnvironment, Invocation, PreparedHandler } from "./handlers/executor.js";
import type { GeneratorHandler } from "./handlers/generator-handler.js";
import type { BuiltInContext } from "./routing/built-in-lane.js";
import type { GatePort, RequestGate } from "./routing/request-gate.js";

/** Its input is whatever the caller sent. */
export type BuiltIn<Node> = (node: Node, input: unknown, context: BuiltInContext) => unknown;

/** Tells whether a wait is over. */
export type IsOver = () => boolean;

export interface NodeFeature<Node> {
  // The node's life, in its order

  /** Returns an observer for the node's coordination machine, which is about to be made. */
  inspector?(node: Node): ((event: InspectionEvent) => void) | undefined;
  /** The node runs, and has sent nothing yet. */
  began?(node: Node): void;
  stateChanged?(node: Node, change: StateChange): void;
  connectionChanged?(node: Node, change: { readonly connected: boolean }): void;
  /** The node is about to end, and waits for what the feature still has to deliver. It may ask more than once. */
  lastWait?(node: Node): IsOver | undefined;
  /** The node ends the calls that are in flight. `crashes` is 1 if it has failed. */
  endCalls?(node: Node, why: string, crashes: number): void;
  /** A graceful stop has given its last answer. It waits until the feature's own peers have heard that. */
  answeredAll?(node: Node, why: string): IsOver | undefined;
  /** The last chance to pass on what the feature would send at the end of this event-loop iteration. */
  flush?(node: Node): void;
  /** The node takes nothing more, and is about to send its farewell. */
  farewell?(node: Node): void;
  /** The node has ended, and its sessions are still open. */
  closing?(node: Node, life: { readonly hadBegun: boolean }): void;
  /** Its handlers and its sessions with children have ended. */
  closed?(node: Node, why: string): void;

  // Its neighbours

  /** A session with the parent or a child has opened, or a child has become ready. */
  sessionOpened?(node: Node, end: LineEnd): void;
  /** The node has told a new session's parent its state. */
  parentJoined?(node: Node): void;
  /** The parent's offer has brought a key, with which the node can verify tickets. */
  keyReceived?(node: Node, key: { readonly secret: Uint8Array; readonly clock: PeerClock }): void;
  /** A neighbour's handshake says that its messages are being recorded. */
  neighbourRecords?(node: Node): void;
  /** A child's link has a new state, status report or reported state. The user's listeners have not heard of it yet. */
  childUpdated?(node: Node, link: ChildLink): void;
  /** A child's link has a new state, and the user's listeners have heard of it. */
  childChanged?(node: Node, link: ChildLink): void;
  /** A child's farewell has brought a result. Its link is still open. */
  childFinished?(node: Node, link: ChildLink, result: Uint8Array): void;
  /** The session of a process has ended whose path a newer process has taken. */
  childReplaced?(node: Node, link: ChildLink): void;
  childRemoved?(node: Node, link: ChildLink): void;
  /** The node's supervisor has decided about a child. */
  decided?(node: Node, link: ChildLink, decision: SupervisionDecision): void;
  /** A singleton starts here, because its former replica has lost its lease. */
  singletonTakenOver?(node: Node, id: string, formerReplica: string): void;
  /** An answer has offered a faster way to this path, for which the feature may set `node.shortcuts`. */
  shortcutOffered?(node: Node, path: string, call: RoutableCall, answer: Outcome): void;

  // What the core asks. The first feature with an answer decides.

  /** Takes a message of a kind that the core only carries, and returns true. `link` is null for the parent. */
  receive?(node: Node, link: ChildLink | null, message: Message): boolean;
  /** Operations that every node answers, also when it is not ready (`routing/built-in-lane.ts`). */
  readonly builtIns?: Readonly<Record<string, BuiltIn<Node>>>;
  /** Returns the answer to a built-in operation whose target below this node is not there. */
  answerForAbsent?(node: Node, call: OutgoingCall, target: string, rejection: Outcome): unknown;
  /** Returns the handler for a call that the node's user does not serve. */
  handler?(node: Node, name: string): PreparedHandler | undefined;
  /** Returns the result of a call whose handler is an async generator. */
  generatorCalled?(
    node: Node,
    call: GeneratorHandler,
    invocation: Invocation,
    environment: HandlerEnvironment,
  ): unknown;
  /** Returns the link, or the rejection, for a target below this node to which no child leads. */
  linkBesideChildren?(node: Node, target: string): ChildLink | Outcome | undefined;
  /** Returns what checks the calls and requests of the node's children. */
  requestGate?(node: Node, port: GatePort): RequestGate | undefined;
  /** Whether this child's word about other parents must not count. */
  distrusts?(node: Node, id: string): boolean;
  /** Whether the children are to tell each of their runs, with its first state and its result. */
  followsChildren?(node: Node): boolean;
}

/** A feature's state in each node that has needed it. */
export interface PerNode<Node, State> {
  of(node: { readonly core: NodeCore }): State | undefined;
  /** Makes the state if the node has none. */
  need(node: Node): State;
}

export function perNode<Node extends { readonly core: NodeCore }, State>(
  create: (node: Node) => State,
): PerNode<Node, State> {
  const states = new WeakMap<NodeCore, State>();
  return {
    of: ({ core }) => states.get(core),
    need(node) {
      const known = states.get(node.core);
      if (known !== undefined) return known;
      const state = create(node);
      states.set(node.core, state);
      return state;
    },
  };
}

/** Returns the first answer that is not undefined. */
export function firstAnswer<Feature, Answer>(
  features: readonly Feature[],
  ask: (feature: Feature) => Answer | undefined,
): Answer | undefined {
  for (const feature of features) {
    const answer = ask(feature);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

/** Starts the wait of each feature that has one. Returns null if none has. */
export function allWaits<Feature>(
  features: readonly Feature[],
  start: (feature: Feature) => IsOver | undefined,
): IsOver | null {
  const waits = features.flatMap((feature) => start(feature) ?? []);
  return waits.length === 0 ? null : () => waits.every((isOver) => isOver());
}
