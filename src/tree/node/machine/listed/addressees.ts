/**
 * The table of a list's records, each an `Addressee`, and their changes of phase. An entry finds its record by its id and
 * its `args`.
 *
 * LCH5. Until a child starts, a new copy of a function in its `args` makes no new record. Otherwise an inline
 *       callback would drop all events of a burst but the last. The child starts with the latest copy.
 */
import type { NodeRuntime } from "../../runtime.js";
import type { ListedChild } from "../options.js";
import { Addressee } from "./addressee.js";
import { areEqual } from "./equal-args.js";

export class Addressees {
  /** The records in the phase `next`, in the list's order. An id is in both maps while its child is being replaced. */
  readonly next = new Map<string, Addressee>();
  /** The records in the phases `declared`, `removed` and `stopping`. */
  readonly declared = new Map<string, Addressee>();
  readonly #runtime: NodeRuntime;

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime;
  }

  find(entry: ListedChild): Addressee | undefined {
    const declared = this.declared.get(entry.id);
    if (declared !== undefined && this.isFor(declared, entry)) return declared;
    const waiting = this.next.get(entry.id);
    return waiting !== undefined && this.isFor(waiting, entry) ? waiting : undefined;
  }

  /** Makes a record in `next`. It replaces any other that waits there for the same id. */
  add(entry: ListedChild): Addressee {
    const former = this.next.get(entry.id);
    const child = new Addressee(entry);
    this.next.set(child.id, child);
    if (former !== undefined) this.dismiss(former);
    return child;
  }

  /** Returns the record for an entry of a followed list, which may be a new one. Call it in the list's order. */
  confirm(entry: ListedChild): Addressee {
    const child = this.find(entry) ?? this.add(entry);
    if (!this.isUnstarted(child)) return child;
    if (child.phase === "next") {
      this.next.delete(child.id);
      this.next.set(child.id, child);
    } else if (child.entry.args !== entry.args) this.#runtime.owned.setArgs(child.id, entry.args);
    child.entry = entry; // LCH5
    return child;
  }

  markDeclared(child: Addressee): void {
    this.next.delete(child.id);
    this.declared.set(child.id, child);
    child.phase = "declared";
  }

  /** The supervisor has rejected the entry. A new record in `next` stands for it, for which no event or call waits. */
  markRejected({ id, entry }: Addressee): void {
    this.declared.delete(id);
    this.add(entry).isRejected = true;
  }

  /** Ends a record that has no running child, frees its id, and rejects the calls that still wait for it. */
  dismiss(child: Addressee): void {
    if (this.next.get(child.id) === child) this.next.delete(child.id);
    if (this.declared.get(child.id) === child) this.declared.delete(child.id);
    child.phase = "gone";
    child.emptyMailbox(this.#runtime);
  }

  /** Whether the entry stands for this record, and not for a successor. */
  isFor(child: Addressee, given: ListedChild | undefined): boolean {
    if (given === undefined || child.phase === "removed" || child.phase === "stopping") return false;
    return areEqual(child.entry.args, given.args, this.isUnstarted(child)); // LCH5
  }

  /** Whether the supervisor's child with this id comes from the list, and not from `startChild`. */
  isOwnedByList(id: string): boolean {
    const child = this.declared.get(id);
    return child !== undefined && child.plan === this.#runtime.owned.supervision.spec(id)?.plan;
  }

  /** The supervisor counts a child's starts as its `generation`. */
  isUnstarted({ id, phase }: Addressee): boolean {
    if (phase === "next") return true;
    return this.#runtime.owned.supervision.machine.get(id)?.generation === 0 && this.isOwnedByList(id);
  }

  /** Whether this entry's child has started. */
  hasStarted(entry: ListedChild): boolean {
    const child = this.declared.get(entry.id);
    return child !== undefined && !this.isUnstarted(child) && this.isFor(child, entry);
  }
}
