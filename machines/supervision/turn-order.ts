/** The children of a supervisor in order: who is to start, who is to stop, and whose turn it is. */
import type { Strategy } from "./child-spec.js";
import type { ChildLife, LifeEvent } from "./child-life.js";
import { isActive } from "./supervised-child.js";

export class TurnOrder {
  /** In the order of declaration. */
  readonly #children = new Map<string, ChildLife>();
  readonly #isSequential: boolean;
  /** Wanted, but no incarnation lives. */
  readonly #toStart = new Set<ChildLife>();
  /** Alive, but to end. */
  readonly #toStop = new Set<ChildLife>();
  /** Those with a deadline, and singletons that stand by. */
  readonly #timed = new Set<ChildLife>();
  /** Significant and wanted. */
  readonly #significant = new Set<ChildLife>();
  #added = 0;
  #starting = 0;
  #stopping = 0;
  #active = 0;
  /** Nothing is started. */
  isHalted = true;

  constructor(strategy: Strategy) {
    this.#isSequential = strategy !== "one_for_one";
  }

  get size(): number {
    return this.#children.size;
  }

  get hasActive(): boolean {
    return this.#active > 0;
  }

  get activeCount(): number {
    return this.#active;
  }

  /** Whether any significant child is wanted. */
  get hasSignificant(): boolean {
    return this.#significant.size > 0;
  }

  get isChanging(): boolean {
    return this.#starting + this.#stopping > 0;
  }

  get(id: string): ChildLife | undefined {
    return this.#children.get(id);
  }

  all(): Iterable<ChildLife> {
    return this.#children.values();
  }

  /** Wanted, but not alive. */
  waiting(): Iterable<ChildLife> {
    return this.#toStart;
  }

  /** Those that may wait for a deadline, or for the end of a singleton's cooldown, in the order of declaration. */
  timed(): readonly ChildLife[] {
    return inOrder(this.#timed);
  }

  add(child: ChildLife): void {
    child.place = this.#added++;
    this.#children.set(child.plan.id, child);
    this.sort(child);
  }

  forget(child: ChildLife): void {
    this.#children.delete(child.plan.id);
    this.#toStart.delete(child);
    this.#toStop.delete(child);
    this.#timed.delete(child);
    this.#significant.delete(child);
  }

  /** Takes the lifecycle's transition, if there is one. */
  apply(child: ChildLife, event: LifeEvent, nowMs: number): void {
    this.#count(child, -1);
    child.apply(event, nowMs);
    this.#count(child, 1);
    this.sort(child);
  }

  #count(child: ChildLife, change: number): void {
    if (child.state === "starting") this.#starting += change;
    if (child.state === "stopping") this.#stopping += change;
    if (isActive(child)) this.#active += change;
  }

  /** Looks again whether the child is to start, to stop, or to be looked at when time passes. */
  sort(child: ChildLife): void {
    const isStop = isActive(child) && child.state !== "stopping" && (!child.wanted || child.cycling);
    if (isStop) this.#toStop.add(child);
    else this.#toStop.delete(child);
    if (child.wanted && !isActive(child) && !child.isHeld && !this.isHalted) this.#toStart.add(child);
    else this.#toStart.delete(child);
    if (child.deadlineAtMs < Infinity || child.goal === "standby") this.#timed.add(child);
    else this.#timed.delete(child);
    if (child.plan.significant && child.wanted) this.#significant.add(child);
    else this.#significant.delete(child);
  }

  /**
   * Whose turn it is to stop: all at once, or the last one, each when the one after it is gone. Without an order only the
   * changed child counts, if there is one: ten thousand are not looked at for each.
   */
  turnsToStop(changed?: ChildLife): readonly ChildLife[] {
    if (this.#toStop.size === 0) return [];
    if (changed !== undefined && !this.#isSequential) return this.#toStop.has(changed) ? [changed] : [];
    if (!this.#isSequential) return inOrder(this.#toStop).toReversed();
    const turns: ChildLife[] = [];
    for (const child of Array.from(this.#children.values()).toReversed()) {
      const isTurn = this.#toStop.has(child);
      if (isTurn) turns.push(child);
      if (!child.plan.isDynamic && (isTurn || child.state === "stopping")) break;
    }
    return turns;
  }

  /** Whose turn it is to start: all at once, or the first one, each when the one before it is ready. */
  turnsToStart(changed?: ChildLife): readonly ChildLife[] {
    if (this.isHalted || this.#toStart.size === 0) return [];
    if (changed !== undefined && !this.#isSequential) return this.#toStart.has(changed) ? [changed] : [];
    if (!this.#isSequential) return Array.from(this.#toStart);
    if (this.#stopping + this.#toStop.size > 0) return [];
    for (const child of this.#children.values()) {
      if (this.#toStart.has(child)) return [child];
      if (child.wanted && !child.isHeld && child.state !== "running") return [];
    }
    return [];
  }
}

function inOrder(children: Iterable<ChildLife>): readonly ChildLife[] {
  return Array.from(children).toSorted((one, other) => one.place - other.place);
}
