/** What users do with a node, and what it tells them. */
import type { CoordinationState } from "../../machines/node/coordination.js";
import type { Clock } from "../base/time/clock.js";
import type { NodeWatch, WatchOptions } from "../inspection/watch/watch.js";
import type { ClientView } from "../clients/client-desk.js";
import type { NodeActor } from "../tree/node/coordination/node-actor.js";
import type { EndReason, NodeEvents } from "../tree/node/core/events.js";
import type { Hook } from "../tree/node/core/hooks.js";
import type { MachineChildSpec } from "./machine-options.js";
import type { ActivityListener } from "../tree/node/options/activity.js";
import type { Calls } from "../tree/node/options/calls.js";
import type { Contract, ServedOperation, ServiceHandlers } from "../tree/node/options/contract.js";
import type { ChildSpec, DynamicChild } from "../tree/node/options/child-options.js";
import type { ChildCount, ChildInfo } from "../tree/node/owned-children/child-operations.js";
import type { SyncedDocument } from "../tree/node/routing/synchronizer.js";
import type { TreeOptions, TreeRow, TreeView } from "../inspection/view/tree-view.js";
import type { ChildView, NodeStatus } from "../tree/node/views.js";
import type { WaitOptions } from "../tree/node/wait.js";
import type { Health } from "../tree/node/obstacles.js";

export interface StopOptions {
  /** The absolute deadline, milliseconds from now. @default the node's shutdownTimeoutMs */
  readonly timeoutMs?: number;
  /** Told to parent and children. @default "stop" or "shutdown" */
  readonly reason?: string;
  /** Ends the wait, which then rejects with the signal's reason. The node stops all the same. */
  readonly signal?: AbortSignal;
}

export interface FailOptions {
  /** It lacks something that is not its own fault: a parent that starts it again does not count the restart. @default false */
  readonly dependencyDown?: boolean;
  /** By which the parent that started the node may decide what follows: see `onFailure` of its declaration. 1 to 64 characters. */
  readonly code?: string;
  /** What goes with the code: any payload. */
  readonly details?: unknown;
}

/**
 * The one place to measure from: `begin` hears of calls, handlers, tasks, steps and their queue times, `attach` of the node's life.
 * What either throws becomes a warning of the process and harms no work.
 *
 * @example
 * ```ts
 * createNode({
 *   path: "shop",
 *   transport: memoryTransport(),
 *   telemetry: { begin: ({ kind, name }) => ({ end: ({ status }, durationMs) => console.log(kind, name, status, durationMs) }) },
 * });
 * ```
 */
export interface Telemetry extends ActivityListener {
  /** Called with each new node that was given this telemetry, not with clients. Its events tell of state changes and restarts, its `status` of its load. */
  attach?(node: Node): void;
}

/** What `createNode` takes besides the node's own options. */
export interface NodeExtension {
  /**
   * Called with the new node before `createNode` returns it: what comes with a node serves its contracts and gives its hooks here.
   * @default nothing
   */
  readonly extend?: (node: Node) => void;
  /** The telemetry that measures the node: `prometheusMetrics()`, `openTelemetryTraces()`, your own, or several. Nodes may share one. @default none */
  readonly telemetry?: Telemetry | readonly Telemetry[];
}

/** What nodes and clients have in common. It is all that locks, the store, tasks and the other services need. */
export type Endpoint = Pick<
  Node,
  | "path"
  | "boot"
  | "clock"
  | "ended"
  | "call"
  | "request"
  | "serve"
  | "watch"
  | "tree"
  | "followTree"
  | "on"
  | "onStop"
  | "stop"
>;

