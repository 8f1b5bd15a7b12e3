/** The `history` option of a kind, and the entries that `history(id)` returns. */
import type { AnyEventObject, StateValue } from "xstate";
import { callable, duration, flag, known, positiveInteger, record } from "../../base/option-checks.js";
import type { StepSource } from "./views.js";

/** Makes a kind store an entry for each revision of its actors, in the same commit as the step. */
export interface ActorHistoryOptions {
  /**
   * The least time for which an entry is kept. A change also applies to stored entries.
   *
   * The maximum is 100 years. An entry is removed within about an hour after it has expired.
   *
   * @default 2_592_000_000 (30 days)
   */
  readonly keepMs?: number;
  /**
   * Returns the event to store, or null to store only its type. It gets a copy of every event, also of XState's own,
   * such as `{ type: "xstate.init", input }`. It must be synchronous, and may run more than once for a step. If it throws
   * or returns anything else, the step is committed, and only the type is stored.
   */
  redact?(
    this: void,
    event: AnyEventObject,
    step: { readonly id: string; readonly source: StepSource },
  ): AnyEventObject | null;
  /** Keeps the entries of a deleted actor until `keepMs` has passed, and records the deletion. @default false */
  readonly keepAfterDelete?: boolean;
  /** Of a larger event, only the type is stored. A third of the storage's limit for a value also applies. @default 262_144 */
  readonly eventBytesMax?: number;
}

export type HistorySettings = Required<Omit<ActorHistoryOptions, "redact">> & Pick<ActorHistoryOptions, "redact">;

/** One revision in the history of an actor. */
export interface ActorHistoryEntry {
  readonly revision: number;
  readonly atMs: number;
  readonly source: StepSource;
  /**
   * For the source `create` it is `{ type: "xstate.init", input }`, or `{ type: "imported" }`. For `runtime` its type is
   * `migrated`, `paused`, `resumed` or `deleted`.
   *
   * An `Error` from an invocation is stored without its stack.
   */
  readonly event: AnyEventObject;
  /** Why `event` has only its type; null if it is whole, or as `redact` returned it. */
  readonly omitted: "redacted" | "redactFailed" | "tooLarge" | "notStorable" | null;
  /**
   * Whether the machine took a transition for the event. Only for the sources `caller` and `message`, and absent in
   * entries that 0.4.0 or an earlier release wrote.
   */
  readonly isHandled?: boolean;
  /** The state after the step. */
  readonly value: StateValue;
  /** The `version` of the machine after the step; empty if it has none. */
  readonly version: string;
  /** A random string that tells the actor from others that have had its id. */
  readonly incarnation: string;
}

const KEEP_MS = 30 * 86_400_000;

/** @throws InvalidOptionError */
export function resolveHistory(options: ActorHistoryOptions): HistorySettings {
  known("history", record("history", options), ["keepMs", "redact", "keepAfterDelete", "eventBytesMax"]);
  const { keepMs = KEEP_MS, redact, keepAfterDelete = false, eventBytesMax = 262_144 } = options;
  return {
    keepMs: duration("history.keepMs", keepMs),
    ...(redact !== undefined && { redact: callable("history.redact", redact) }),
    keepAfterDelete: flag("history.keepAfterDelete", keepAfterDelete),
    eventBytesMax: positiveInteger("history.eventBytesMax", eventBytesMax),
  };
}
