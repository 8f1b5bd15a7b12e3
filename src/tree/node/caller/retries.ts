/**
 * Calls that wait to be sent again, in one line for each target: none overtakes another, and what is given meanwhile joins
 * the end. A line goes on after a pause or as soon as the child is back.
 *
 * As many wait in a line as may wait for the credit of one child. Otherwise a flood of idempotent calls to a child that
 * refuses them would pile up at the caller until their deadlines.
 */
import { splitTarget } from "../../protocol/path.js";
import type { NodeCore } from "../core/core.js";
import { RetryLine, type Waiting } from "./retry-line.js";

export class Retries {
  readonly #core: NodeCore;
  /** By target; that of requests is empty. None is empty. */
  readonly #lines = new Map<string, RetryLine>();
  /** The targets of those lines, by the child that leads to them. */
  readonly #targets = new Map<string, Set<string>>();

  constructor(core: NodeCore) {
    this.#core = core;
    core.onReady = (id) => this.#release(id);
  }

  /** Whether calls wait for this target, so that a new one must join them. */
  has(target: string): boolean {
    return this.#lines.get(target)?.isPaused === true;
  }

  hasRoom(target: string): boolean {
    return (this.#lines.get(target)?.size ?? 0) < this.#core.options.linkQueueMax;
  }

  /** The first in line says how long it waits, milliseconds. */
  wait(target: string, call: Waiting, delayMs: number): void {
    const line = this.#lines.get(target) ?? this.#newLine(target);
    line.add(call, delayMs);
  }

  /** The call waits no longer. */
  forget(target: string, call: Waiting): void {
    this.#lines.get(target)?.delete(call);
  }

  #newLine(target: string): RetryLine {
    const { childId } = splitTarget(target);
    const targets = this.#targets.get(childId) ?? new Set();
    const line = new RetryLine(this.#core, () => {
      this.#lines.delete(target);
      targets.delete(target);
      if (targets.size === 0) this.#targets.delete(childId);
    });
    this.#targets.set(childId, targets.add(target));
    this.#lines.set(target, line);
    return line;
  }

  /** Calls for a child, and for what is below it, go on. */
  #release(id: string): void {
    const back = [...(this.#targets.get(id) ?? [])];
    for (const target of back) this.#lines.get(target)?.release();
  }
}
