/** The public types of `actors(node)`. */
import type { AnyStateMachine } from "xstate";
import type { WaitOptions } from "../../base/async/deadline.js";
import type { MachineChart } from "../../statechart/describe.js";
import type { StateOf } from "../../statechart/view.js";
import type { ActorEvent, ActorInput, ActorKind } from "../kind/actor-kind.js";
import type { CreateOption } from "../kind/create-option.js";
import type { ActorHistoryEntry } from "../kind/history.js";
import type { StreamChunk, StreamOptions } from "../kind/chunks.js";
import type {
  ActorAnswer,
  ActorChange,
  ActorDeadLetter,
  ActorExplanation,
  ActorView,
  DryRunReport,
} from "../kind/views.js";
import type { ActorState, IndexValue } from "../state/state.js";
import type { ActorBulkOptions, ActorBulkResult } from "./bulk/bulk-api.js";
import type { ActorHistoryQuery } from "./history.js";
import type { ActorHost, ActorHostOptions } from "./hosting/host.js";
import type { ActorPostOptions } from "./posts/post.js";
import type { ActorCount, ListedActor } from "./queries.js";
import type { AnswerTo, QuestionIn } from "../../statechart/ask-types.js";

type Question<Machine extends AnyStateMachine> = QuestionIn<ActorEvent<Machine>>;
type Answer<Machine extends AnyStateMachine, Asked> = AnswerTo<ActorEvent<Machine>, Asked["type" & keyof Asked]>;

/** The durable actors of the tree that a node or client is in. */
export interface Actors {
  /**
   * Runs actors of these kinds on this node until it stops. Nodes that host a kind on the same state share its shards.
   * Resolves when the root has admitted the host, or as soon as the state is open if the node has not started yet.
   *
   * @throws ActorError (`ACTOR_HOST_CONFLICT`), InvalidOptionError, WaitTimeoutError
   */
  host(kinds: readonly ActorKind[], options: ActorHostOptions): Promise<ActorHost>;
  /** Returns the actors of a kind, wherever they are hosted. Given a name instead of a kind, they are untyped. */
  of<Machine extends AnyStateMachine = AnyStateMachine>(
    kind: ActorKind<Machine> | string,
    options?: ActorsOfOptions,
  ): ActorsOf<Machine>;
  /** Lists the kinds that have had a host since the root started, by name. */
  kinds(options?: WaitOptions): Promise<readonly KindInfo[]>;
  /**
   * A dry run before a deploy: checks every stored actor against these machines, and changes no actor. It needs no
   * host.
   *
   * On a folder or JetStream, it loads all actors of a kind into memory.
   */
  check(kinds: readonly ActorKind[], options: ActorCheckOptions): Promise<ActorCheck>;
}

export interface ActorsOfOptions {
  /** How many calls of this node may wait for the kind. Further calls fail with `ACTOR_OVERLOADED`. @default 100_000 */
  readonly queueMax?: number;
  /** Where `post` writes: the result of `postgresActors`. @default that of `startApp`, or of this node's host of the kind */
  readonly state?: ActorState;
}

/** A kind and its hosts, as the root knows them. */
export interface KindInfo {
  readonly kind: string;
  /** 0 while the kind has no host. */
  readonly shards: number;
  readonly hosts: readonly KindHostInfo[];
}

export interface KindHostInfo {
  readonly path: string;
  /** The `version` of the host's machine; empty if it has none. */
  readonly version: string;
  /** The numbers of the shards that the host owns. */
  readonly shards: readonly number[];
  /** True while the host drains or has failed. */
  readonly isLeaving: boolean;
}

export interface ActorCheckOptions extends WaitOptions {
  /** The storage whose actors are checked: `postgresActors(…)` or `logActors(…)`. */
  readonly state: ActorState;
  /** The names of kinds that are deployed for the first time. Any other kind that the state lacks fails the check. @default none */
  readonly newKinds?: readonly string[];
  /** How many failed actors each report lists. @default 100 */
  readonly maxProblems?: number;
}

export interface ActorCheck {
  /** True if every actor of every kind would run, and every kind is stored or among `newKinds`. */
  readonly ok: boolean;
  /** For a kind that is neither stored nor new, `problems` has one entry, whose `id` is empty. */
  readonly kinds: readonly (DryRunReport & { readonly kind: string; readonly isStored: boolean })[];
}

export interface ActorCallOptions {
  /** How long the call is repeated while its actor cannot be reached. @default the node's `commandTimeoutMs` */
  readonly timeoutMs?: number;
  /** Ends the wait, which then rejects with the signal's reason. The call may still take effect. */
  readonly signal?: AbortSignal;
}

export interface ActorWriteOptions extends ActorCallOptions {
  /** Calls to one actor with the same key are applied once; 1 to 1,024 bytes. @default a new key for each call */
  readonly idempotencyKey?: string;
}

export interface ActorSendOptions<Machine extends AnyStateMachine = AnyStateMachine> extends ActorWriteOptions {
  /** Given as `{ input }`. If there is no such actor, it is created, and gets this event before any other. @default none */
  readonly create?: CreateOption<ActorInput<Machine>>;
}

