/**
 * Decides when a machine is told that a supervised child cannot start. Such a child is never `up`, so it is never `down`
 * either, and a machine that waits for it would wait for ever.
 *
 * A _failed start_ is an incarnation that ends without having been `up`. It is reported when the supervisor then gives up
 * or lets the child rest. A missing dependency and a slow start never reach the restart limit, so they are reported after
 * as many failed starts as that limit would take.
 */
import { isFailure } from "../../machines/supervision/supervised-child.js";
import type { SupervisionDecision } from "../../machines/supervision/supervision.js";
import { isError, propertyOf, textOf } from "../base/mishaps.js";
import type { ChildExit } from "../tree/supervision/starter.js";

/** The event that `nodeChildren` sends for a supervised child that cannot start. It can repeat, and `up` can follow. */
export interface NodeChildFailedEvent {
  readonly type: "node.childFailed";
  readonly id: string;
  /** Why the last start has failed. */
  readonly error: { readonly name: string; readonly message: string; readonly code?: string };
}

interface Starts {
  /** Whether the present incarnation has been announced to the machine. */
  wasUp: boolean;
  /** The failed starts in a row that have not been reported. */
  failedCount: number;
  /** Set between an incarnation's exit and the supervisor's decision. */
  exit: ChildExit | null;
}

export class FailedStarts {
  readonly #restartsMax: number;
  readonly #children = new Map<string, Starts>();

  constructor(restartsMax: number) {
    this.#restartsMax = restartsMax;
  }

  announced(id: string): void {
    this.#startsOf(id).wasUp = true;
  }

  exited(id: string, exit: ChildExit): void {
    this.#startsOf(id).exit = exit;
  }

  /** Returns the event if one is due. */
  decided({ id, decision, exit: kind, reason, attempt }: SupervisionDecision): NodeChildFailedEvent | null {
    if (kind === null) return null;
    const { wasUp, failedCount: before, exit } = this.#startsOf(id);
    this.#children.delete(id);
    // A machine that misses its dependency in its first step is `up` for a moment.
    const lacksDependency = kind === "dependencyDown" && decision === "restarting";
    if (wasUp && !lacksDependency) return null;
    const failedCount = (attempt === 1 ? 0 : before) + Number(isFailure({ kind, reason }));
    const isRestarted = decision === "restarting";
    const isDue = isRestarted ? failedCount > this.#restartsMax : decision === "cooling" || decision === "finished";
    if (isDue) return { type: "node.childFailed", id, error: errorOf(exit, reason) };
    if (isRestarted) this.#startsOf(id).failedCount = failedCount;
    return null;
  }

  #startsOf(id: string): Starts {
    const starts = this.#children.get(id) ?? { wasUp: false, failedCount: 0, exit: null };
    this.#children.set(id, starts);
    return starts;
  }
}

/** A start that has timed out throws because it is aborted, so only the supervisor's `reason` names the cause. */
function errorOf(exit: ChildExit | null, reason: string): NodeChildFailedEvent["error"] {
  if (exit?.reason !== reason) return { name: "Error", message: reason };
  const { error, code } = exit;
  const thrown = isError(error)
    ? { name: textOf(propertyOf(error, "name")), message: textOf(propertyOf(error, "message")) }
    : null;
  return { name: "Error", message: reason, ...thrown, ...(code !== undefined && { code }) };
}
