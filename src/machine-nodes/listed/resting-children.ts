/**
 * Remembers which listed children keep crashing. Such a child _rests_: its supervisor waits for a cooldown instead of
 * failing, so nothing else would draw attention to it. It counts until it has run for `stableMs`, or is gone.
 */
import type { SupervisionDecision } from "../../../machines/supervision/supervision.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { setTroubleTimer } from "../../tree/node/heartbeat/trouble-timer.js";

interface RestingChild {
  readonly reason: string;
  /** Cancels the wait for a stable run. */
  cancelWait: (() => void) | null;
}

export class RestingChildren {
  readonly #core: NodeCore;
  readonly #onChange: () => void;
  readonly #resting = new Map<string, RestingChild>();

  constructor(core: NodeCore, onChange: () => void) {
    this.#core = core;
    this.#onChange = onChange;
  }

  /** Null while no child rests. */
  get trouble(): string | null {
    const [first] = this.#resting;
    if (first === undefined) return null;
    const [id, { reason }] = first;
    const others = this.#resting.size - 1;
    return others === 0
      ? `child ${id} keeps crashing: ${reason}`
      : `child ${id} and ${others} more keep crashing: ${reason}`;
  }

  /** Call it for each decision of the supervisor about a listed child. */
  decided({ id, decision, reason }: SupervisionDecision): void {
    const child = this.#resting.get(id);
    child?.cancelWait?.();
    if (decision === "cooling") return this.#add(id, reason);
    if (child === undefined) return;
    if (decision === "terminated" || decision === "finished") return this.#remove(id);
    if (decision !== "ready" && decision !== "adopted") return;
    child.cancelWait = setTroubleTimer(this.#core, () => this.#remove(id), this.#core.options.supervision.stableMs);
  }

  #add(id: string, reason: string): void {
    this.#resting.set(id, { reason, cancelWait: null });
    this.#onChange();
  }

  #remove(id: string): void {
    this.#resting.delete(id);
    this.#onChange();
  }
}
