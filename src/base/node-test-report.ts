/** What `testNode` returns, and what its error holds. It stands here because `NodeTestError` needs the type. */

/** What `testNode` has covered. An entry about a descendant begins with its path: `shop.order.payment: charging`. */
export interface NodeTestReport {
  /** How many runs it has made, each with a new node. */
  readonly paths: number;
  /** How many situations it has found, and how many steps between them. */
  readonly states: number;
  readonly transitions: number;
  /** The machine's states that it has never entered, such as `online.streaming`. States with `always` are left out. */
  readonly unreached: readonly string[];
  /** The machine's transitions that it has never taken, such as `idle: start [isReady] → running`. */
  readonly untaken: readonly string[];
  /** The states in which a healthy node can get stuck: no sample, outcome or timer leaves them. */
  readonly deadEnds: readonly string[];
  /** The children and actors that were sent events, but have existed on no path. In a passing test, they may join from outside. */
  readonly unknownTargets: readonly string[];
  /** If the report has a gap, the user's actors without a stand-in that have outlasted a step. They may be its cause. */
  readonly withoutStandIn: readonly string[];
  /** Whether more `maxSteps` would try nothing more. It says nothing of races without `races`, or beyond two deviations. */
  readonly isComplete: boolean;
  /** A path to each of the `deadEnds`, as a text that `replay` takes. */
  readonly deadEndPaths: Readonly<Record<string, string>>;
  /** The events for which the receiver has no transition in any state. A likely misspelling, or a raised one, fails the test. */
  readonly unknownEvents: readonly string[];
  /** Only with `outside`. */
  readonly model?: ModelReport;
}

/** What the model of a `testNode` with `outside` has done. */
export interface ModelReport {
  readonly steps: number;
  readonly states: number;
  /** The length of the paths that it was trying when it ended. Longer ones were left to the other searches. */
  readonly depth: number;
  /** Whether more `maxSteps` would try nothing more, and nothing was left out. */
  readonly isComplete: boolean;
  /** How many of its failures real nodes have not repeated. Often, `outside` lacks some state. */
  readonly unrepeated: number;
  /** What it cannot imitate. It gives up each path that needs one of these, so with no `states` it has not run. */
  readonly gaps: readonly string[];
}
