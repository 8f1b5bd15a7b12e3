/** What a shard needs from the services that run its hand-offs: the task queue and the workflows. */
import type { Meta } from "../../../tree/protocol/messages.js";
import type { HandoffType } from "../../kind/handoff-logic.js";
import type { HandoffStatus } from "../../kind/views.js";
import type { StoredActor } from "../../state/state.js";

export interface HandoffRef {
  /** Of the task or run. */
  readonly id: string;
  /** The id of the actor. */
  readonly actor: string;
}

export interface HandoffStart extends HandoffRef {
  readonly sequence: number;
  /** What `HandoffSpec.prepare` returned. */
  readonly prepared: unknown;
  /** The headers of the trace of the step that started it. */
  readonly meta: Meta | undefined;
  /** The service had lost or released it. If it still exists, it is held again. */
  readonly isRestart: boolean;
}

/** A task that an actor does not wait for. `id` is the task's unless `prepared` has one. */
export interface TaskEnqueue extends HandoffStart {
  /** The time of the step. */
  readonly atMs: number;
}

/** The answer to starts that were sent ahead of their turn. */
export interface StartsAhead {
  /** The last sequence number that was looked at. */
  readonly through: number;
  /** For each type without room, the number of its first start. */
  readonly rejected: readonly number[];
}

/** Releases a task or run, and with `isCancel` also cancels it. It may overtake its start. */
export interface HandoffEnd extends HandoffRef {
  readonly sequence: number;
  readonly isCancel: boolean;
}

export type HandoffOutcome = { readonly output: unknown } | { readonly error: unknown };

export interface HandoffResult extends HandoffRef {
  readonly outcome: HandoffOutcome;
  readonly meta: Meta | undefined;
  /** When the service recorded the end. Undefined if it has rejected the task. */
  readonly endedAtMs?: number | undefined;
  /** For work that was cancelled or never ran, which no bulk retry covers: how a `resume` gets it done. */
  readonly remedy?: "retry" | "replace" | undefined;
}

/** A shard, as a service sees it. Its promises reject when the shard has ended. */
export interface HandoffHolder {
  /** Names the shard. It is the same for all its owners. */
  readonly source: string;
  /** Resolves when the results have been applied, or set aside until `HandoffChannel.repeat`. */
  offer(results: readonly HandoffResult[]): Promise<void>;
  /** Whether the actor waits for this hand-off. A commit after the call confirms the answer. */
  isAwaited(handoff: HandoffRef): Promise<boolean>;
  /** Each result that the service had has been offered. */
  caughtUp(): void;
  /** Results cannot be read at present. */
  failed(error: unknown): void;
  /** The service has lost starts or ends that it had confirmed. */
  lost(): void;
}

/**
 * One shard's connection to one service. `start` and `end` take the first of their list, at least one, and return the
 * last sequence number taken. Any of them may be sent again, also by a former owner.
 */
export interface HandoffChannel {
  start(starts: readonly HandoffStart[], signal: AbortSignal): Promise<number>;
  end(ends: readonly HandoffEnd[], signal: AbortSignal): Promise<number>;
  /** Offers each unreleased result at least once, until the signal aborts. */
  watch(signal: AbortSignal): void;
  /** Offers a result again, if there is one. */
  repeat(id: string): void;
  /** Reads the results that these hand-offs have now. */
  results(ids: readonly string[]): Promise<readonly HandoffResult[]>;
  /** Returns those of the ids that the service does not hold. */
  missing(ids: readonly string[]): Promise<readonly string[]>;
  /** Queues a task again whose result has the remedy `retry`. */
  retry?(id: string, signal: AbortSignal): Promise<void>;
  /** Takes starts before their turn, which `start` will then skip. */
  startAhead?(starts: readonly HandoffStart[], signal: AbortSignal): Promise<StartsAhead>;
  /** As `start`, with sequence numbers of their own. */
  enqueue?(tasks: readonly TaskEnqueue[], signal: AbortSignal): Promise<number>;
  /** As `startAhead`, for `enqueue`. */
  enqueueAhead?(tasks: readonly TaskEnqueue[], signal: AbortSignal): Promise<StartsAhead>;
  /** Returns null if the service has no such task or run. */
  describe(id: string, signal: AbortSignal): Promise<HandoffStatus | null>;
}

/** Passes on the shard's actors that wait for hand-offs, a page at a time. */
export type WaitingScan = (
  visit: (rows: readonly StoredActor[]) => Promise<void>,
  signal: AbortSignal,
) => Promise<void>;

export type HandoffPort = (type: HandoffType, holder: HandoffHolder) => HandoffChannel;
