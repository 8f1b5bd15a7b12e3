/** The public types of live actors. */
import type { AnyStateMachine, ContextFrom, EventFromLogic, InputFrom, SnapshotFrom } from "xstate";
import type { WaitOptions } from "../../base/async/deadline.js";
import type { MachineView, StateOf } from "../../statechart/view.js";
import type { LiveKind } from "./live-kind.js";
import type { AnswerTo, QuestionIn } from "../../statechart/ask-types.js";

type Question<Machine extends AnyStateMachine> = QuestionIn<EventFromLogic<Machine>>;
type Answer<Machine extends AnyStateMachine, Asked> = AnswerTo<EventFromLogic<Machine>, Asked["type" & keyof Asked]>;

/** What callers see of a live actor. `context` is the result of the kind's `publicContext`. */
export interface LiveView<
  Machine extends AnyStateMachine = AnyStateMachine,
  Context = ContextFrom<Machine>,
> extends Omit<MachineView<Machine>, "context"> {
  readonly context: Context;
}

/** The result of `send`: the view after the event. */
export interface LiveAnswer<
  Machine extends AnyStateMachine = AnyStateMachine,
  Context = ContextFrom<Machine>,
> extends LiveView<Machine, Context> {
  /** Whether a transition took the event. A repeated key gives the first answer. */
  readonly isHandled: boolean;
}

/** Why a live actor has ended: it or its replica was stopped, it reached a final state, its id was started again, or it crashed. */
export type LiveEnd = "stopped" | "done" | "replaced" | "failed";

/** A live actor in the replica that runs it. The handle stays with this one start of the id. */
export interface LiveHandle<
  Machine extends AnyStateMachine = AnyStateMachine,
  Context = ContextFrom<Machine>,
> extends AsyncDisposable {
  readonly id: string;
  /** Resolves when the actor has ended. It never rejects. */
  readonly ended: Promise<LiveEnd>;
  /**
   * Applies an event without copying it, and resolves with the view after it.
   *
   * @throws ActorError: `ACTOR_NOT_FOUND` once the actor has ended, `ACTOR_STEP_FAILED` if the event crashes it
   */
  send(event: EventFromLogic<Machine>): Promise<LiveAnswer<Machine, Context>>;
  /** Applies an event with a `replyTo`, and resolves with the actor's `reply`. Rejects as the `ask` of its kind does. */
  ask<const Asked extends Question<Machine>>(event: Asked, options?: WaitOptions): Promise<Answer<Machine, Asked>>;
  /**
   * Makes the actor a member of a room of its kind, until it leaves or ends. Every replica sees `meta`, which takes at most
   * 1,024 bytes. Joining again replaces it.
   *
   * @throws ActorError: `ACTOR_NOT_FOUND` once the actor has ended, `ACTOR_TOO_LARGE`, `ACTOR_OVERLOADED` beyond 100 rooms
   */
  join(room: string, meta?: unknown): Promise<void>;
  /** Leaves a room. Does nothing if the actor is not in it, or has ended. */
  leave(room: string): Promise<void>;
  /** Stops the actor and its invocations. Does nothing if it has ended, so it never stops a successor. */
  stop(): Promise<void>;
}

/** The last argument of a call to a live actor. */
export interface LiveCallOptions {
  /** How long to wait before rejecting with `ACTOR_UNAVAILABLE`, in milliseconds. @default the node's `commandTimeoutMs` */
  readonly timeoutMs?: number;
  /** Ends the wait, which then rejects with the signal's reason. An event may still be applied. */
  readonly signal?: AbortSignal;
}

/** The options of `send`. */
export interface LiveSendOptions extends LiveCallOptions {
  /**
   * An actor does not apply an event whose key is among its last 1,000, and answers with its current view. If that key came
   * with another type of event, the call rejects with `ACTOR_KEY_REUSED`. @default none
   */
  readonly idempotencyKey?: string;
}

/** The options of `count`. */
export interface LiveCountOptions<Machine extends AnyStateMachine = AnyStateMachine> extends LiveCallOptions {
  /** Only actors in this state. @default any */
  readonly state?: StateOf<Machine>;
  /** Only actors that have all of these tags. @default any */
  readonly tags?: readonly string[];
}

/** The options of `list`. */
export interface LiveListOptions<Machine extends AnyStateMachine = AnyStateMachine> extends LiveCountOptions<Machine> {
  /** The most rows. @default 1_000 */
  readonly limit?: number;
  /** Only ids after this one. Pass the last id of a page to get the next. @default from the first */
  readonly after?: string;
}

/** A row of `list`. */
export interface ListedLiveActor<Machine extends AnyStateMachine = AnyStateMachine> {
  readonly id: string;
  readonly value: SnapshotFrom<Machine>["value"];
  readonly tags: readonly string[];
  /** The path of the replica that runs it, as in `app.node.path`. */
  readonly replica: string;
  /** Milliseconds since 1970, by that replica's clock. */
  readonly startedAtMs: number;
}

/** The result of `count`. */
export interface LiveCount {
  readonly total: number;
  /** By the path of each active state, so an actor in a nested state also counts for its parents. */
  readonly byState: Readonly<Record<string, number>>;
}

