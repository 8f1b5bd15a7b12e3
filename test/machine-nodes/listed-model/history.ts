/** The types that the model and the driver share. A _history_ is what a test does, and a _trace_ is what then happened. */

/** The child's `args` show the version, which also decides how long its start takes. */
export interface Entry {
  readonly id: string;
  readonly version: number;
}

/** By version. The third start ends within the second that a leaving child gets, and the fourth does not. */
export const START_MS = [0, 0, 730, 2_270] as const;

/** Where `args` hold the version, and what they hold beside it. Each list has new objects. */
export type ArgsShape = "plain" | "headers" | "searchParams" | "connection" | "callback" | "callbackInArray";

export interface Setup {
  readonly shape: ArgsShape;
  /** Whether `children` makes a new array, with new functions, each time that it runs. */
  readonly isInline: boolean;
  /** Whether the template sets `restart: "permanent"`. */
  readonly isPermanent: boolean;
}

export interface Step {
  readonly type: "step";
  /** With `"same"`, the step keeps the array. */
  readonly list: readonly Entry[] | null | "same";
  /** Whether a new list has new copies of the functions. */
  readonly copiesFunctions: boolean;
  /** The ids that are sent an event before the step's `assign`, and after it. */
  readonly before: readonly string[];
  readonly after: readonly string[];
}

export interface Call {
  readonly type: "call";
  readonly id: string;
  readonly isIdempotent: boolean;
  readonly timeoutMs: number;
}

export interface ChildEnd {
  readonly type: "crash" | "finish" | "terminate";
  readonly id: string;
}

export interface ParentEnd {
  readonly type: "finishParent" | "stopParent";
}

export type Action = Step | Call | ChildEnd | ParentEnd;

/** The actions of one event-loop iteration. Without a pause, the next round has the very next iteration. */
export interface Round {
  readonly actions: readonly Action[];
  readonly pauseMs: number;
}

export interface History extends Setup {
  readonly rounds: readonly Round[];
}

/** The template's `start` was called. `copy` numbers the function in its `args`. */
export interface Start extends Entry {
  readonly type: "start";
  readonly copy: number;
}

export interface IterationEnd {
  readonly type: "iterationEnd";
  /** The ids in `children()`. Null if the iteration had no action. */
  readonly childIds: readonly string[] | null;
  /** How often, in this iteration, `children` ran, one of its arrays was read, and a getter in `args` was read. */
  readonly listRuns: number;
  readonly listReads: number;
  readonly getterReads: number;
}

export type Happening = (Action | Start | IterationEnd | { readonly type: "pauseEnd" }) & { readonly atMs: number };

/**
 * How an event or a call ended: `"dropped"`, `"rejected"`, `"expired"`, or the incarnation that got it. `"a#2"` is the
 * second start with the id `a`.
 */
export type Outcome = string;

export interface Trace {
  readonly happenings: readonly Happening[];
  /** For each event and call, in the order of sending. */
  readonly outcomes: readonly Outcome[];
  /** The numbers of the events that each incarnation got, in the order of arrival. */
  readonly arrivals: ReadonlyMap<Outcome, readonly number[]>;
  readonly loggedDrops: number;
}
