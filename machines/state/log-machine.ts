/**
 * A pure machine whose state a log keeps: what locks, barriers and a store are at the node that hosts them.
 *
 * The host asks the machine to decide. The log gets what was decided: values that were set and deleted. Whoever reads the
 * log sets the same values and decides nothing, so that a new version of a machine cannot read history differently.
 *
 * Each function depends on its arguments alone and changes none of them. Values are plain data, as payloads are.
 */

/**
 * The machine's state: values in tables, each in the order in which its keys were first set. A table is there as long as it has
 * a key: a machine may have one for each lock or client. Tables and keys that come and go often are kept in a `SteadyMap`.
 */
export interface Tables {
  /** Undefined when there is none. */
  get(table: string, key: string): unknown;
  size(table: string): number;
  entries(table: string): Iterable<readonly [key: string, value: unknown]>;
  /** One table, until the next change: for a decision that reads it many times, and would look up its name each time. */
  table?(name: string): TableView;
}

export interface TableView {
  readonly size: number;
  get(key: string): unknown;
  /** The keys from `start` on, without a look at the others. From the first or last one if there is no such key. */
  keysFrom?(start: string | null, isBackward: boolean): Iterable<string>;
}

export function viewOf(tables: Tables, name: string): TableView {
  return tables.table?.(name) ?? { size: tables.size(name), get: (key) => tables.get(name, key) };
}

/** Sets a value, or deletes the key if there is none. */
export interface Change {
  readonly table: string;
  readonly key: string;
  readonly value?: unknown;
}

/** What a client asks for. */
export interface Proposal<Request> {
  readonly request: Request;
  /** What the host keeps of the process that asks, for a limited time: all that it holds ends with it. */
  readonly lease: string;
  /** The path of the node that asks, as its parents know it; null when they do not say. */
  readonly caller: string | null;
}

/** What the host knows and a machine must not find out by itself. */
export interface Facts {
  /**
   * The latest time that any host's clock has shown, in milliseconds since 1970. It never goes back, so it pauses
   * after a clock that was ahead has been corrected.
   */
  readonly nowMs: number;
  /** The host's clock as it is now, in milliseconds since 1970. It can go back. Compare dates with it. @default `nowMs` */
  readonly clockMs?: number;
  /** What `clockMs` showed when this host began or its clock last went back. @default `clockMs` */
  readonly clockSinceMs?: number;
  /** The next fencing token: above all that were given out before, by whichever host. */
  readonly token: () => number;
  /** How long a lease is kept without a word, milliseconds. Told only where the host is asked without a lease. */
  readonly leaseMsOf?: (lease: string) => number;
  /** The lease ends because its process opens the next one, so that process is alive. Told only to `left`. */
  readonly isLeaseReplaced?: boolean;
  /** In `left`: the client has given the lease back, because its node stops. */
  readonly isLeaseReturned?: boolean;
}

export interface Notice<Content> {
  readonly lease: string;
  readonly content: Content;
}

/** Wakes the machine by `rang` after that time, milliseconds; null takes it back. A new host counts the time anew. */
export interface AlarmChange {
  readonly key: string;
  readonly afterMs: number | null;
  /** The same moment by `Facts.nowMs`, for a long delay: a new host then waits only for what is left. */
  readonly atMs?: number;
  /** `atMs` is a date by `Facts.clockMs`: the alarm rings when the clock shows it, also after a jump. @default false */
  readonly isDate?: boolean;
}

/** What changes, besides the answer. All of it counts, or nothing. */
export interface Effects<Told> {
  readonly changes?: readonly Change[];
  /** Told to clients until they have confirmed it: a lock is theirs, a barrier is open. */
  readonly notices?: readonly Notice<Told>[];
  readonly alarms?: readonly AlarmChange[];
}

/** Why a request is refused: it changed nothing. */
export interface Refusal {
  /** In capitals, for programs. */
  readonly code: string;
  /** For people: which value, which rule, what to do. */
  readonly message: string;
  readonly details?: unknown;
}

export type Decision<Answer, Told> =
  | (Effects<Told> & { readonly answer: Answer })
  /** Nothing is changed. */
  | { readonly refusal: Refusal };

export interface LogMachine<Request, Answer, Told = never> {
  /** One word; the machine's tables belong to it alone. */
  readonly name: string;
  /** Counts changes of the tables' layout; a host that knows only an earlier one stands back. */
  readonly version: number;
  /**
   * A small request may change more than fits into a record of the log; without this such a request fails.
   *
   * A record holds about 1 MiB. With this option, that limit applies to each single change.
   *
   * @default false
   */
  readonly maySpanRecords?: boolean;
  /** The key of an alarm that rings when a host begins, or its clock jumps, with `clockMs` well behind `nowMs`. @default none */
  readonly clockBehindAlarm?: string;
  /** Whether it understands the tables that an earlier version has left; if not, its host does not start. @default it does */
  canRead?(tables: Tables, earlierVersion: number): boolean;
  decide(tables: Tables, proposal: Proposal<Request>, facts: Facts): Decision<Answer, Told>;
  /** A client's lease has ended: whatever it held or waited for is given back. */
  left(tables: Tables, lease: string, facts: Facts): Effects<Told>;
  /** The tree takes a client for dead. That proves nothing, and its lease goes on: what it holds must stay its own. @default nothing changes */
  doubted?(tables: Tables, lease: string, facts: Facts): Effects<Told>;
  /** An alarm's time has come. */
  rang(tables: Tables, key: string, facts: Facts): Effects<Told>;
}
