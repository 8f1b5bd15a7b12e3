/**
 * Makes a node's children follow `machineOptions.children`. Each entry has one `Addressee`, and is declared to the
 * supervisor as soon as its id is free. The supervisor paces the starts.
 *
 * An addressee goes through the phases in addressee.ts: `#childOf` makes it, `#declare` hands it to the supervisor, and
 * `#stop` or `#dismiss` ends it. `follow` does this once in an event-loop iteration. An event or a call may ask for a child
 * before that, with the `result` of the user's function for its own step.
 *
 * LCH1. A bad entry is a problem of its own, and the other entries are started all the same.
 * LCH2. The same array as before is not read again, so a step costs the same among any number of children.
 * LCH3. A child that leaves the list or is replaced first gets the events that wait for it, for up to a second.
 *       One that has not started never does.
 * LCH4. An entry is declared once. So a child that has ended stays down until a step removes or changes its entry, even if
 *       the same iteration undoes that. For a running child, only the iteration's last list counts.
 * LCH5. Until a child starts, a new copy of a function in its `args` makes no new addressee. Otherwise an inline
 *       callback would drop all events of a burst but the last. The child starts with the latest copy.
 */
import type { SupervisionDecision } from "../../../../../machines/supervision/supervision.js";
import { textOf } from "../../../../base/mishaps.js";
import { untilTrue } from "../../ending/shutdown.js";
import type { NodeRuntime } from "../../runtime.js";
import { Addressee, moveCalls } from "./addressee.js";
import { areEqual } from "./equal-args.js";
import { EntryFinder, ListReader, type ListResult, readEntries } from "./list-entries.js";
import type { ListedChild } from "../options.js";
import { UnstableArgs } from "./unstable-args.js";

const LAST_EVENTS_MS = 1_000;
/** The decisions by which a child goes on after an end. */
const REVIVALS: ReadonlySet<string> = new Set(["restarting", "cooling", "started", "adopted"]);

export interface ListedChildrenPort {
  readonly runtime: NodeRuntime;
  /** Asks for another call of `follow`. */
  schedule(): void;
  /** The entry that a second run of the user's function makes from the same snapshot. */
  repeat(id: string): ListedChild | undefined;
}

export class ListedChildren {
  /** The addressees that are not declared yet, in the list's order. An id is in both maps while its child is replaced. */
  readonly next = new Map<string, Addressee>();
  readonly declared = new Map<string, Addressee>();
  readonly #port: ListedChildrenPort;
  readonly #unstable: UnstableArgs;
  readonly #list = new ListReader();
  /** The children in the phase `ended`. */
  #endedCount = 0;

  constructor(port: ListedChildrenPort) {
    this.#port = port;
    this.#unstable = new UnstableArgs(port.runtime.core);
  }

  /** Whether the lists of single steps matter (LCH4). */
  get hasEnded(): boolean {
    return this.#endedCount > 0;
  }

  /** Whether the child with this id comes from the list. */
  has(id: string): boolean {
    const child = this.declared.get(id);
    return child !== undefined && child.plan === this.#port.runtime.owned.supervision.spec(id)?.plan;
  }

  /**
   * Returns the child that a result of the user's function lists under this id, or else the one that was listed last and
   * has not gone. The result need not have been followed. Without a valid one, the last list counts.
   */
  addresseeOf(id: string, result: ListResult): Addressee | undefined {
    if (this.next.get(id)?.isRejected === true) return undefined;
    const entry = this.#list.find(id, result);
    if (entry !== undefined) return this.#childOf(entry);
    return result === null ? undefined : (this.next.get(id) ?? this.declared.get(id));
  }

  /** Returns the child with this id if it has yet to be declared, or has left the list and has not gone. */
  changing(id: string, result: ListResult): Addressee | undefined {
    const child = this.addresseeOf(id, result);
    if (child === undefined) return undefined;
    const isSettled =
      (child.phase === "declared" || child.phase === "ended") && this.#list.find(id, result) !== undefined;
    return isSettled ? undefined : child;
  }

