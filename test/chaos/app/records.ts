/** What the replicas of the application's chaos run write into their journals, and what is stored at its end. */
import type { Journaled } from "../process-journal.js";

export const WORK = ["event", "task", "run"] as const;
export type Work = (typeof WORK)[number];

export const STEPS = ["reserve", "charge", "ship"] as const;

export type AppEvent =
  /** Written before the call, which may take effect from then on. */
  | { readonly type: "submitted" | "acknowledged"; readonly work: Work; readonly id: string }
  /** A transaction is about to write a task, an event and a row of the table of commits, all with this id. */
  | { readonly type: "begun"; readonly id: string }
  /** After a burst of tasks, the backlog had this many. */
  | { readonly type: "backlog"; readonly count: number }
  /** A task's handler has started. It returns its fencing token. */
  | { readonly type: "handled"; readonly id: string; readonly token: number }
  /** A step's executor has started. It returns `execution`, which is unique, and writes it into the table of effects. */
  | { readonly type: "executed"; readonly id: string; readonly step: string; readonly execution: string }
  /** The result of a task or the output of a run, as its creator received it. */
  | { readonly type: "result"; readonly id: string; readonly value: unknown }
  | { readonly type: "granted"; readonly token: number; readonly calledMs: number }
  /** The replica read the clock, `sinceMs`, and then found that it holds the lock. */
  | { readonly type: "holding"; readonly token: number; readonly sinceMs: number }
  /** A call was rejected with this code, and is repeated. */
  | { readonly type: "repeated"; readonly code: string }
  | { readonly type: "logged"; readonly event: string; readonly message: string }
  | { readonly type: "fault" | "failed"; readonly what: string };

export type AppRecord = Journaled<AppEvent>;

export interface Outcome {
  readonly state: string;
  readonly value: unknown;
}

/** What one replica reads after the faults. Tasks and runs that do not exist are left out. */
export interface Stored {
  /** The ids of the events that the accounts have applied, and of the notes that they have sent to the ledgers. */
  readonly events: readonly string[];
  readonly notes: readonly string[];
  readonly tasks: Readonly<Record<string, Outcome>>;
  readonly runs: Readonly<Record<string, Outcome>>;
  /** The ids in the table of commits. */
  readonly committed: readonly string[];
  /** The tasks that the root counts in the backlog, and the rows of the backlog and its inbox. */
  readonly backlog: { readonly counted: number; readonly rows: number };
}

/** A row that a step has written in the transaction that completed it. The table has no unique key. */
export interface Effect {
  readonly run: string;
  readonly step: string;
  readonly execution: string;
}

export function recordsOf<Type extends AppEvent["type"]>(
  records: readonly AppRecord[],
  type: Type,
): readonly (AppRecord & { readonly type: Type })[] {
  return records.filter((record): record is AppRecord & { readonly type: Type } => record.type === type);
}

export function idsOf(records: readonly AppRecord[], type: "submitted" | "acknowledged", work: Work): string[] {
  return recordsOf(records, type).flatMap((record) => (record.work === work ? [record.id] : []));
}
