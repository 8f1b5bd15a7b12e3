/**
 * What a client of the barriers asks and is told.
 *
 * Each process that uses a barrier creates it first, in the same way: the first one does, the others find it. An arrival is
 * answered at once: `barrier.waiting` names a generation, and one notice about that generation settles all arrivals of the
 * client at it, `barrier.released` or `barrier.broken`, also for the last one. Who is late is answered `barrier.released`.
 */
import type { Refusal } from "../state/log-machine.js";
import type { Threshold } from "../node/thresholds.js";

export interface BarrierOptions {
  /** The number of participants, or their names. Other barriers are participants of their parent, by their names. */
  readonly participants: number | readonly string[];
  /**
   * How many of the participants must arrive: a `count` or a `fraction`.
   *
   * Once enough have arrived, they continue. A later `arrive()` resolves at once with `late: true`.
   *
   * @default { fraction: 1 }
   */
  readonly threshold?: Threshold;
  /** Counts from the first arrival of each generation; null for no limit. @default 30_000 */
  readonly timeoutMs?: number | null;
  /** What happens then: it breaks, or those who are there go on. @default "fail" */
  readonly onTimeout?: "fail" | "release";
  /** When a participant's process has ended: nobody goes on, one less is expected, or it may come back. @default "break" */
  readonly onCrash?: "break" | "shrink" | "wait";
  /**
   * A barrier that has to be released first; this one is an arrival there.
   *
   * Create the parent first. The participants of this barrier continue when the parent opens.
   *
   * @default null
   */
  readonly parent?: string | null;
  /** Participants enter together and leave together. @default false */
  readonly isDouble?: boolean;
}

export type Gate = "enter" | "leave";

export type BarrierRequest =
  | ({ readonly type: "barrier.create"; readonly name: string } & BarrierOptions)
  | {
      readonly type: "barrier.arrive";
      readonly name: string;
      /** Stays the same from one generation to the next. */
      readonly participant: string;
      /** For a double barrier. */
      readonly gate?: Gate;
    }
  /** One more is expected, from the present generation on. */
  | { readonly type: "barrier.join"; readonly name: string; readonly participant: string }
  /** One less is expected; who is the last to leave removes the barrier. */
  | { readonly type: "barrier.leave"; readonly name: string; readonly participant: string }
  | { readonly type: "barrier.remove"; readonly name: string }
  | { readonly type: "barrier.list" }
  | { readonly type: "barrier.describe"; readonly name: string };

export interface BarrierCounts {
  readonly name: string;
  /** Grows, also when the barrier is made anew: a fencing token of what is done between two barriers. */
  readonly generation: number;
  readonly arrived: number;
  readonly expected: number;
}

export interface BarrierReleased extends BarrierCounts {
  readonly type: "barrier.released";
  /** It came after the others had gone on. */
  readonly late: boolean;
}

export type BarrierAnswer =
  | { readonly type: "barrier.created"; readonly isNew: boolean }
  | BarrierReleased
  | ({ readonly type: "barrier.waiting" } & BarrierCounts)
  | { readonly type: "barrier.joined" }
  | { readonly type: "barrier.left" }
  | { readonly type: "barrier.removed" }
  | { readonly type: "barrier.listed"; readonly names: readonly string[] }
  | { readonly type: "barrier.described"; readonly barrier: BarrierDescription };

export type BreakReason = "timeout" | "crash" | "removed" | "parent";

export type BarrierNotice =
  | BarrierReleased
  | ({
      readonly type: "barrier.broken";
      readonly reason: BreakReason;
      /** For people: who was missing. */
      readonly message: string;
    } & BarrierCounts);

export interface BarrierDescription extends BarrierCounts {
  readonly state: "waiting" | "complete";
  readonly gate: Gate;
  readonly parent: string | null;
  /** Participants that are known by name; the first hundred of each. */
  readonly present: readonly string[];
  readonly missing: readonly string[];
}

export interface BarriersOptions {
  /** Barriers that exist at a time. @default 64 */
  readonly barriersMax?: number;
  /** Participants of one barrier. @default 10_000 */
  readonly participantsMax?: number;
}

export interface BarrierRefusal extends Refusal {
  readonly code:
    | "INVALID_BARRIER"
    | "UNKNOWN_BARRIER"
    | "OTHER_BARRIER"
    | "TOO_MANY_BARRIERS"
    | "TOO_MANY_PARTICIPANTS"
    | "CYCLE"
    | "WRONG_PARTICIPANT"
    | "ALREADY_ARRIVED"
    | "WRONG_GATE";
}
