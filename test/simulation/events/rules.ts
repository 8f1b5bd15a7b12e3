/** The rules that events between machines must keep, and all that the checker allows beyond their words. */
export type EventRule =
  /** An event is applied at most once, and only by its target. */
  | "at-most-once"
  /** The events of one sender's run for one target keep their order. For a pool, that holds at each member, but for what a stopping one gives back. */
  | "in-order"
  /** An event is not lost while all nodes on its route live, and it has waited less than `commandTimeoutMs`. */
  | "no-loss"
  /** A kill loses only the events that were in flight, or were the first to be sent after it. */
  | "kill-loses-little"
  /** An orderly stop loses nothing that a successor could take, or that the stopping sender's target would acknowledge. */
  | "stop-loses-nothing"
  /** An event is not applied long after its wait, so no backlog grows for ever. Time in which a backlog shrinks is no wait. */
  | "bounded-wait"
  /** The log counts each lost event, or says that its count is a lower bound. */
  | "no-silent-loss"
  /** The log counts no more events as certainly dropped than were lost. */
  | "no-false-drop"
  /** A line about dropped events has its fields, and is a warning unless sender and target stop together. */
  | "drop-warns"
  /** Every node runs before the faults and after them. Otherwise its absence would excuse any loss. */
  | "heals";

/** How long an event may be in flight on a clear route, and a kill go unnoticed: 200 ms, and the way there and back. */
export const IN_FLIGHT_MS = 250;

/** How long a kill may go unnoticed on a line without traffic: the longest pause between two heartbeats, and a second. */
export const QUIET_LINE_MS = 3_000;

/** Replaces `IN_FLIGHT_MS` on a slow line, where a burst or a large event needs several round trips at each hop. */
export const SLOW_IN_FLIGHT_MS = 5_000;

/** How long the nodes may take to find each other again after a fault, or a start. After a partition, that takes 4.5 s. */
export const RECOVERY_MS = 5_000;

/** How far each hop may misjudge the end of an event's wait, because processes share no clock. */
export const HOP_MARGIN_MS = 500;

/** A stall adds up to this much to a wait: until its session ends (`deadMs`), a process cannot tell how old its input is. */
export const UNNOTICED_STALL_MS = 10_000;

/** How long a node gathers drops for one line. */
export const GATHERING_MS = 60_000;

export interface Violation {
  readonly rule: EventRule;
  readonly what: string;
  readonly atMs: number;
}
