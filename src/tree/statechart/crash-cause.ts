/** The step in which a machine has crashed. */
import type { AnyEventObject, AnyMachineSnapshot } from "xstate";

export interface CrashCause {
  /** As in a `CrashReport`. */
  readonly thrownBy: "step" | "action" | "actor" | "other";
  /** Null for a crash at the start. */
  readonly before: AnyMachineSnapshot | null;
  readonly event: AnyEventObject;
  /** When the step was taken, in milliseconds since 1970. */
  readonly atMs: number;
  /** What `eventTimeMs` returned in the step of a durable actor, if its event has a time of its own. */
  readonly eventMs?: number | undefined;
  /** An async action of that step has rejected, perhaps many steps later. */
  readonly isLate: boolean;
}
