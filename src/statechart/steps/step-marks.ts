/**
 * A step's _marks_ say who sent its event and what came of it. Machines keep their recent steps, so an object for each
 * step would cost kilobytes for each machine. All steps with equal marks share one instead.
 */
import type { StepRecord } from "./step-record.js";

export interface Sender {
  /** The path of the calling node or client. An actor's `kind/id` differs from any path by its slash. */
  readonly name: string;
  /** Whether a machine used `sendToNode` or `sendParent`. Otherwise the sender is plain code, or did not say. */
  readonly isMachine: boolean;
}

export interface StepMarks {
  /** False if the machine ignored the event, or only ran actions. */
  readonly isChange: boolean;
  /** Whether the event was sent to the machine, and no transition took it. */
  readonly isIgnored: boolean;
  /** Null for the machine's own events, and if the sender is not known. */
  readonly sender: Sender | null;
}

const NAMES_MAX = 10_000;

/** The few marks that were seen with each sender's name. */
const shared = new Map<string | undefined, StepMarks[]>();

export function senderOf(name: string | null, { isMachine = false } = {}): Sender | null {
  return name === null || name === "" ? null : { name, isMachine };
}

/** Undefined for plain code, and for a sender that is not known. */
export function machineNameOf(sender: Sender | null | undefined): string | undefined {
  return sender?.isMachine === true ? sender.name : undefined;
}

/** Returns the shared object with the marks of this step. `previous` spares the search if a sender repeats itself. */
export function sharedMarks(step: StepMarks, previous: StepMarks | undefined): StepMarks {
  if (previous !== undefined && areEqual(previous, step)) return previous;
  const { isChange, isIgnored, sender } = step;
  const known = shared.get(sender?.name) ?? [];
  const found = known.find((each) => areEqual(each, step));
  if (found !== undefined) return found;
  const marks = { isChange, isIgnored, sender };
  if (shared.size >= NAMES_MAX) shared.clear();
  shared.set(sender?.name, known.concat(marks));
  return marks;
}

/** The fields that a step's record has for its marks. */
export function recordedMarks({
  isIgnored,
  sender,
}: Omit<StepMarks, "isChange">): Pick<StepRecord, "isHandled" | "source" | "isFromMachine"> {
  return {
    ...(isIgnored && { isHandled: false }),
    ...(sender !== null && { source: sender.name }),
    ...(sender?.isMachine === true && { isFromMachine: true }),
  };
}

function areEqual(one: StepMarks, other: StepMarks): boolean {
  const isSameSender = one.sender?.name === other.sender?.name && one.sender?.isMachine === other.sender?.isMachine;
  return isSameSender && one.isChange === other.isChange && one.isIgnored === other.isIgnored;
}
