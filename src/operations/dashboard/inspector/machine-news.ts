/** What the readers of nodes' machines, live actors and durable actors hand to the inspector, in one form. */
import type { StateValue } from "xstate";
import type { MachineChart } from "../../../statechart/describe.js";
import type { StepRecord } from "../../../statechart/steps/step-record.js";
import { disclose, payload, type PayloadPolicy } from "../../observe/payloads.js";
import type { OffsetRange } from "../../observe/machine-sequence/clocks.js";

export const LIVE_PREFIX = "live:";
export const DURABLE_PREFIX = "actor:";

export interface UserSnapshot {
  readonly status: string;
  readonly value: StateValue;
  /** Absent if it is withheld, too large or no longer kept. */
  readonly context?: unknown;
  readonly error?: string;
}

/** Steps that the inspector could not read. There are none if the count is 0 and the gap is not open. */
export interface Gap {
  readonly count: number;
  /** Set if a run has ended unseen, so that there may be more steps than `count`. */
  readonly isOpen: boolean;
}

export interface StepSender {
  /** `code`: plain code in the node or client `name`. `machine`: its machine, or the actor `kind/id`. `shown`: an id in the inspector. */
  readonly kind: "code" | "machine" | "shown";
  readonly name: string;
}

export interface UserStep {
  /** By the machine's own clock. */
  readonly atMs: number;
  readonly event: { readonly type: string };
  readonly snapshot: UserSnapshot;
  readonly sender?: StepSender;
  /** Set if the machine ignored the event: the guards that refused it, or none. */
  readonly refusedBy?: readonly string[];
  readonly gapBefore?: Gap;
}

/** What was read of one machine in one round. */
export interface MachineReading {
  /** Its name in the inspector. It contains a slash, which no path of a node does. */
  readonly id: string;
  /** The node or machine below which it is shown. */
  readonly parent: string;
  /** Null if it is as before. */
  readonly chart: MachineChart | null;
  readonly snapshot: UserSnapshot;
  /** The steps since the last round, oldest first. */
  readonly steps: readonly UserStep[];
  readonly gapAfter?: Gap;
  /** Of the machine's clock. */
  readonly offset: OffsetRange;
}

/** A machine that did not answer in this round. */
export interface FailedReading {
  readonly id: string;
  readonly problem: string;
}

export type MachineNews = MachineReading | FailedReading;

export function machineIdOf(path: string): string {
  return `${path}/machine`;
}

/** Who sent a step's event, and why it was ignored. */
export function marksOf({
  source,
  isFromMachine,
  isHandled,
  refusedBy,
}: Pick<StepRecord, "source" | "isFromMachine" | "isHandled" | "refusedBy">): Pick<UserStep, "sender" | "refusedBy"> {
  return {
    ...(typeof source === "string" && { sender: { kind: isFromMachine === true ? "machine" : "code", name: source } }),
    ...(isHandled === false && { refusedBy: Array.isArray(refusedBy) ? refusedBy : [] }),
  };
}

/** A user's value as the policy allows it; undefined if it is withheld or too long. */
export function allowedValue(value: unknown, policy: PayloadPolicy): unknown {
  const allowed = disclose(payload(value), policy);
  return allowed?.kind === "shown" ? allowed.value : undefined;
}