/** A node of the tree. Create with `createNode`, end with `stop`, `shutdownTree` or `await using`. */
export interface Node extends Calls, AsyncDisposable {
  readonly path: string;
  /**
   * Names this very node among all that ever stood at its path: a random id, known from `createNode` on.
   *
   * `child.exited` lists in `boots` the ids of all nodes that ran in the child's thread or process. If a node writes
   * its id into the database rows that it claims, you can release those rows on that event.
   */
  readonly boot: string;
  readonly state: CoordinationState;
  /**
   * The node's XState actor, for `waitFor`, `subscribe`, `sendTo` and `useSelector`. It is usable before `start`, and completes
   * when the node ends. The events `recovery.requested`, `fault.raised` and `shutdown.requested` call `recover`, `fail` and
   * `stop`. Any other event throws `InvalidOptionError`.
   *
   * @example
   * ```ts
   * node.actor.subscribe((snapshot) => console.log(snapshot.value, snapshot.context.counts.ready));
   * ```
   */
  readonly actor: NodeActor;
  /**
   * The node's fencing token, which grows with each restart, also when compared as a string. A root or an autonomous
   * node takes it at its start. For other nodes it is empty until their parent has admitted them.
   */
  readonly epoch: string;
  /** The time by which the node lives: the process's own, or a simulated one. */
  readonly clock: Clock;
  /** What the node knows of itself and its subtree. */
  readonly status: NodeStatus;
  /** Whether the node lives and takes calls, and if not, why: see `serveHealth`. */
  readonly health: Health;
  /** The document last received from a parent, with its age, also while there is none; null before the first. */
  readonly synced: SyncedDocument | null;
  /** Why the node ended; never rejects. Resolves after the hooks of `onStop`. */
  readonly ended: Promise<EndReason>;

  /**
   * Has what the node needs opened before it takes part in the tree, awaited, one after the other. It happens once in the node's
   * life, not at each recovery. Whoever starts the node decides how long it may take: a parent by the child's `startTimeoutMs`.
   *
   * @returns a function that takes it back
   * @throws WrongStateError when the node has started, InvalidOptionError
   */
  onStart(name: string, hook: Hook): () => void;
  /**
   * Has something closed when the node ends, in whatever way: after its handlers and the children that it started, the latest
   * given first. `stop` waits for it. Each hook has an equal share of the time left; one that takes longer, or throws, is named
   * in the log, and the next one is called. In a node that leaves in order its parent hears that it has left after that.
   *
   * Given by a hook of `onStart` it is called only if that came so far; given to a node that has ended it is called at once.
   *
   * A quarter of `shutdownTimeoutMs` is reserved for the hooks. Together they get at least 500 ms from the start of the
   * first, even past the deadline or when a supervisor kills a child in its own process. Those of a singleton that has
   * lost its lease are called, but not awaited.
   *
   * @returns a function that takes it back
   * @throws InvalidOptionError
   *
   * @example
   * ```ts
   * const database = { connect: async () => {}, end: async () => {} }; // such as a client of pg
   * node.onStart("database", async () => {
   *   await database.connect();
   *   node.onStop("database", () => database.end());
   * });
   * ```
   */
  onStop(name: string, hook: Hook): () => void;
  /**
   * Takes part in the tree; resolves when the node listens. Wait for `until("SYNCHRONIZED")` before using it.
   * An autonomous node also works while it is DEGRADED, and is never SYNCHRONIZED without its parent.
   * `timeoutMs` and `signal` end only the wait: call `stop` to cancel the start.
   *
   * @throws NodeNotStartedError when a hook of `onStart` fails: the node has then ended; WrongStateError
   */
  start(options?: WaitOptions): Promise<void>;
  /**
   * Stops the node gracefully. It finishes the calls that it has accepted or made, stops its supervised children, and
   * notifies its parent. Calling it again is harmless. First stop any code that keeps making calls, such as a server.
   *
   * Nodes that were started elsewhere keep running and wait for their next parent, also those below a supervised
   * child. To end them too, call `shutdownTree`.
   *
   * A handler of the node may await the stop. There it resolves as soon as the node accepts no new calls, and the node
   * ends when the handler has answered. The same holds for `shutdownTree` and `drain`.
   *
   * If the transport is disconnected and results of calls are still unsent, the stop waits for the connection until
   * shortly before its deadline.
   *
   * @example
   * ```ts
   * await node.stop({ timeoutMs: 5_000, reason: "deploy" });
   * ```
   */
  stop(options?: StopOptions): Promise<void>;
  /**
   * Shuts down every connected node below this one, also those that were started elsewhere, and then this node.
   * Children end in the reverse order of their start. Calling it again is harmless.
   */
  shutdownTree(options?: StopOptions): Promise<void>;
  /**
   * Finishes accepted calls and its own that have begun, and refuses new ones from others; the node stays in the tree.
   * First, the promises of actors that move get their `finishTimeoutMs`. `timeoutMs` and `signal` end only the wait.
   */
  drain(options?: WaitOptions): Promise<void>;
  /** Tries again at once after FAILED, or calls missing children again while DEGRADED. */
  recover(): void;
  /**
   * Declares the node failed: it tells its parent, ends the children that it started, and tries again after its backoff. If it is
   * owned, or `onFailed` says so, it finishes what it accepted and ends.
   *
   * @throws InvalidOptionError, UnsupportedPayloadError
   */
  fail(reason: string, options?: FailOptions): void;
  /**
   * Says what is wrong with a node that goes on working, or with null that nothing is. Once that has lasted for 3 seconds,
   * the log, the tree view, `doctor` and the `health` of the node and its ancestors show it. The node stays ready.
   *
   * @throws InvalidOptionError
   */
  setTrouble(reason: string | null): void;
  /** Notes that work was done, for a parent that requires progress. Handlers that finish are noted by themselves. */
  progress(): void;