  /** Takes the result for a single step, and looks in it only for the children that have ended (LCH4). */
  glance(result: ListResult): void {
    const hasEnded = (id: string): boolean => this.declared.get(id)?.phase === "ended";
    for (const id of this.#list.changedIn(result, hasEnded)) {
      const child = this.declared.get(id);
      if (child?.phase !== "ended" || this.#isFor(child, this.#list.find(id, result))) continue;
      this.#move(child, "removed");
      this.#list.entries.delete(id);
      this.#list.invalidate();
    }
  }

  /** The child has finished, has lost its session, or is being terminated. */
  ending(id: string): void {
    const child = this.declared.get(id);
    if (child?.phase === "declared" && this.has(id)) this.#move(child, "ended");
  }

  /** Call it for each decision of the supervisor. */
  decided({ id, decision }: SupervisionDecision): void {
    const child = this.declared.get(id);
    if (decision === "finished" || decision === "terminated") this.ending(id);
    else if (child?.phase === "ended" && REVIVALS.has(decision) && this.has(id)) this.#move(child, "declared");
    child?.wake();
  }

  /**
   * Stops what the user's function no longer lists, and declares the rest. Without a list, the last one counts.
   *
   * @throws what that function throws, and for bad entries, after it has handled the others (LCH1)
   */
  follow(resultOf: () => ListResult): void {
    const { supervision } = this.#port.runtime.owned;
    const failures: unknown[] = [];
    let result: ListResult;
    try {
      result = resultOf();
    } catch (error) {
      failures.push(error);
    }
    const isNew = this.#list.read(result); // LCH2
    if (isNew) this.#update(result);
    const due = [...this.next.values()].filter(({ id }) => this.#list.entries.has(id) && !this.declared.has(id));
    const rejections = due.flatMap((child) => this.#declare(child));
    if (isNew || due.length > 0) supervision.firstStarts.sort(this.#list.entries.keys());
    supervision.startHeld();
    const errors = [...failures, ...this.#list.errors, ...rejections];
    if (errors.length === 1) throw errors[0];
    if (errors.length > 1) throw new AggregateError(errors, `${textOf(errors[0])} (and ${errors.length - 1} more)`);
  }

  /** Returns `result` without the entries whose children have not started, and whose ids `last` does not list. */
  withoutCancelled(result: readonly unknown[], last: readonly unknown[]): readonly unknown[] {
    const finder = new EntryFinder(last);
    return [...readEntries(result).entries.values()].filter((entry) => {
      const child = this.declared.get(entry.id);
      const hasStarted = child !== undefined && !this.#isUnstarted(child) && this.#isFor(child, entry);
      return hasStarted || finder.find(entry.id) !== undefined;
    });
  }

  /** No more entries will be declared, so nothing may wait for one. */
  halt(): void {
    for (const child of Array.from(this.next.values())) this.#dismiss(child);
    this.#list.invalidate();
  }

  /** Whether the entry stands for this child, and not for a successor. */
  #isFor(child: Addressee, given: ListedChild | undefined): boolean {
    if (given === undefined || child.phase === "removed" || child.phase === "stopping") return false;
    return areEqual(child.entry.args, given.args, this.#isUnstarted(child)); // LCH5
  }

  /** The only place that decides which child an entry stands for. */
  #childOf(entry: ListedChild): Addressee {
    const declared = this.declared.get(entry.id);
    if (declared !== undefined && this.#isFor(declared, entry)) return declared;
    const former = this.next.get(entry.id);
    if (former !== undefined && this.#isFor(former, entry)) return former;
    const child = new Addressee(entry);
    this.next.set(child.id, child);
    this.#list.invalidate();
    if (former !== undefined) this.#dismiss(former);
    return child;
  }

  /** Gives each entry its child, and ends the children that have none. */
  #update(result: ListResult): void {
    for (const entry of this.#list.entries.values()) this.#keep(this.#childOf(entry), entry);
    this.#list.followed = result;
    // After null, the next known list decides about the entries that only an earlier step of this iteration has listed.
    const undeclared = result === null ? [] : Array.from(this.next.values());
    for (const child of undeclared) if (!this.#list.entries.has(child.id)) this.#dismiss(child);
    for (const child of Array.from(this.declared.values())) {
      const successor = this.next.get(child.id)?.entry;
      const isKept = successor === undefined && this.#list.entries.has(child.id);
      if (isKept || child.phase === "stopping") continue;
      const isReplaced = successor !== undefined && child.phase !== "removed";
      if (isReplaced) this.#unstable.replaced(child.entry, successor, () => this.#port.repeat(child.id));
      void this.#stop(child);
    }
  }

  /** The followed list has this entry for the child. */
  #keep(child: Addressee, entry: ListedChild): void {
    const waiting = this.next.get(child.id);
    const isDeclared = waiting !== child;
    // Setting it again puts `next` into the list's order.
    this.next.delete(child.id);
    if (!isDeclared) this.next.set(child.id, child);
    // An earlier step of this iteration has listed a successor, which the last one has taken back.
    else if (waiting !== undefined) this.#dismiss(waiting);
    if (!this.#isUnstarted(child)) return;
    if (isDeclared && child.entry.args !== entry.args) this.#port.runtime.owned.setArgs(child.id, entry.args); // LCH5
    child.entry = entry;
  }

  #isUnstarted({ id, phase }: Addressee): boolean {
    const { owned } = this.#port.runtime;
    return phase === "next" || (owned.supervision.machine.get(id)?.generation === 0 && this.has(id));
  }

  #move(child: Addressee, phase: Addressee["phase"]): void {
    this.#endedCount += Number(phase === "ended") - Number(child.phase === "ended");
    child.phase = phase;
  }

  /** Returns the error if the supervisor rejects the entry. Its calls then go to the child that has the id. */
  #declare(child: Addressee): readonly unknown[] {
    const { runtime } = this.#port;
    const { id, entry } = child;
    if (child.phase !== "next") return [];
    this.next.delete(id);
    this.declared.set(id, child);
    this.#move(child, "declared");
    try {
      runtime.operations.startListed(entry);
      child.plan = runtime.owned.supervision.spec(id)?.plan;
      return [];
    } catch (error) {
      this.declared.delete(id);
      this.next.set(id, Object.assign(new Addressee(entry), { isRejected: true }));
      return [error];
    } finally {
      child.emptyMailbox(runtime, runtime.children.get(id));
    }
  }

  /** Rejects the calls that still wait for the child. */
  #dismiss(child: Addressee): void {
    if (this.next.get(child.id) === child) this.next.delete(child.id);
    this.#move(child, "gone");
    child.emptyMailbox(this.#port.runtime);
  }

  async #stop(child: Addressee): Promise<void> {
    const { core, children, owned } = this.#port.runtime;
    const { id } = child;
    this.#move(child, "stopping");
    const mayStop = (): boolean => child.eventCount === 0 || !this.has(id) || children.get(id)?.hasFinished === true;
    const untilMs = core.now() + LAST_EVENTS_MS;
    if (this.#isUnstarted(child)) moveCalls(this.#port.runtime, children.get(id));
    else if (!mayStop()) await untilTrue(core, mayStop, { deadlineAtMs: () => untilMs, wait: core.wait.bind(core) }); // LCH3
    if (this.has(id)) await owned.supervision.terminate(id);
    this.declared.delete(id);
    if (!this.#list.entries.has(id)) this.#unstable.forget(id);
    this.#dismiss(child);
    this.#port.schedule();
  }
}
