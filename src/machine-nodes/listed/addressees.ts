/**
 * The table of a list's records, each an `Addressee`, and their changes of phase. An entry finds its record by its id and
 * its `args`. To _declare_ a record is to hand its child to the node's supervisor, which then starts and restarts it.
 *
 * LCH3. A child that leaves the list or is replaced first gets the events that wait for it, for up to a second.
 *       One that has not started never does.
 * LCH5. Until a child starts, a new copy of a function in its `args` makes no new record. Otherwise an inline
 *       callback would drop all events of a burst but the last. The child starts with the latest copy.
 */
import { waitUntil } from "../../tree/node/ending/shutdown.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import type { ListedChild } from "../../node-api/machine-options.js";
import { Addressee, rejectWaitingCalls } from "./addressee.js";
import { areEqual } from "./equal-args.js";

const LAST_EVENTS_MS = 1_000;

export class Addressees {
  /** The _waiting_ records, in the list's order: `next` or `rejected`. A replacement has its id in both maps. */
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

  /** Makes a waiting record. It replaces any other that waits for the same id. */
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
    if (this.next.get(child.id) === child) {
      this.next.delete(child.id);
      this.next.set(child.id, child);
    } else if (child.entry.args !== entry.args) this.#runtime.owned.setArgs(child.id, entry.args);
    child.entry = entry; // LCH5
    return child;
  }

  /** Returns the error if the supervisor rejects the entry, usually because a child of `startChild` has the id. */
  declare(child: Addressee): readonly unknown[] {
    const runtime = this.#runtime;
    // Declaring an earlier record runs users' listeners, which may have replaced this one.
    if (this.next.get(child.id) !== child) return [];
    this.next.delete(child.id);
    this.declared.set(child.id, child);
    child.phase = "declared";
    try {
      runtime.operations.startListed(child.entry);
      child.plan = runtime.owned.supervision.spec(child.id)?.plan;
      return [];
    } catch (error) {
      // A new record stands for the entry, so that what was sent to this one goes to any child with the id.
      this.declared.delete(child.id);
      this.add(child.entry).phase = "rejected";
      return [error];
    } finally {
      child.emptyMailbox(runtime, runtime.children.get(child.id));
    }
  }

  /** Ends a declared record. Calls back when its id is free, which is at once if it has no child any more. */
  async stop(child: Addressee, onGone: () => void): Promise<void> {
    const { core, children, owned } = this.#runtime;
    const { id } = child;
    child.phase = "stopping";
    const takesEvents = (): boolean => this.isOwnedByList(id) && children.get(id)?.hasFinished !== true;
    const mayStop = (): boolean => child.postCount === 0 || !takesEvents();
    if (this.isUnstarted(child)) rejectWaitingCalls(this.#runtime, children.get(id));
    else if (!mayStop()) await waitUntil(core, mayStop, core.now() + LAST_EVENTS_MS); // LCH3
    if (this.isOwnedByList(id)) await owned.supervision.terminate(id);
    this.dismiss(child);
    onGone();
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
    if (phase === "next" || phase === "rejected") return true;
    return this.#runtime.owned.supervision.machine.get(id)?.generation === 0 && this.isOwnedByList(id);
  }

  /** Whether this entry's child has started. */
  hasStarted(entry: ListedChild): boolean {
    const child = this.declared.get(entry.id);
    return child !== undefined && !this.isUnstarted(child) && this.isFor(child, entry);
  }
}
