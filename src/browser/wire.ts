/** The HTTP protocol between `fractal-tree/browser` and `fractal-tree/gateway`, and the types that travel with it. */

/** How long a stream may be silent before the gateway sends a comment, in milliseconds. */
export const HEARTBEAT_MS = 15_000;

/** How many runs of one actor a client may ask to resume. */
export const RUNS_MAX = 100;

/** Why a gateway rejected a request or an actor. */
export type GatewayErrorCode =
  | "BAD_REQUEST"
  | "UNAUTHENTICATED"
  | "FORBIDDEN"
  | "ORIGIN_NOT_ALLOWED"
  | "EVENT_NOT_ALLOWED"
  | "ROUTE_NOT_FOUND"
  | "METHOD_NOT_ALLOWED"
  | "REQUEST_TIMEOUT"
  | "BODY_TOO_LARGE"
  | "EVENT_TOO_LARGE"
  | "TOO_MANY_ACTORS"
  | "UNSUPPORTED_MEDIA_TYPE"
  | "TOO_MANY_CONNECTIONS"
  | "RATE_LIMITED"
  | "INTERNAL"
  | "UNAVAILABLE"
  | "ACTOR_NOT_FOUND"
  | "ACTOR_DONE"
  | "ACTOR_PAUSED"
  | "ACTOR_INVALID_EVENT"
  | "ACTOR_STEP_FAILED"
  | "ACTOR_TOO_LARGE";

export interface WireError {
  readonly code: GatewayErrorCode;
  /** The same text for every error with this code. */
  readonly message: string;
  /** The limit that was exceeded. */
  readonly limit?: number;
}

export type WireStateValue = string | { readonly [key: string]: WireStateValue | undefined };

/** What one user may see of an actor. */
export interface WireView {
  readonly status: "active" | "paused" | "done";
  readonly value: WireStateValue;
  readonly tags: readonly string[];
  readonly context: unknown;
  readonly output?: unknown;
  readonly revision: number;
  /** Tells apart actors that have had the same id. */
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}

export interface WireEvent {
  readonly type: string;
}

export interface ActorTarget {
  readonly kind: string;
  readonly id: string;
  /** Creates the actor if it is missing. */
  readonly create: boolean;
}

/** The body of `POST /send`. */
export interface SendRequest extends ActorTarget {
  readonly key: string;
  readonly event: WireEvent;
  /** Asks for the view after the commit. */
  readonly view: boolean;
}

export interface WatchTarget extends ActorTarget {
  /** The `createdAtMs` and the revision of the last view or emitted events that a stream has delivered. */
  readonly seen: readonly [createdAtMs: number, revision: number] | null;
  /** The runs to resume, each with the first offset that is wanted. */
  readonly runs: readonly (readonly [run: string, offset: number])[];
}

/** The body of `POST /watch`. */
export interface WatchRequest {
  readonly actors: readonly WatchTarget[];
  /** Ends the response as soon as it is up to date. */
  readonly once: boolean;
}

export interface ChunkFrame {
  readonly chunk: WireEvent;
  readonly run: string;
  readonly offset: number;
  /** The chunks from this offset up to `offset` are not exposed, so their absence is no gap. */
  readonly from: number;
}

export interface EmittedFrame {
  readonly emitted: readonly WireEvent[];
  readonly createdAtMs: number;
  readonly revision: number;
}

export type FrameBody =
  | { readonly view: WireView }
  | { readonly error: WireError }
  | { readonly ended: string }
  | ChunkFrame
  | EmittedFrame;

/** One server-sent event. `actor` is an index into the request's `actors`. */
export type Frame = FrameBody & { readonly actor: number };

/** What a browser's types know of one exposed kind. */
export interface KindTypes {
  readonly event: WireEvent;
  readonly emitted: WireEvent;
  readonly context: unknown;
  readonly output: unknown;
  readonly value: unknown;
  /** What `matches` takes. */
  readonly state: unknown;
  readonly tag: string;
}

/** Carries the types of the exposed kinds, by name, from a gateway to `connectActors`. */
export interface GatewayTypes<Kinds = unknown> {
  /** Exists only in the types. */
  readonly "~kinds"?: Kinds;
}
