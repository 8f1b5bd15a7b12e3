/** The calls by which callers and tools reach the machine of a node. */
import type { CrashedRun } from "../../statechart/crash/evidence.js";
import type { MachineChart } from "../../statechart/describe.js";
import type { PendingTimer } from "../../statechart/actor-timers.js";
import type { InnerCursor, InnerMachine, StepRecord } from "../../statechart/steps/step-record.js";
import type { MachineView } from "../../statechart/view.js";
import { contract, operation } from "../../tree/node/options/contract.js";
import type { Operation } from "../../tree/node/options/operation.js";

/** A position in the steps of a node's machine. */
export interface StepCursor {
  /** The `boot` of the node that numbered the steps; empty before the first answer. */
  readonly boot: string;
  readonly after: number;
}

export interface FollowQuestion extends StepCursor {
  /** Identifies a caller that will ask again; empty for a single read. */
  readonly watcher: string;
  /** If set, only the first view in which all these states are active, or the final view, is returned. */
  readonly states?: readonly string[];
  /** How long the node waits for a view before it answers with none, in milliseconds. */
  readonly waitMs: number;
  /** The watcher asks no more, so no change is kept for it. The answer has no views. */
  readonly hasEnded?: boolean;
}

export interface FollowAnswer extends StepCursor {
  readonly views: readonly MachineView[];
  /** Set if the node is not there and its parent answers. With `isGone`, `views` has the last view if that is known. */
  readonly absence?: { readonly why: string; readonly isGone: boolean };
  /** Set if its parent has started the node. A parent that no longer knows such a child has removed it. */
  readonly isSupervised?: boolean;
}

export interface DetailQuestion extends StepCursor {
  /** Asks for a row of a list: no chart, steps or timers. */
  readonly isBrief?: boolean;
  /** Asks for `crashes` too, and accepts an answer with `absence`. */
  readonly withCrash?: boolean;
  /** With `withCrash`, asks for the earlier crash of a machine that has finished since. */
  readonly isAfterFinish?: boolean;
  /** With `withCrash`, asks for `report` too. */
  readonly withReport?: boolean;
  /** Asks for `inner`, which the node then records for some seconds. */
  readonly inner?: boolean;
  /** With `inner`. It counts only if `boot` is the node's. */
  readonly innerAfter?: InnerCursor;
}

/** The error with which the question would have failed without `withCrash`. */
export interface Absence {
  readonly code: string;
  readonly message: string;
}

/** A node's machine, for operators. */
export interface MachineDetail {
  /** The machine's own `id`. */
  readonly id: string;
  readonly boot: string;
  readonly atMs: number;
  /** Null if the question had this node's `boot`: the caller has the chart already. */
  readonly chart: MachineChart | null;
  /** Whether the node sends contexts and event data. */
  readonly revealsPayloads: boolean;
  /** The latest step; null before the machine has started. */
  readonly current: StepRecord | null;
  /** The steps after the cursor, oldest first. */
  readonly steps: readonly StepRecord[];
  /** For a caller without this `boot`: the last ignored event of a few types, if it is older than `steps`. Oldest first. */
  readonly earlierIgnored?: readonly StepRecord[];
  /** Only in a node's brief answer: when its machine last ignored an event, if it has. */
  readonly ignoredAtMs?: number;
  readonly timers: readonly PendingTimer[];
  /** Only for a question with `inner`. One that has ended stays for some seconds. Of one that is not listed, nothing is known. */
  readonly inner?: readonly InnerMachine[];
  /** How many inner machines the bounds have left out, if any: since the recording began, and of this answer. */
  readonly innerOmitted?: number;
  /** The runs that have crashed, oldest first. A caller without a `boot` gets only the last, and one with this `boot` none. */
  readonly crashes?: readonly CrashedRun[];
  /** Whether `withReport` would bring a report of the last crash. */
  readonly hasReport?: boolean;
  /** The JSON of that `CrashReport`. */
  readonly report?: string;
  /** Set if the machine is not there. The other fields then describe the run that crashed last. */
  readonly absence?: Absence;
}

/** Events are ordinary calls: they wait for readiness and capacity, and a hold or a drain applies to them. */
export const machineContract = contract("ft-machine", 1, { send: operation<unknown, MachineView>() });

/** Reads are built-in operations, so a waiting watcher takes no handler slot and does not delay a stop. */
export const FOLLOW_MACHINE: Operation<FollowQuestion, FollowAnswer> = {
  command: "ft.node.machine.follow",
  input: null,
  output: null,
};

/** Answers null at a node without a machine. */
export const MACHINE_DETAIL: Operation<DetailQuestion, MachineDetail | null> = {
  command: "ft.node.machine.detail",
  input: null,
  output: null,
};
