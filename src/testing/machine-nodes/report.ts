/** What a passing `testNode` returns. */
import type { Explorer } from "./explorer.js";
import type { RestingState } from "./resting-states.js";

/** What a passing `testNode` has covered. An entry about a descendant begins with its path: `shop.order.payment: charging`. */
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
  /** The paths of the children that a machine has sent events to, and that have existed on no path. */
  readonly unknownTargets?: readonly string[];
  /** If the report has a gap, the user's actors without a stand-in that have outlasted a step. They may be its cause. */
  readonly withoutStandIn?: readonly string[];
  /** Whether it has tried every step with every context. If not, a search with more `maxSteps` may find more. */
  readonly isComplete?: boolean;
}

export type Counts = Pick<NodeTestReport, "paths" | "states" | "transitions">;

export function reportOf(
  explorer: Explorer,
  counts: Counts,
  deadEnds: readonly RestingState[],
): Required<NodeTestReport> {
  const { coverage, exact } = explorer;
  const { unreached, untaken, unknownTargets } = coverage;
  const entries = new Set(deadEnds.map(({ entry }) => entry));
  const ownFirst = new Set([...coverage.ownStates.filter((state) => entries.has(state)), ...[...entries].toSorted()]);
  const hasGap = unreached.length + untaken.length + entries.size > 0;
  const withoutStandIn = hasGap ? coverage.withoutStandIn : [];
  const isComplete = exact.size > 0 && exact.isComplete && withoutStandIn.length === 0;
  return { ...counts, unreached, untaken, deadEnds: [...ownFirst], unknownTargets, withoutStandIn, isComplete };
}

/**
 * Tests that were written for 0.9.0 compare whole reports. So the later fields are enumerable only if they suggest a mistake:
 *
 * - A node that has had no child gets its children from outside, so they never exist in a test.
 * - A real actor may just run beside the machine. It is suspect if the machine waits in vain, for an event or a promise.
 */
export function withQuietFields(
  report: Required<NodeTestReport>,
  { coverage }: Explorer,
  deadEnds: readonly RestingState[],
): Required<NodeTestReport> {
  const waitsInVain =
    deadEnds.some(({ hasExit }) => hasExit) || (coverage.hasRealPromise && coverage.hasUnfinishedActor);
  return Object.defineProperties(report, {
    unknownTargets: { enumerable: report.unknownTargets.length > 0 && coverage.hasChildren },
    withoutStandIn: { enumerable: report.withoutStandIn.length > 0 && waitsInVain },
    isComplete: { enumerable: false },
  });
}
