/** What operators see of one step of a node's machine or of a live actor. */
import { sendableText } from "../protocol/fields.js";
import type { MachineView } from "./view.js";

/** An event that the machine processed, and the state after it. */
export interface StepRecord extends Pick<MachineView, "value" | "status" | "error"> {
  readonly number: number;
  /** Milliseconds since 1970, by the node's clock. */
  readonly atMs: number;
  readonly type: string;
  /** False if the machine took no transition for an event that was sent to it. */
  readonly isHandled?: boolean;
  /** The sender's `name`. Absent for the machine's own events, and if the sender is not known. */
  readonly source?: string;
  /** The sender's `isMachine`, if that is true. */
  readonly isFromMachine?: boolean;
  /** The event's other fields and the context. Only a node with `revealPayloads` sends them, and only small ones. */
  readonly data?: unknown;
  readonly context?: unknown;
}

/** A child of the machine may send it an event whose type is no string, which then crashes it. */
export function recordedType(type: unknown): string {
  return sendableText(String(type));
}
