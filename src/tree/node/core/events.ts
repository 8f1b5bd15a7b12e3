/** What a node tells its user: typed events, and streams of them for `for await`. */
import type { CoordinationState, DegradedReason } from "../../../../machines/node/coordination.js";
import type { LinkState } from "../../../../machines/node/link.js";
import type { SupervisionDecision } from "../../../../machines/supervision/supervision.js";
import type { CommandError, DuplicatePathError, NodeFencedError } from "../../../base/errors.js";
import { EventStream } from "../../../base/event-stream.js";
import { captureContext, type ContextRunner, runDetached } from "../../../base/async-context.js";
import { callUser, type Complain } from "../../../base/mishaps.js";
import { callable } from "../../../base/option-checks.js";
import { onAbort } from "../../../base/shared-listeners.js";
import type { ChildExit } from "../../supervision/starter.js";

export interface StateChange {
  /** Monotonic time of the node's clock, milliseconds. */
  readonly atMs: number;
  readonly path: string;
  readonly from: CoordinationState;
  readonly state: CoordinationState;
  /** Why it is DEGRADED; empty in other states. */
  readonly reasons: readonly DegradedReason[];
  /** Why it FAILED; null in other states. */
  readonly failure: string | null;
  /** What `fail` was given, or what the child told for which the node failed; absent otherwise. */
  readonly code?: string;
  readonly details?: unknown;
}

/** What the node, or its supervisor, declares to be wrong with it. */
export interface Fault {
  /** It is not the node's own. */
  readonly dependencyDown: boolean;
  readonly code?: string;
  readonly details?: unknown;
}

export interface ChildChange {
  readonly atMs: number;
  readonly id: string;
  readonly from: LinkState;
  readonly state: LinkState;
  /** The child's epoch, dotted; empty when it was granted none. */
  readonly epoch: string;
  /** `node.boot` of the child that was there last; empty when there was none. */
  readonly boot: string;
}

export interface ClientChange {
  /** Monotonic time of the node's clock, milliseconds. */
  readonly atMs: number;
  readonly path: string;
  readonly name: string;
  readonly from: LinkState;
  readonly state: LinkState;
}

export interface SupervisionEvent extends SupervisionDecision {
  /** Monotonic time of the node's clock, milliseconds. */
  readonly atMs: number;
  /** The child's epoch, dotted: of its latest incarnation that had a session; empty before the first. */
  readonly epoch: string;
}

export interface ChildExited {
  /** Monotonic time of the node's clock, milliseconds. */
  readonly atMs: number;
  readonly id: string;
  /** `boot` of every node that lived there: the child, and whatever else its program made. */
  readonly boots: readonly string[];
  readonly exit: ChildExit;
}

/** `invalid`: forged, or issued for another pool, caller or operation. */
export type TicketFault = "expired" | "invalid" | "missing";

export interface NodeEvents {
  "state.changed": StateChange;
  /**
   * A child's link has changed its state. A child that was removed or forgotten gets a last event with the state
   * `absent`, when `children()` no longer lists it.
   */
  "child.changed": ChildChange;
  /** At a root: a client came, fell silent or went. */
  "client.changed": ClientChange;
  /** What was decided about a child that this node starts itself: each start, restart and end, with its reason. */
  "supervision.decided": SupervisionEvent;
  /**
   * The thread or process of a child that this node started has exited: nothing that lived there can act any more. Of a child in
   * this process: its node is over.
   */
  "child.exited": ChildExited;
  /** A child has called `report`, or its state from `setReported` has arrived. */
  "child.reported": { readonly id: string; readonly data: unknown };
  /** The parent's document arrived. */
  "sync.received": { readonly version: number; readonly document: unknown };
  /** Something that was accepted could not be delivered or answered. */
  "command.undelivered": { readonly path: string; readonly name: string; readonly error: CommandError };
  /** An inbound message was dropped; told once for each sender and reason. */
  "message.dropped": { readonly sender: string; readonly reason: string };
  /** A direct caller had no valid ticket; no handler started. */
  "ticket.rejected": { readonly caller: string; readonly name: string; readonly reason: TicketFault };
  /** Another process took this path over, or keeps it; this node has stopped itself. */
  "node.fenced": { readonly error: NodeFencedError | DuplicatePathError };
  /** The connection was lost, or is back. States are kept meanwhile and nobody is judged. */
  "transport.changed": { readonly connected: boolean };
  "node.ended": { readonly reason: EndReason };
}

