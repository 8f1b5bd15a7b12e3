/**
 * Makes a node's children follow `machineOptions.children`. `ChildList` decides, and this class acts on the supervisor.
 *
 * LCH1. A bad entry is a problem of its own, and the other entries are started all the same.
 * LCH2. The same array as before is not read again, so a step costs the same among any number of children.
 * LCH3. A child that leaves the list or is replaced first gets the events that wait for it, for up to a second.
 * LCH4. A long list starts in slices, in its order, because children restart and stop by that order. Under `one_for_one`,
 *       each slice is followed by one of the children for which calls or events wait.
 * LCH5. Until an entry starts, a new copy of a function in its `args` makes no new addressee. Otherwise an inline
 *       callback would drop all events of a burst but the last.
 */
import { ChildList, type ListEntry } from "../../../../machines/supervision/child-list.js";
import type { SupervisionDecision } from "../../../../machines/supervision/supervision.js";
import { textOf } from "../../../base/mishaps.js";
import { list } from "../../../base/option-checks.js";
import { untilTrue } from "../ending/shutdown.js";
import type { NodeRuntime } from "../runtime.js";
import { Addressee } from "./addressee.js";
import { areAlike, areEqual, changedIds, EntryFinder, readEntries } from "./list-entries.js";
import { UnstableArgs } from "./unstable-args.js";

const LAST_EVENTS_MS = 1_000;
const SLICE_CHILDREN = 50;

export interface ListedChildrenPort {
  readonly runtime: NodeRuntime;
  /** Asks for another run of the projections. */
  schedule(): void;
  /** Asks for another call of `follow` in the next event-loop iteration. */
  scheduleSlice(): void;
  /** Runs the user's function once more for the present snapshot. */
  repeat(): unknown;
}

export class ListedChildren {
  readonly #port: ListedChildrenPort;
  readonly #list = new ChildList(areEqual);
  readonly #unstable: UnstableArgs;
  /** The declarations of the started entries. They tell those from a later child of `startChild` with the same id. */
  readonly #specs = new Map<string, unknown>();
  readonly #started = new Map<string, Addressee>();
  /** The entries that have not been started, and were sent an event or a call. */
  readonly #awaited = new Map<string, Addressee>();
  /** Why the supervisor has not accepted entries, by id. */
  readonly #rejections = new Map<string, unknown>();
  #lastResult: unknown = null;
  /** For the latest result that has not been followed. */
  #finder: EntryFinder | null = null;
  /** The latest result that `follow` or `glance` has read, and its entries at that time. */
  #seen: { readonly result: unknown; readonly entries: readonly unknown[] } = { result: null, entries: [] };
  /** Why entries of the last list are invalid. */
  #errors: readonly unknown[] = [];

  constructor(port: ListedChildrenPort) {
    this.#port = port;
    this.#unstable = new UnstableArgs(port.runtime.core);
  }

  /** Whether the lists of single steps matter, because a listed child has ended. */
  get hasEnded(): boolean {
    return this.#list.hasEnded;
  }

  /** Whether the child with this id comes from the list. */
  has(id: string): boolean {
    return this.#specs.has(id) && this.#specs.get(id) === this.#port.runtime.owned.spec(id);
  }

  /** Whether the child has left the list or is being replaced, and has not ended yet. */
  isStopping(id: string): boolean {
    return this.#list.isStopping(id);
  }