  /**
   * Declares a further child and starts it; with a template, `{ id, args }` make one from it. Resolves when it is ready, or
   * at once for a remote one. `timeoutMs` and `signal` end only the wait, here and in `terminateChild` and `restartChild`.
   *
   * @throws ChildExistsError, ChildNotStartedError (it is then not declared), InvalidOptionError, InvalidPathError,
   * WrongStateError
   *
   * @example
   * ```ts
   * await node.startChild({ id: "eu", start: ({ path, transport }) => createNode({ path, transport, commands }) });
   * ```
   */
  startChild(
    child: ChildSpec | MachineChildSpec | DynamicChild,
    options?: WaitOptions & {
      /**
       * What to do if a child has this id already. `"fail"` rejects with `ChildExistsError`. `"use"` resolves with that child
       * once it is ready, shares the outcome of a start in progress, and starts a finishing or stopped child again. A child
       * that is still declared keeps its declaration and its `args`. If the child crashes in its first step, `"use"` rejects with
       * `ChildNotStartedError`.
       * @default "fail"
       */
      readonly ifExists?: "fail" | "use";
    },
  ): Promise<ChildInfo>;
  /**
   * Ends a child, also one that joined by itself; resolves when it is gone. Its declaration stays, unless it is temporary or
   * was made from the template. Nodes below the child that were started elsewhere keep running.
   *
   * @throws ChildNotFoundError, InvalidOptionError
   */
  terminateChild(id: string, options?: WaitOptions): Promise<void>;
  /**
   * Starts a child that was terminated or has finished.
   *
   * @throws ChildNotFoundError, ChildRunningError, ChildNotStartedError; InvalidOptionError for an id that is no text;
   * WrongStateError for a remote child, or when the node does not run; NodeEndedError when it ends meanwhile
   */
  restartChild(id: string, options?: WaitOptions): Promise<ChildInfo>;
  /** Forgets a child that does not run, also one that joined by itself. @throws ChildNotFoundError, ChildRunningError, InvalidOptionError */
  deleteChild(id: string): void;
  /** How a child was declared. @throws ChildNotFoundError */
  getChildSpec(id: string): ChildSpec;
  /** The declared children as their supervisor sees them, in order. */
  whichChildren(): readonly ChildInfo[];
  countChildren(): ChildCount;