/** The options of `post`. */
export type PostEventOptions<Machine extends AnyStateMachine> = ActorPostOptions &
  Pick<ActorSendOptions<Machine>, "create">;

export interface ActorResumeOptions extends ActorWriteOptions {
  /** Drops the timer or message that paused the actor. @default false */
  readonly discard?: boolean;
}

/** An actor matches if it meets every condition that is given. */
export interface ActorCountOptions<Machine extends AnyStateMachine = AnyStateMachine> extends ActorCallOptions {
  /** Only actors in this state, written as for `snapshot.matches`. */
  readonly state?: StateOf<Machine>;
  /** Only actors with this status: `active`, `paused` or `done`. */
  readonly status?: ActorView["status"];
  /** Only actors that were last stored by this `version` of the machine. */
  readonly version?: string;
  /** Only actors whose current state has all of these XState tags. */
  readonly tags?: readonly string[];
  /** Values of the fields that the kind's `index` option returns. */
  readonly index?: Readonly<Record<string, IndexValue>>;
  /** Actors whose `updatedAtMs` is this time or later, in milliseconds since 1970. */
  readonly updatedSinceMs?: number;
  /** Actors whose `updatedAtMs` is earlier than this time, in milliseconds since 1970. */
  readonly updatedBeforeMs?: number;
}

export interface ActorListOptions<
  Machine extends AnyStateMachine = AnyStateMachine,
> extends ActorCountOptions<Machine> {
  /** The most actors to return. @default 1_000 */
  readonly limit?: number;
  /** The last id of the previous page. */
  readonly after?: string;
}

export type CreateArguments<Input> = InputArguments<Input, ActorWriteOptions>;

export type InputArguments<Input, Options> = undefined extends Input
  ? [input?: Input, options?: Options]
  : {} extends Input
    ? [input?: Input, options?: Options]
    : [input: Input, options?: Options];

/**
 * The actors of one kind. One caller's calls to one actor are applied in the order in which they are made.
 *
 * Calls reject with `ActorError`, whose `outcome` says whether the call may have been committed. They also reject with
 * `InvalidOptionError`, with `CommandError` if `authorize` forbids them, and with `NodeEndedError`.
 *
 * After `NodeEndedError`, a call may still be applied, even after later calls. A call waits for a kind's first host
 * until its `timeoutMs`, or for 3 s if you pass none, and then rejects with `ACTOR_KIND_UNKNOWN`.
 */