  /**
   * Returns the child that a result of the user's function lists under this id, or else the one that was listed last and
   * has not gone. The result need not have been followed. Without a valid one, the last list counts.
   */
  addresseeOf(id: string, result: unknown): Addressee | undefined {
    const entry = this.#find(id, result);
    const awaited = this.#awaited.get(id);
    if (entry === undefined || this.#rejections.has(id)) return awaited ?? this.#started.get(id);
    if (this.#list.isStarted(entry)) return this.#started.get(id);
    if (awaited !== undefined && areAlike(awaited.args, entry.args)) return awaited; // LCH5
    const addressee = new Addressee(id, entry.args);
    this.#awaited.set(id, addressee);
    awaited?.become("gone");
    return addressee;
  }

  /** As `addresseeOf`, when no more entries will start. */
  startedAddressee(id: string): Addressee | undefined {
    return this.#started.get(id);
  }

  /** Takes the result for a single step, and looks in it only for the children that have ended. */
  glance(result: unknown): void {
    if (result === this.#seen.result || !Array.isArray(result)) return; // LCH2
    const ids = changedIds(this.#seen.entries, result, (id) => this.#list.isEnded(id));
    this.#seen = { result, entries: result.slice() };
    this.#list.glance(ids, (id) => this.#find(id, result));
  }

  /** The child has finished, has lost its session, or is being terminated. */
  ending(id: string): void {
    if (this.has(id)) this.#list.ended(id);
  }

  /** Call it for each decision of the supervisor. */
  decided({ id, decision }: SupervisionDecision): void {
    if (decision === "finished" || decision === "terminated") this.#list.ended(id);
    else if (REVIVALS.has(decision) && this.has(id)) this.#list.revived(id);
    if (decision !== "started") this.#started.get(id)?.become("present");
  }

  /**
   * Stops what the user's function no longer lists, and starts a slice of the rest.
   *
   * @throws what that function throws, and for bad entries, after it has handled the others (LCH1)
   */
  follow(resultOf: () => unknown): void {
    const failures: unknown[] = [];
    try {
      this.#update(resultOf());
    } catch (error) {
      failures.push(error);
    }
    this.#dismissAwaited((addressee) => !this.#isListed(addressee));
    this.#startNext();
    const errors = [...failures, ...this.#errors, ...this.#rejections.values()];
    if (errors.length === 1) throw errors[0];
    if (errors.length > 1) throw new AggregateError(errors, `${textOf(errors[0])} (and ${errors.length - 1} more)`);
  }

  /** Starts an entry that waits for its slice, after those before it if their order matters (LCH4). */
  startEarly(id: string): void {
    if (this.#list.entry(id) === undefined || this.#started.has(id) || this.#rejections.has(id)) return;
    const rejected: string[] = [];
    for (const entry of this.#list.takeStartable(this.#mayReorder ? [id] : undefined)) {
      if (!this.#start(entry)) rejected.push(entry.id);
      if (entry.id === id) break;
    }
    for (const each of rejected) this.#list.rejected(each);
  }

  /** Stops all listed children. */
  clear(): void {
    this.follow(() => []);
  }

  /** No more entries will start, so nothing may wait for one. */
  halt(): void {
    this.#dismissAwaited(() => true);
  }

  #find(id: string, result: unknown): ListEntry | undefined {
    if (result === this.#lastResult || !Array.isArray(result)) return this.#list.entry(id); // LCH2
    if (this.#finder?.result !== result) this.#finder = new EntryFinder(result);
    return this.#finder.find(id);
  }

  #update(result: unknown): void {
    this.#finder = null;
    const given = list("its result", result as readonly unknown[]);
    if (result !== this.#seen.result) this.#seen = { result, entries: given.slice() };
    if (result === this.#lastResult && !this.#list.hasRemovals) return; // LCH2
    const { entries, errors } = readEntries(given);
    this.#lastResult = result;
    this.#errors = errors;
    for (const id of this.#rejections.keys()) if (!entries.has(id)) this.#rejections.delete(id);
    const { stop, replaced } = this.#list.update(entries);
    for (const id of stop) void this.#stop(id);
    this.#noteReplaced(replaced);
  }

  #noteReplaced(replaced: readonly ListEntry[]): void {
    let repeated: EntryFinder | undefined;
    for (const former of replaced) {
      this.#unstable.replaced(former, this.#list.entry(former.id) as ListEntry, () => {
        repeated ??= new EntryFinder(list("its result", this.#port.repeat() as readonly unknown[]));
        return repeated.find(former.id);
      });
    }
  }

  /** A later step may have removed or changed an entry before it could start. */
  #isListed({ id, args }: Addressee): boolean {
    const entry = this.#list.entry(id);
    return entry !== undefined && !this.#list.isStarted(entry) && areAlike(entry.args, args); // LCH5
  }

  #dismissAwaited(isDismissed: (addressee: Addressee) => boolean): void {
    const dismissed = [...this.#awaited.values()].filter(isDismissed);
    for (const { id } of dismissed) this.#awaited.delete(id);
    for (const addressee of dismissed) addressee.become("gone");
  }

  get #mayReorder(): boolean {
    return this.#port.runtime.core.options.supervision.strategy === "one_for_one";
  }

  /** LCH4 */
  #startNext(): void {
    const rejected: string[] = [];
    const isFull = this.#startSlice(this.#list.takeStartable(), rejected);
    if (isFull && this.#mayReorder) this.#startSlice(this.#list.takeStartable(this.#awaitedIds()), rejected);
    for (const id of rejected) this.#list.rejected(id);
    if (isFull) this.#port.scheduleSlice();
  }

  /** Those with calls come first. */
  #awaitedIds(): readonly string[] {
    const called = [...this.#awaited.values()].filter(({ callCount }) => callCount > 0).map(({ id }) => id);
    return [...called, ...this.#awaited.keys()];
  }

  /** Returns whether the slice is full. Rejected entries take no room, or they could keep the others out for ever (LCH1). */
  #startSlice(entries: Iterable<ListEntry>, rejected: string[]): boolean {
    let room = SLICE_CHILDREN;
    for (const entry of entries) {
      if (this.#start(entry)) room--;
      else rejected.push(entry.id);
      if (room === 0) return true;
    }
    return false;
  }

  /** Returns whether the supervisor has accepted the entry. */
  #start(entry: ListEntry): boolean {
    const { operations, owned } = this.#port.runtime;
    const { id, args } = entry;
    const addressee = this.#awaited.get(id) ?? new Addressee(id, args);
    this.#awaited.delete(id);
    this.#rejections.delete(id);
    this.#started.set(id, addressee);
    try {
      operations.startListed(entry);
      this.#specs.set(id, owned.spec(id));
    } catch (error) {
      this.#started.delete(id);
      this.#rejections.set(id, error);
    }
    const isAccepted = this.#started.has(id);
    // A rejected id may be that of a declared child, and a singleton may stand by for ever.
    if (!isAccepted || owned.isSingleton(id)) addressee.become("present");
    return isAccepted;
  }

  async #stop(id: string): Promise<void> {
    const { core, children, owned } = this.#port.runtime;
    const addressee = this.#started.get(id) as Addressee;
    const mayStop = (): boolean =>
      addressee.eventCount === 0 || !this.has(id) || children.get(id)?.hasFinished === true;
    const untilMs = core.now() + LAST_EVENTS_MS;
    if (!mayStop()) await untilTrue(core, mayStop, { deadlineAtMs: () => untilMs, wait: core.wait.bind(core) }); // LCH3
    if (this.has(id)) await owned.supervision.terminate(id);
    this.#specs.delete(id);
    this.#started.delete(id);
    this.#list.gone(id);
    if (this.#list.entry(id) === undefined) this.#unstable.forget(id);
    addressee.become("gone");
    this.#port.schedule();
  }
}

/** The decisions by which a child goes on after an end. */
const REVIVALS: ReadonlySet<string> = new Set(["restarting", "cooling", "started", "adopted"]);
