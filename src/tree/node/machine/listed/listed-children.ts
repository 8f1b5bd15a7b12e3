/**
 * Makes a node's children follow the list that the user's function `machineOptions.children` returns. To _declare_ a child
 * is to hand it to the node's supervisor, which then starts and restarts it.
 *
 * Each entry `{ id, args }` of the list has one record, an `Addressee`. An entry with other `args` gets a new record.
 *
 *     phase      begins when                                            in
 *     next       a list has an entry without a record                   `#recordFor` or `reserve`
 *     declared   no earlier child has the id any more                   `#declare`
 *     removed    its child has ended, and a step has not listed it      ended-children.ts
 *     stopping   the list has no entry for the id, or another one       `#stop`
 *     gone       its child has stopped, or it left the list in `next`   `Addressees.dismiss`
 *
 * `follow` makes these changes once in an event-loop iteration. An event or a call that comes sooner uses `reserve`.
 * The function's _result_ is null while it does not know the list, and undefined if it has failed. The last list then counts.
 *
 * LCH1. A bad entry is a problem of its own, and the other entries are started all the same.
 * LCH2. The same array as before is not read again, so a step costs the same among any number of children.
 * LCH3. A child that leaves the list or is replaced first gets the events that wait for it, for up to a second.
 *       One that has not started never does.
 */
import { textOf } from "../../../../base/mishaps.js";
import { waitUntil } from "../../ending/shutdown.js";
import type { NodeRuntime } from "../../runtime.js";
import { type Addressee, rejectWaitingCalls } from "./addressee.js";
import { Addressees } from "./addressees.js";
import { EndedChildren } from "./ended-children.js";
import { ListReader, type ListResult } from "./list-entries.js";
import type { ListedChild } from "../options.js";
import { UnstableArgs } from "./unstable-args.js";

const LAST_EVENTS_MS = 1_000;

export interface ListedChildrenPort {
  readonly runtime: NodeRuntime;
  /** Asks for another call of `follow`. */
  schedule(): void;
  /** The entry that a second run of the user's function makes from the same snapshot. */
  repeat(id: string): ListedChild | undefined;
}

export class ListedChildren {
  readonly records: Addressees;
  readonly ended: EndedChildren;
  readonly #port: ListedChildrenPort;
  readonly #unstable: UnstableArgs;
  readonly #list = new ListReader();