export interface ActorsOf<Machine extends AnyStateMachine = AnyStateMachine> {
  readonly kind: string;
  /**
   * Stores an actor's creation in your open PostgreSQL transaction, in order with the posts to it. Calls to the actor
   * find it once you have committed. If it exists already, nothing changes. If its first step fails, a dead letter says why.
   * That dead letter's event is `{ type: "create", input }`.
   *
   * @throws InvalidOptionError if the actors are not stored in the transaction's database; the transaction stays usable
   */
  create(id: string, input: CreateArguments<ActorInput<Machine>>[0], options: ActorPostOptions): Promise<void>;
  /** Creates an actor, and resolves after the commit. If the actor exists, it is returned unchanged. */
  create(id: string, ...rest: CreateArguments<ActorInput<Machine>>): Promise<ActorAnswer<Machine>>;
  /**
   * Creates an actor from what plain XState's `getPersistedSnapshot()` returned. It runs no entry action, starts each
   * active `after` from zero, and starts the active invocations again. If the actor exists, it is returned unchanged.
   *
   * @throws ActorError (`ACTOR_INVALID_SNAPSHOT`) if the snapshot does not fit the machine
   */
  import(id: string, snapshot: unknown, options?: ActorWriteOptions): Promise<ActorAnswer<Machine>>;
  /**
   * Applies an event exactly once, and resolves with the actor's state after the commit. `isHandled` in the answer says
   * whether the machine took a transition for it.
   */
  send(id: string, event: ActorEvent<Machine>, options?: ActorSendOptions<Machine>): Promise<ActorAnswer<Machine>>;
  /**
   * Applies an event with a `replyTo` as `send` does, and resolves with the actor's `reply`, which follows its commit. Waits
   * by default for the node's `commandTimeoutMs`, and rejects with a `MachineError`: `ASK_IGNORED`, `ASK_FAILED` or
   * `ASK_TIMED_OUT`. A repeat with the same `idempotencyKey` applies nothing, and gets the first reply.
   */
  ask<const Asked extends Question<Machine>>(
    id: string,
    event: Asked,
    options?: ActorSendOptions<Machine>,
  ): Promise<Answer<Machine, Asked>>;
  /**
   * Stores an event in your open PostgreSQL transaction. It is applied exactly once if you commit, and never otherwise.
   * It becomes a dead letter if it fails the kind's schema, or if the actor does not exist and `create` is not given.
   * The dead letter of an event with more than 262,144 values shows only its `type`.
   *
   * @throws InvalidOptionError if the actors are not stored in the transaction's database; the transaction stays usable
   * @throws ActorError (`ACTOR_KIND_UNKNOWN` if no host has ever run the kind there, `ACTOR_TOO_LARGE` above 5,000,000 bytes)
   */
  post(id: string, event: ActorEvent<Machine>, options: PostEventOptions<Machine>): Promise<void>;
  /** Returns the committed state of an actor, or null if there is no such actor. */
  get(id: string, options?: ActorCallOptions): Promise<ActorView<Machine> | null>;
  /**
   * Waits until an actor is in a state, or until a function accepts it. By default there is no time limit.
   *
   * It can miss a state that the actor leaves again quickly.
   *
   * @throws WaitTimeoutError; ActorError if the actor does not exist, is deleted, or ends in another state;
   * InvalidOptionError if `of` was given a kind whose machine has no such state
   */
  until(
    id: string,
    state: StateOf<Machine> | ((view: ActorView<Machine>) => boolean),
    options?: WaitOptions,
  ): Promise<ActorView<Machine>>;
  /**
   * Yields an actor's current state, and then each committed revision, until the actor is done or deleted, the signal
   * aborts or the node ends. Revisions may be skipped when the actor moves to another host or the reader falls behind.
   *
   * A revision is repeated only if the storage has lost commits.
   *
   * @throws ActorError if the actor does not exist
   */
  watch(id: string, options?: Pick<WaitOptions, "signal">): AsyncIterableIterator<ActorChange<Machine>>;
  /**
   * Yields what an actor's invocations pass to `emit`: the running ones from offset 0, and then every later one, until the
   * actor is done or deleted, the signal aborts or the node ends. Chunks are not stored, and a jump in `offset` is a gap.
   *
   * A reader reconnects by itself, gets no chunk twice, and does not keep the actor in memory.
   *
   * @throws ActorError if the actor does not exist
   */
  stream(id: string, options?: StreamOptions): AsyncIterableIterator<StreamChunk>;
  /**
   * Lists the matching actors in the order of their ids. It wakes none.
   *
   * The result is not a snapshot of one moment. A misspelled state name matches nothing.
   */
  list(options?: ActorListOptions<Machine>): Promise<readonly ListedActor[]>;
  /**
   * Counts the matching actors by status, state and version.
   *
   * The result is not a snapshot of one moment. It reads every matching row, so avoid frequent calls on a large kind.
   */
  count(options?: ActorCountOptions<Machine>): Promise<ActorCount>;
  /** Tells what an actor waits for, why it is paused, and what has happened to it lately. */
  explain(id: string, options?: ActorCallOptions): Promise<ActorExplanation<Machine> & ActorLocation>;
  /**
   * Lists an actor's committed steps, the oldest first, without waking it. To read on, pass the last `revision` as `after`,
   * until the result is empty. It is also empty for an unknown id.
   *
   * @throws ActorError (`ACTOR_NO_HISTORY`) if the kind lacks the option `history`
   */
  history(id: string, options?: ActorHistoryQuery): Promise<readonly ActorHistoryEntry[]>;
  /** Continues a paused actor. */
  resume(id: string, options?: ActorResumeOptions): Promise<ActorView<Machine>>;
  /**
   * Deletes an actor with its timers, and stops its invocations. It runs no exit action. Resolves with whether it existed.
   *
   * @throws ActorError (`ACTOR_KEY_REUSED`) if the actor exists, and another kind of call has used the idempotency key
   */
  delete(id: string, options?: ActorWriteOptions): Promise<boolean>;
  /**
   * Resumes every paused actor that matches the filter when its turn comes. An actor that fails is reported in the
   * result, and holds up no other. `discard` is as for `resume`.
   *
   * @throws InvalidOptionError if the filter has no condition; `{ status: "paused" }` resumes all
   */
  resumeMany(
    filter: ActorCountOptions<Machine>,
    options?: ActorBulkOptions & Pick<ActorResumeOptions, "discard">,
  ): Promise<ActorBulkResult>;
  /**
   * Deletes every actor that matches the filter when its turn comes. An actor that fails is reported in the result,
   * and holds up no other.
   *
   * @throws InvalidOptionError if the filter has no condition
   */
  deleteMany(filter: ActorCountOptions<Machine>, options?: ActorBulkOptions): Promise<ActorBulkResult>;
  /**
   * Migrates every unfinished actor of an older `version` to the newest version that a host runs. The hosts do that
   * by themselves only for actors whose timers, invocations, state or index it changes, and stop at the first failure.
   *
   * @throws WrongStateError if `of` was given a kind that is newer than that of every host
   */
  migrateAll(options?: ActorBulkOptions): Promise<ActorBulkResult>;
  /** Lists the messages that this kind's shards have given up, the newest first, up to 32 MiB for each host. @default at most 100 */
  deadLetters(options?: ActorCallOptions & { readonly limit?: number }): Promise<readonly ActorDeadLetter[]>;
  /** Returns the statechart of the machine that one of the kind's hosts runs. */
  describe(options?: ActorCallOptions): Promise<MachineChart>;
}

/** Where an actor runs. */
export interface ActorLocation {
  readonly shard: number;
  /** The path of the shard's owner. */
  readonly host: string;
}
