/** What operators see of one step of a node's machine or of a live actor. */
import { sendableText } from "../../tree/protocol/fields.js";
import type { MachineChart } from "../describe.js";
import type { MachineView } from "../view.js";

/** An event that the machine processed, and the state after it. */
export interface StepRecord extends Pick<MachineView, "value" | "status" | "error"> {
  readonly number: number;
  /** Milliseconds since 1970, by the node's clock. */
  readonly atMs: number;
  readonly type: string;
  /** In a crash's evidence, for the type `ACTION_FAILED`: the type of the event whose step ran that action, if known. */
  readonly actionOf?: string;
  /** False if the machine took no transition for an event that was sent to it. */
  readonly isHandled?: boolean;
  /** For an ignored event, the guards that refused it. Absent if the active states have no transition for it. */
  readonly refusedBy?: readonly string[];
  /** The sender's `name`. Absent for the machine's own events, and if the sender is not known. */
  readonly source?: string;
  /** The sender's `isMachine`, if that is true. */
  readonly isFromMachine?: boolean;
  /** In place of `source`: the `id` of the `InnerMachine` that sent the event, or empty for the outermost machine. */
  readonly innerSource?: string;
  /** The event's other fields and the context. Only a node with `revealPayloads` sends them, and only small ones. */
  readonly data?: unknown;
  readonly context?: unknown;
}

/** A machine that the outermost one has invoked or spawned, at any depth. It is recorded only while someone asks. */
export interface InnerMachine {
  /** The actor ids from the outermost machine down to it, joined with slashes. */
  readonly id: string;
  /** Differs for each actor of one `boot`, and grows. Several runs of one id may be listed, the oldest first. */
  readonly run: number;
  /** Null if the question's `innerAfter` has this run. */
  readonly chart: MachineChart | null;
  /** The latest step. For a machine that ran before the recording began, step 1 is its state then, with an empty type. */
  readonly current: StepRecord;
  /** The steps after the cursor, oldest first. Each run counts from 1, so a jump in `number` shows what is missing. */
  readonly steps: readonly StepRecord[];
}

/** For each `run` that the asker knows, the number of the last step that it has. */
export type InnerCursor = Readonly<Record<number, number>>;

/** A child of the machine may send it an event whose type is no string, which then crashes it. */
export function recordedType(type: unknown): string {
  return sendableText(String(type));
}
