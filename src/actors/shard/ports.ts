/** What the runtime of one owned shard needs from its host, and what it reports. It knows no network. */
import type { EventObject } from "xstate";
import type { Logger } from "../../tree/node/options/options.js";
import type { Clock, Random } from "../../base/time/clock.js";
import type { ActorKind } from "../kind/actor-kind.js";
import type { ActorAddress, ActorView, StepSource } from "../kind/views.js";
import type { EntryQuery, StoredEntry } from "../state/history.js";
import type { ShardStore } from "../state/state.js";
import type { HandoffPort, WaitingScan } from "./handoffs/handoff-port.js";
import type { InvocationHost } from "./invocations/invocation-host.js";
import type { Tracing } from "./tracing.js";

export interface ShardEnd {
  /** After `fenced` or `failed`, a new claim continues from the last commit. */
  readonly cause: "closed" | "aborted" | "fenced" | "failed";
  readonly reason: string;
}

export interface ShardStats {
  /** Actors in memory. */
  readonly awake: number;
  /** Calls and steps that wait for a load or a commit. */
  readonly pending: number;
  readonly invocations: number;
  /** Committed messages that their receivers have not confirmed. */
  readonly outbox: number;
}

/** Messages from one shard to one other shard, in order. Plain data that the payload codec can encode. */
export interface MessageBatch {
  /** Names the sending shard. */
  readonly source: string;
  readonly messages: readonly { readonly sequence: number; readonly id: string; readonly data: Uint8Array }[];
}

/** Carries messages to other shards. The shard repeats a rejected call with backoff. */
export interface MessagePort {
  /** Returns the number of the shard that holds an actor. */
  shardOf(kind: string, id: string, signal: AbortSignal): Promise<number>;
  /** The size of the largest message that can reach this kind. @default no limit */
  bytesMax?(kind: string): number;
  /**
   * Calls `receive` at the owner of the shard, and returns its result. It must settle in bounded time. It rejects with an
   * error that passes `isTooLarge` only if the first message alone is too large, and the receiver does not have it.
   */
  deliver(kind: string, shard: number, batch: MessageBatch, signal: AbortSignal): Promise<number>;
}

/** The posts that are stored for a shard. They reach it through `Shard.receive`. */
export interface PostSource {
  /** The posts that were committed by this time are stored with their actors. */
  readonly storedThroughMs: number;
  /** How many posts have been delivered. */
  readonly delivered: number;
  /** Resolves when the posts that were committed before the call are stored with their actors. */
  flush(): Promise<void>;
}

/** The events that only the machine of a newer host declares. */
export interface NewerEventsPort {
  readonly exist: boolean;
  /** Returns true if the shard must not take an event of this type. The shard is then about to move. */
  leave(type: string): boolean;
}

/** A committed step. */
export interface StepReport extends ActorAddress {
  readonly revision: number;
  readonly source: StepSource;
  /** For the source `create` it is `{ type: "xstate.init", input }`, or `{ type: "imported" }`. */
  readonly event: EventObject;
  readonly key: string | undefined;
  readonly atMs: number;
  /** For a timer: its deadline. */
  readonly dueAtMs: number | undefined;
  /** Decodes the state after the step. */
  view(): ActorView;
}

/** Receives measurements and incidents. What a method throws becomes a process warning. */
export interface ShardObserver {
  /** Called in the order of the commits. */
  step?(step: StepReport): void;
  commit?(commit: { readonly steps: number; readonly actors: number; readonly durationMs: number }): void;
  count?(what: "activation" | "sleep" | "duplicate" | "failure" | "retry" | "pause" | "deadLetter" | "deletion"): void;
  /** An actor was paused, or messages cannot be delivered. */
  incident?(text: string): void;
  /** An actor was written by a newer version: a newer host should own this shard. */
  tooNew?(version: string): void;
}

export interface ShardLimits {
  /** How many idle actors of one shard stay in memory. @default 1_000 */
  readonly maxAwake?: number;
  /** How many calls and steps may wait in one shard. One actor may take up half of this. @default 10_000 */
  readonly maxPending?: number;
  /** How many undelivered messages to one kind are kept before callers' events that send more fail. @default 10_000 */
  readonly maxOutbox?: number;
  /** How many bytes of idle actors' snapshots the node keeps in memory. @default 134_217_728 */
  readonly awakeBytesMax?: number;
  /** How many bytes of events from one callback or observable may wait before it fails. @default 33_554_432 */
  readonly callbackBytesMax?: number;
  /**
   * How many results of tasks, and how many of workflow runs, may be held for actors that cannot take them, such as
   * paused ones. At this number new tasks or runs wait, while those that have started still end. @default 10_000
   */
  readonly heldResultsMax?: number;
  /** How many bytes of one actor's stream are kept for readers. A chunk counts 256 more than its size. @default 4_194_304 */
  readonly actorStreamBytesMax?: number;
  /** How many bytes the streams of all the node's actors may take. Beyond that, the largest lose their oldest chunks. @default 67_108_864 */
  readonly hostStreamBytesMax?: number;
}

export interface ShardOptions extends ShardLimits {
  readonly kind: ActorKind;
  /** The claim. The shard releases it when it ends. */
  readonly store: ShardStore;
  /** That of the `KindStore`. */
  readonly valueBytesMax: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly messages: MessagePort;
  readonly handoffs: HandoffPort;
  /** @default none, so that a claim does not look for lost tasks and runs */
  readonly scanWaiting?: WaitingScan;
  readonly posts?: PostSource | undefined;
  readonly newerEvents?: NewerEventsPort | undefined;
  readonly observer?: ShardObserver;
  readonly tracing?: Tracing | undefined;
  /** As the node's option. @default false */
  readonly revealPayloads?: boolean;
  /** As the node's option. @default false */
  readonly logCrashReports?: boolean;
  /** The node that ready-made actor logic, such as `callTree`, uses. */
  readonly node?: object;
  /** @default one for this claim alone, as if each claim had a process of its own */
  readonly host?: InvocationHost;
}

export interface HistoryRequest extends Pick<EntryQuery, "after" | "limit" | "bytesMax"> {
  /** An incarnation, or how many incarnations to go back from the latest one. */
  readonly of: string | number;
}

export interface HistoryPage {
  readonly entries: readonly StoredEntry[];
  /** False if no entry follows. */
  readonly mayHaveMore: boolean;
}