  constructor(port: ListedChildrenPort) {
    this.#port = port;
    this.records = new Addressees(port.runtime);
    this.ended = new EndedChildren(this.records, this.#list);
    this.#unstable = new UnstableArgs(port.runtime.core);
  }

  /**
   * Stops what the user's function no longer lists, and declares the rest.
   *
   * @throws what that function throws, and for bad entries, after it has handled the others (LCH1)
   */
  follow(resultOf: () => ListResult): void {
    const { supervision } = this.#port.runtime.owned;
    const { result, failures } = attempt(resultOf);
    // The list is new if it differs from the last one, or if a step has reserved or removed a record since (LCH2).
    const isNew = this.#list.read(result);
    if (isNew) this.#update({ isListUnknown: result === null });
    const due = this.records.declarable().filter(({ id }) => this.#list.entries.has(id));
    const rejections = due.flatMap((child) => this.#declare(child));
    if (isNew || due.length > 0) supervision.firstStarts.sort(this.#list.entries.keys());
    supervision.startHeld();
    throwAll([...failures, ...this.#list.errors, ...rejections]);
  }

  /** Returns the record for an event or a call to this id. `result` is a step's list, which need not have been followed. */
  reserve(id: string, result: ListResult): Addressee | undefined {
    const { records } = this;
    // The supervisor has rejected that entry, perhaps because a child of `startChild` has the id.
    if (records.next.get(id)?.isRejected === true) return undefined;
    const entry = this.#list.find(id, result);
    if (entry !== undefined) return records.find(entry) ?? this.#addEarly(entry);
    // An unknown list may yet have a new entry. Otherwise the child of an earlier list takes what comes until it is gone.
    const isListUnknown = result === null;
    return isListUnknown ? undefined : (records.next.get(id) ?? records.declared.get(id));
  }

  /** The next `follow` must confirm or dismiss this record, even if the list is then as it was. */
  #addEarly(entry: ListedChild): Addressee {
    this.#list.invalidate();
    return this.records.add(entry);
  }

  /** Whether the record is declared, and stays so by this list. */
  isSettled(child: Addressee, result: ListResult): boolean {
    return child.phase === "declared" && this.#list.find(child.id, result) !== undefined;
  }

  /** No more entries will be declared, so nothing may wait for one. */
  halt(): void {
    for (const child of Array.from(this.records.next.values())) this.records.dismiss(child);
    this.#list.invalidate();
  }

  /** Gives each entry its record, and ends all other records. */
  #update({ isListUnknown }: { readonly isListUnknown: boolean }): void {
    const { records } = this;
    const { entries } = this.#list;
    const wanted = new Set(Array.from(entries.values(), (entry) => this.#recordFor(entry)));
    for (const child of Array.from(records.next.values())) {
      // An earlier step has reserved it, and only the next known list can say whether it stays.
      const awaitsKnownList = isListUnknown && !entries.has(child.id);
      if (!wanted.has(child) && !awaitsKnownList) records.dismiss(child);
    }
    for (const child of Array.from(records.declared.values())) {
      if (wanted.has(child) || child.phase === "stopping") continue;
      this.#warnIfArgsAreUnstable(child);
      void this.#stop(child);
    }
  }

  /** Finds or makes the entry's record. One that has not started takes the entry's copy of `args` (LCH5). */
  #recordFor(entry: ListedChild): Addressee {
    const { records } = this;
    const child = records.find(entry) ?? records.add(entry);
    if (!records.isUnstarted(child)) return child;
    if (child.phase === "next") records.putLast(child);
    else if (child.entry.args !== entry.args) this.#port.runtime.owned.setArgs(child.id, entry.args);
    child.entry = entry;
    return child;
  }

  /** `args` that differ at each run of the user's function would replace the child at each step. */
  #warnIfArgsAreUnstable({ id, phase, entry }: Addressee): void {
    const successor = this.records.next.get(id);
    if (successor === undefined || phase === "removed") return;
    this.#unstable.replaced(entry, successor.entry, () => this.#port.repeat(id));
  }

  /** Returns the error if the supervisor rejects the entry. Either way, its calls go to the child that has the id. */
  #declare(child: Addressee): readonly unknown[] {
    const { runtime } = this.#port;
    // Declaring an earlier record runs users' listeners, which may have replaced this one.
    if (child.phase !== "next") return [];
    this.records.markDeclared(child);
    try {
      runtime.operations.startListed(child.entry);
      child.plan = runtime.owned.supervision.spec(child.id)?.plan;
      return [];
    } catch (error) {
      this.records.markRejected(child);
      return [error];
    } finally {
      child.emptyMailbox(runtime, runtime.children.get(child.id));
    }
  }

  /** Ends a declared child, and then lets `follow` declare its successor. */
  async #stop(child: Addressee): Promise<void> {
    const { core, children, owned } = this.#port.runtime;
    const { records } = this;
    const { id } = child;
    child.phase = "stopping";
    this.ended.ids.delete(id);
    const takesEvents = (): boolean => records.isOwnedByList(id) && children.get(id)?.hasFinished !== true;
    const mayStop = (): boolean => child.eventCount === 0 || !takesEvents();
    if (records.isUnstarted(child)) rejectWaitingCalls(this.#port.runtime, children.get(id));
    else if (!mayStop()) await waitUntil(core, mayStop, core.now() + LAST_EVENTS_MS); // LCH3
    if (records.isOwnedByList(id)) await owned.supervision.terminate(id);
    if (!this.#list.entries.has(id)) this.#unstable.forget(id);
    records.dismiss(child);
    this.#port.schedule();
  }
}

function attempt(resultOf: () => ListResult): { readonly result: ListResult; readonly failures: readonly unknown[] } {
  try {
    return { result: resultOf(), failures: [] };
  } catch (error) {
    return { result: undefined, failures: [error] };
  }
}

function throwAll(errors: readonly unknown[]): void {
  if (errors.length === 1) throw errors[0];
  if (errors.length > 1) throw new AggregateError(errors, `${textOf(errors[0])} (and ${errors.length - 1} more)`);
}
