/**
 * Calls that wait to be sent again, in one line for each target: none overtakes another, and what is given meanwhile joins
 * the end. A line goes on all at once, after a pause or as soon as the child is back.
 *
 * As many wait in a line as may wait for the credit of one child. Otherwise a flood of idempotent calls to a child that
 * refuses them would pile up at the caller until their deadlines.
 */
import { splitTarget } from "../../protocol/path.js";
import type { NodeCore } from "../core/core.js";
import { Heap } from "../../../../machines/state/heap.js";

/** A call that waits: it is sent again, or answered if its time is over. */
export interface Waiting {
  readonly deadlineAtMs: number;
  goOn(): void;
}

export class Retries {
  readonly #core: NodeCore;
  /** By target; that of requests is empty. None is empty. */
  readonly #lines = new Map<string, Line>();
  /** The targets of those lines, by the child that leads to them. */
  readonly #targets = new Map<string, Set<string>>();

  constructor(core: NodeCore) {
    this.#core = core;
    core.onReady = (id) => this.#release(id);
  }

  has(target: string): boolean {
    return this.#lines.has(target);
  }

  hasRoom(target: string): boolean {
    return (this.#lines.get(target)?.size ?? 0) < this.#core.options.linkQueueMax;
  }

  /** The first in line says how long it waits, milliseconds. */
  wait(target: string, call: Waiting, delayMs: number): void {
    let line = this.#lines.get(target);
    if (line === undefined) {
      line = this.#newLine(target, delayMs);
    }
    line.add(call);
  }

  /** The call waits no longer. */
  forget(target: string, call: Waiting): void {
    this.#lines.get(target)?.delete(call);
  }

  #newLine(target: string, delayMs: number): Line {
    const { childId } = splitTarget(target);
    const targets = this.#targets.get(childId) ?? new Set();
    const line = new Line(this.#core, delayMs, () => {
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

class Line {
  readonly #core: NodeCore;
  readonly #calls = new Set<Waiting>();
  /** The calls whose deadline comes before the line goes on. Some may have left it. */
  readonly #expiring = new Heap<Waiting>((one, other) => one.deadlineAtMs < other.deadlineAtMs);
  readonly #dueAtMs: number;
  readonly #emptied: () => void;
  /** When it looks next. */
  #wakesAtMs = Infinity;
  #forgetWait: () => void = () => {};

  constructor(core: NodeCore, delayMs: number, emptied: () => void) {
    this.#core = core;
    this.#dueAtMs = core.now() + delayMs;
    this.#emptied = emptied;
  }

  get size(): number {
    return this.#calls.size;
  }

  add(call: Waiting): void {
    this.#calls.add(call);
    if (call.deadlineAtMs < this.#dueAtMs) this.#expiring.add(call);
    this.#wakeAt(Math.min(this.#dueAtMs, call.deadlineAtMs));
  }

  delete(call: Waiting): void {
    if (this.#calls.delete(call) && this.size === 0) this.#end();
  }

  /** A call that is refused again begins a new line. */
  release(): void {
    if (this.size === 0) return;
    const calls = [...this.#calls];
    this.#calls.clear();
    this.#end();
    for (const call of calls) call.goOn();
  }

  #end(): void {
    this.#forgetWait();
    this.#emptied();
  }

  #wakeAt(atMs: number): void {
    if (atMs >= this.#wakesAtMs) return;
    this.#forgetWait();
    this.#wakesAtMs = atMs;
    this.#forgetWait = this.#core.wait(() => this.#wake(), Math.max(1, Math.ceil(atMs - this.#core.now())));
  }

  #wake(): void {
    const nowMs = this.#core.now();
    if (this.#core.isOver || nowMs >= this.#dueAtMs) return this.release();
    while (this.#nextDeadlineMs <= nowMs) {
      const call = this.#expiring.take() as Waiting;
      if (!this.#calls.has(call)) continue;
      this.delete(call);
      call.goOn();
    }
    this.#wakesAtMs = Infinity;
    if (this.size > 0) this.#wakeAt(this.#nextDeadlineMs);
  }

  get #nextDeadlineMs(): number {
    return this.#expiring.first?.deadlineAtMs ?? this.#dueAtMs;
  }
}