  /**
   * Serves a contract to whoever calls from above or asks from below, from now on. The returned function takes it back: what has
   * begun goes on.
   *
   * @throws InvalidOptionError a handler is missing, or the contract is served already
   */
  serve<Operations extends Contract>(contract: Operations, handlers: ServiceHandlers<Operations>): () => void;
  /** What a node below serves, with schemas where they are known. Rejects as `command` does. */
  describe(target: string, options?: WaitOptions): Promise<readonly ServedOperation[]>;
  /**
   * Sends one value to the parent, which gets the event `child.reported`. The value is lost if the node has no parent
   * now. Use `setReported` for a state that the parent must learn after an outage.
   *
   * @throws CommandError OVERLOADED while `linkQueueMax` messages wait for the parent's acknowledgement,
   * UnsupportedPayloadError, PayloadTooLargeError
   *
   * @example
   * ```ts
   * node.report({ temperature: 21 }); // at the parent: parent.on("child.reported", ({ id, data }) => …)
   * ```
   */
  report(data: unknown): void;
  /**
   * Sets the state that this node reports to its parent. Only the latest state counts. It is sent within 100 ms, and
   * again whenever the node joins a parent, so you can call this before `start` and while the node is offline.
   *
   * The parent gets the event `child.reported`, and keeps the state in `child(id).reported`. Nothing is stored on disk.
   *
   * @throws UnsupportedPayloadError, PayloadTooLargeError
   *
   * @example
   * ```ts
   * node.setReported({ firmware: "1.4.0", alarms: [] }); // at the parent: parent.child("s17")?.reported
   * ```
   */
  setReported(state: unknown): void;
  /**
   * Gives each direct child its own document, and returns the new version. The function is called with the id of each
   * connected child, and again whenever a child connects. It must return the document, not a promise.
   * If the documents take long to make, these calls are spread over several event-loop iterations.
   *
   * A child whose document is unchanged gets only the version, and no `sync.received` event. If the function throws, or
   * its result cannot be sent, the error is logged and that child keeps its old document and version. The function is
   * not called for clients.
   *
   * @throws NodeEndedError
   *
   * @example
   * ```ts
   * node.synchronize((id) => ({ price: id === "s17" ? 35 : 40 })); // at each child: child.synced?.document
   * ```
   */
  synchronize(documentOf: (id: string) => unknown): number;
  /**
   * Gives all direct children the same document, and returns its version. A child that is offline gets the latest
   * document when it connects.
   *
   * Each child gets the event `sync.received`, and keeps the document in `synced`. A call that you make afterwards
   * does not overtake the document.
   *
   * @throws NodeEndedError, UnsupportedPayloadError, PayloadTooLargeError
   *
   * @example
   * ```ts
   * node.synchronize({ flags: ["a"] }); // at each child: child.synced?.document
   * ```
   */
  synchronize(document: unknown): number;

  /** The cached view of all children, with the age of each. */
  children(): readonly ChildView[];
  child(id: string): ChildView | undefined;
  /** The clients that have a session with this root; none at other nodes. */
  clients(): readonly ClientView[];
  /**
   * Lists the node at a path from the root and all below it: each before its children, siblings by id. A node further down that
   * does not answer fails nothing: its row says so in `unseen`.
   *
   * The list is not an atomic snapshot. Most fields are sampled once a second, so a shorter change can be missed.
   *
   * @throws CommandError when the node at `path` does not answer; InvalidOptionError, InvalidPathError, NodeEndedError,
   * WrongStateError, the signal's reason
   *
   * @example
   * ```ts
   * for (const { path, state } of await node.tree("shop", { depth: 2 })) console.log(path, state);
   * ```
   */
  tree(path: string, options?: TreeOptions): Promise<readonly TreeRow[]>;
  /**
   * As `tree`, and keeps the rows up to date until the view is closed. Resolves once all have answered, and rejects as `tree` does.
   *
   * The view continues across an outage or a change of root. Meanwhile, `unseen` in the topmost row says why the rows
   * may be out of date.
   *
   * @example
   * ```ts
   * for await (const { changed, removed } of await node.followTree("shop")) console.log(changed, removed);
   * ```
   */
  followTree(path: string, options?: TreeOptions): Promise<TreeView>;

  /**
   * Waits for a state, now or later. @throws WaitTimeoutError, NodeEndedError, the signal's reason
   *
   * @example
   * ```ts
   * await node.until("SYNCHRONIZED", { timeoutMs: 5_000 });
   * ```
   */
  until(state: CoordinationState, options?: WaitOptions): Promise<void>;
  /**
   * Watches the end of any node of the tree, by its path from the root, as `watchNode` does with this node's transport.
   * The watch outlives the node until it is closed; `silenceMs` must be above this node's `failureDetector.deadMs`.
   *
   * @throws InvalidOptionError, InvalidPathError, TransportClosedError, the signal's reason
   *
   * @example
   * ```ts
   * for await (const { path, reason } of node.watch("shop.orders", { subtree: true })) console.log(path, reason);
   * ```
   */
  watch(path: string, options?: WatchOptions): NodeWatch;
  /** Adds a listener; the returned function removes it. */
  on<K extends keyof NodeEvents>(name: K, listener: (event: NodeEvents[K]) => void): () => void;
  /** Events from now on, for `for await`; ends with the node or the signal. */
  events<K extends keyof NodeEvents>(
    name: K,
    options?: Pick<WaitOptions, "signal">,
  ): AsyncIterableIterator<NodeEvents[K]>;
}