/** Why a node is over for good. */
export type EndReason =
  | "stopped"
  | "shutdown"
  | "orphaned"
  | "fenced"
  | "duplicatePath"
  | "transportClosed"
  /** It FAILED and is not to recover by itself: its parent starts it again, or `onFailed` is "end". */
  | "failed"
  /** As `failed`, for want of something that is not its own fault. */
  | "dependencyDown";

type Listener<T> = (event: T) => void;

/** Who tells of what a listener threw. */
export interface EmitterPort {
  complain(what: string, thrown: unknown): void;
}

export class NodeEmitter {
  readonly #port: EmitterPort;
  /** Made for the first listener: most nodes have none. */
  #listeners: Map<string, Set<Listener<never>>> | null = null;
  #streams: Set<() => void> | null = null;
  #runListener: ContextRunner = runDetached;
  #isClosed = false;

  constructor(port: EmitterPort) {
    this.#port = port;
  }

  /** Adds a listener; the returned function removes it. @throws InvalidOptionError */
  on<K extends keyof NodeEvents>(name: K, listener: Listener<NodeEvents[K]>): () => void {
    callable("listener", listener);
    this.#listeners ??= new Map();
    let listeners = this.#listeners.get(name);
    if (listeners === undefined) this.#listeners.set(name, (listeners = new Set()));
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  hasListeners(name: keyof NodeEvents): boolean {
    return (this.#listeners?.get(name)?.size ?? 0) > 0;
  }

  /** A listener that throws must not break the runtime, nor be hidden. */
  emit<K extends keyof NodeEvents>(name: K, event: NodeEvents[K]): void {
    const listeners = this.#listeners?.get(name);
    if (listeners === undefined) return;
    const complain = (thrown: unknown): void => this.#port.complain(`a listener of ${name}`, thrown);
    for (const listener of listeners) this.notify(listener as Listener<NodeEvents[K]>, event, complain);
  }

  /** Calls one listener of the node. Outside `withCallerContext`, it sees no caller's asynchronous context. */
  notify<Event>(listener: Listener<Event>, event: Event, complain: Complain): void {
    this.#runListener(() => callUser(listener, event, complain));
  }

  /** Runs synchronous work of a single caller. The listeners that it triggers see that caller's asynchronous context. */
  withCallerContext(work: () => void): void {
    this.#runListener = captureContext();
    try {
      work();
    } finally {
      this.#runListener = runDetached;
    }
  }

  /** Events from now on, until the node ends, the signal aborts or the consumer breaks off. */
  stream<K extends keyof NodeEvents>(name: K, signal?: AbortSignal): EventStream<NodeEvents[K]> {
    const end = (): void => stream.end();
    const stream = new EventStream<NodeEvents[K]>(() => {
      off();
      this.#streams?.delete(end);
      forgetSignal();
    });
    const off = this.on(name, (event) => stream.push(event));
    (this.#streams ??= new Set()).add(end);
    const forgetSignal = signal === undefined ? () => {} : onAbort(signal, end);
    if (this.#isClosed || signal?.aborted === true) stream.end();
    return stream;
  }

  /** Ends all streams and forgets all listeners. */
  close(): void {
    this.#isClosed = true;
    for (const end of this.#streams ?? []) end();
    this.#listeners?.clear();
  }
}
