/** The public types of `fractal-tree/browser`. */
import type { ActorClientError } from "./error.js";
import type { KindTypes, WireEvent } from "./wire.js";

type HeaderValues = Readonly<Record<string, string>>;

export interface ActorClientOptions {
  /** Returns the headers of a request, such as `authorization`. It is called for every request and every reconnect. */
  readonly headers?: () => HeaderValues | Promise<HeaderValues>;
  /** `include` sends cookies to a gateway on another origin. @default "same-origin" */
  readonly credentials?: "include" | "same-origin" | "omit";
  /** Receives the failures of events that were sent with `send`. @default console.error */
  readonly onError?: (error: ActorClientError, failed: FailedEvent) => void;
  /** How long an event is repeated while the gateway cannot be reached. Keep it below the kind's `retention.keysMs`. @default 300_000 */
  readonly deliveryTimeoutMs?: number;
  /** How many events may wait for one actor. Further events fail with `QUEUE_FULL`. @default 1_000 */
  readonly queueMax?: number;
  /**
   * How many visible tabs keep a stream open. The others ask once a second, because a browser opens only six HTTP/1.1
   * connections to a host. With HTTP/2, `Infinity` is safe. @default 3
   */
  readonly streamingTabsMax?: number;
  /** The function that sends the HTTP requests. @default the global fetch */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

export interface FailedEvent {
  readonly kind: string;
  readonly id: string;
  readonly event: WireEvent;
}

export interface Subscription {
  unsubscribe(this: void): void;
}

/** A function or an object with `next`, as XState's `subscribe` takes it. */
export type Observer<Value> = ((value: Value) => void) | { readonly next?: ((value: Value) => void) | undefined };

interface SnapshotBase<Kind extends KindTypes> {
  readonly tags: readonly Kind["tag"][];
  /** 0 before the first view. It starts again when an actor is deleted and its id is used for a new one. */
  readonly revision: number;
  /** Whether the actor is in this state, such as `"paid"` or `{ paid: "shipped" }`. */
  matches(this: void, state: Kind["state"]): boolean;
  hasTag(this: void, tag: Kind["tag"]): boolean;
}

/** A committed state of an actor, as far as the gateway exposes it. */
export interface LoadedSnapshot<Kind extends KindTypes = UntypedKind> extends SnapshotBase<Kind> {
  readonly status: "active" | "paused" | "done";
  readonly value: Kind["value"];
  readonly context: Kind["context"];
  readonly output?: Kind["output"];
  readonly error?: undefined;
}

/** The snapshot before the first view, or while the actor is missing or denied. Its context is empty, and it matches nothing. */
export interface EmptySnapshot<Kind extends KindTypes = UntypedKind> extends SnapshotBase<Kind> {
  readonly status: "loading" | "failed";
  readonly value: undefined;
  // oxlint-disable-next-line typescript/no-generated-empty-object-type -- only while the kind is a type parameter
  readonly context: Partial<Kind["context"]>;
  readonly output?: undefined;
  /** Why the status is `failed`. */
  readonly error?: ActorClientError;
}

export type RemoteSnapshot<Kind extends KindTypes = UntypedKind> = LoadedSnapshot<Kind> | EmptySnapshot<Kind>;

/** Where an emitted event stands in its stream. */
export interface ChunkPosition {
  /** Changes when the invocation starts again. The events that the machine emits in one step form a run, too. */
  readonly run: string;
  /** Counts the exposed events of a run from 0. It jumps at a gap. */
  readonly offset: number;
  /** True once events of this run have been missed. */
  readonly hasGap: boolean;
}

export interface ListenOptions {
  /** Called when the listener may have missed events: after a move of the actor, a full buffer or a long absence. */
  readonly onGap?: (() => void) | undefined;
}

/** A durable actor on the server. It works with `useSelector` of `@xstate/react`. */
export interface RemoteActor<Kind extends KindTypes = UntypedKind> {
  readonly kind: string;
  readonly id: string;
  /** Resolves when the snapshot is loaded. Rejects with `ActorClientError` if the actor is missing or denied. */
  readonly ready: Promise<LoadedSnapshot<Kind>>;
  getSnapshot(this: void): RemoteSnapshot<Kind>;
  /** Calls the observer with each new snapshot. Revisions may be skipped. */
  subscribe(this: void, observer: Observer<RemoteSnapshot<Kind>>): Subscription;
  /** Calls the listener with the events of a type, or of all types for `"*"`, that are emitted from now on. It gets a running stream from its start. */
  on<Type extends Kind["emitted"]["type"] | "*">(
    this: void,
    type: Type,
    listener: (
      event: Type extends "*" ? Kind["emitted"] : Kind["emitted"] & { type: Type },
      position: ChunkPosition,
    ) => void,
    options?: ListenOptions,
  ): Subscription;
  /** Sends an event, which is applied once and after the earlier ones. It never throws: a failure goes to `onError`. */
  send(this: void, event: Kind["event"]): void;
  /**
   * Like `send`, but resolves with the snapshot after the commit, or rejects with `ActorClientError`.
   *
   * If the user may send but not watch, the snapshot is empty.
   */
  request(this: void, event: Kind["event"]): Promise<LoadedSnapshot<Kind>>;
  /** Lets the client stop watching an actor that has no subscribers, until it is used again. In a page, the last `unsubscribe` does the same. */
  release(this: void): void;
}

export interface ConnectionSnapshot {
  /** `connecting` until the first answer, `reconnecting` while snapshots may be old. */
  readonly status: "connecting" | "connected" | "reconnecting" | "closed";
  /** Why the client reconnects, such as `NETWORK` or `UNAUTHENTICATED`. */
  readonly error?: ActorClientError;
}

/** A connection to a gateway. `useSelector(client, ({ status }) => status)` follows its status. */
export interface ActorClient<Kinds = UntypedKinds> {
  readonly status: ConnectionSnapshot["status"];
  /**
   * Returns the reference to an actor. Calls for the same actor return the same reference. The client watches the actor
   * while the program keeps the reference. One without subscribers gives way to those with, and keeps no process alive.
   *
   * A `failed` reference recovers when the actor appears, or within 30 seconds after the user regains permission. If
   * the actor is deleted and created again, the reference follows the new actor.
   */
  ref<Name extends keyof Kinds & string>(
    this: void,
    kind: Name,
    id: string,
    options?: { readonly create?: boolean },
  ): RemoteActor<Extract<Kinds[Name], KindTypes>>;
  getSnapshot(this: void): ConnectionSnapshot;
  subscribe(this: void, observer: Observer<ConnectionSnapshot>): Subscription;
  /**
   * Prepares the client for another user: waiting events fail with `CLOSED`, all snapshots return to `loading`, and the
   * stream connects again with the current credentials. Call it at a sign-out, so that the user's data leaves the page at
   * once. Without it, the client learns of another user from the gateway's next answer.
   */
  reset(this: void): void;
  /** Ends the stream. Events that are still waiting fail with `CLOSED`. */
  close(this: void): void;
}

type UntypedEvent = WireEvent & Readonly<Record<string, unknown>>;

/** The types of a kind when `connectActors` is not given the gateway's type. */
export interface UntypedKind extends KindTypes {
  readonly event: UntypedEvent;
  readonly emitted: UntypedEvent;
  readonly context: Readonly<Record<string, unknown>>;
}

export type UntypedKinds = Readonly<Record<string, UntypedKind>>;