/** The live actors of one kind, in all replicas. Calls reject with `ActorError`. */
export interface LiveActorsOf<Machine extends AnyStateMachine = AnyStateMachine, Context = ContextFrom<Machine>> {
  readonly kind: string;
  /**
   * Starts an actor in this replica at once. An earlier actor of the id ends as `replaced`, in any replica. Resolves when
   * the other replicas can find it, or after three seconds if the root is away.
   */
  start(
    id: string,
    ...input: undefined extends InputFrom<Machine> ? [input?: InputFrom<Machine>] : StartInput<InputFrom<Machine>>
  ): Promise<LiveHandle<Machine, Context>>;
  /** Applies an event at most once, after this replica's earlier events for the id. Resolves with the view after it. */
  send(id: string, event: EventFromLogic<Machine>, options?: LiveSendOptions): Promise<LiveAnswer<Machine, Context>>;
  /**
   * Applies an event with a `replyTo` at most once, and resolves with the actor's `reply`. Waits by default for the node's
   * `commandTimeoutMs`, and rejects with a `MachineError`: `ASK_IGNORED`, `ASK_FAILED` or `ASK_TIMED_OUT`.
   */
  ask<const Asked extends Question<Machine>>(
    id: string,
    event: Asked,
    options?: WaitOptions,
  ): Promise<Answer<Machine, Asked>>;
  /** Resolves with the current view, or with null if no replica runs the id. */
  get(id: string, options?: LiveCallOptions): Promise<LiveView<Machine, Context> | null>;
  /**
   * Resolves with the first view that is in the state, or that the function accepts. It follows the id to a replacement.
   * Rejects with `ACTOR_NOT_FOUND` when there is no actor, and with `WaitTimeoutError` after `timeoutMs`.
   */
  until(
    id: string,
    state: StateOf<Machine> | ((view: LiveView<Machine, Context>) => boolean),
    options?: WaitOptions,
  ): Promise<LiveView<Machine, Context>>;
  /** Yields the current view and each change, and null while there is no actor. Ends with the signal or the replica. */
  watch(id: string, options?: Pick<WaitOptions, "signal">): AsyncIterableIterator<LiveView<Machine, Context> | null>;
  /** Lists the actors of all replicas, by id. */
  list(options?: LiveListOptions<Machine>): Promise<readonly ListedLiveActor<Machine>[]>;
  /** Counts the actors of all replicas. */
  count(options?: LiveCountOptions<Machine>): Promise<LiveCount>;
  /** Returns a room of this kind. `Meta` is the type of what members pass to `join`; it is not checked. @throws InvalidOptionError */
  room<Meta = unknown>(name: string): Room<Machine, Meta>;
}

/** A named group of live actors of one kind, in all replicas. Only a replica's first calls wait for other replicas. */
export interface Room<Machine extends AnyStateMachine = AnyStateMachine, Meta = unknown> {
  readonly name: string;
  /**
   * Sends an event to all members, at most once and after this replica's earlier broadcasts. It does not wait for them.
   * A member that may have missed one gets the event `room.gap`.
   *
   * @throws ActorError for an event that `send` would reject, NodeEndedError once the replica stops
   */
  broadcast(event: EventFromLogic<Machine>, options?: BroadcastOptions): Promise<void>;
  /** Resolves with all members, by id. This replica's changes show at once, and those of others shortly afterwards. */
  members(): Promise<readonly RoomMember<Meta>[]>;
  /** Yields all members as `joined`, and then the changes, at most ten times a second. Ends with the signal or the replica. */
  watch(options?: Pick<WaitOptions, "signal">): AsyncIterableIterator<RoomChange<Meta>>;
}

/** The options of `broadcast`. */
export interface BroadcastOptions {
  /** The id of a member that does not get the event, such as its author. @default none */
  readonly except?: string | undefined;
}

/** A live actor in a room. */
export interface RoomMember<Meta = unknown> {
  readonly id: string;
  /** What the member has passed to `join`. Each call of `members` or `watch` gets its own copy. */
  readonly meta: Meta;
}

/** What a room's `watch` yields: its members, and the difference from the last yield. All are sorted by id. */
export interface RoomChange<Meta = unknown> {
  readonly members: readonly RoomMember<Meta>[];
  /** New members, and those whose `meta` has changed. */
  readonly joined: readonly RoomMember<Meta>[];
  readonly left: readonly RoomMember<Meta>[];
}

/** The event that tells a member that it may have missed broadcasts. It bypasses the kind's schema. */
export interface RoomGapEvent {
  readonly type: "room.gap";
  readonly room: string;
}

/** XState gives a machine that declares no input the type `{}`. */
type StartInput<Input> = [keyof Input] extends [never] ? [input?: Input] : [input: Input];

/** The live actors of an application, as `app.live`. */
export interface LiveActors {
  /** Returns the actors of a kind. Any replica may use any kind at any time. @throws InvalidOptionError */
  of<Machine extends AnyStateMachine, Context>(kind: LiveKind<Machine, Context>): LiveActorsOf<Machine, Context>;
}
