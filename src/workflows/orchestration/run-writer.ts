/**
 * The one way in which a process changes a run, be it the owner or not: it decides on its copy, and commits with a version check.
 *
 * WK1. Nothing is answered, and nothing begins, before its change is written.
 * WK2. After a conflict the run is loaded anew, and the same operations are decided again. The writer reserves the run for that, or a busy
 *      owner would always be first.
 * WK3. A commit whose answer was lost is repeated, and the history tells whether it was this one that counts. Not after its
 *      callers have been told that it failed; the other operations do no harm if they are decided twice.
 * WK4. An operation is refused only by a copy that was loaded after it came.
 */
import { advance } from "../../../machines/workflows/advance.js";
import type { RunChange, RunSummary } from "../../../machines/workflows/records.js";
import { Run } from "../../../machines/workflows/run.js";
import { IdConflictError, OrchestrationError, StateManagerError } from "../../base/errors.js";
import { textOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import { pauseAfterMs, wallMs } from "../execution/waiting.js";
import { sleep } from "../../base/async/sleep.js";
import type { Commit, CommitOutcome, StateManager, UserWrite } from "../state/state-manager.js";
import type { RunEvictor } from "./run-evictor.js";
import type { SignalSchemas } from "./signal-schemas.js";
import { applySignalsInTime, hasOverdueSignalWait } from "./signals-in-time.js";

export interface Operation {
  /** Decides, perhaps several times. False if it has nothing to do; an error refuses it, and has changed nothing. */
  apply(run: Run): boolean | Error;
  /** The run, if there is none. */
  readonly create?: () => Run;
  /** With `create`: the caller gave the id, which the run then holds for a while after a bound has deleted it. */
  readonly holdsId?: boolean;
  /** It cancels the whole run, so it need not wait for a queued signal that cannot be checked. */
  readonly cancelsRun?: boolean;
  /** Written with it, if it has done something. */
  readonly writes?: readonly UserWrite[];
  /** Takes its place if its writes fail. @default its caller gets their error */
  readonly instead?: (error: unknown) => Operation;
  /** Whoever waits for it. One without a caller is tried until it is written. */
  readonly caller?: { resolve(): void; reject(error: unknown): void };
}

export interface WriterPort {
  /** Of this process. */
  readonly id: string;
  readonly clock: Clock;
  readonly state: StateManager;
  /** Aborts when nothing more is to be written. */
  readonly signal: AbortSignal;
  /** Null unless ended runs may be deleted early for a new run. */
  readonly evictor: RunEvictor | null;
  readonly schemas: SignalSchemas;
  complain(error: unknown): void;
}

export interface WriterListener {
  readonly isOwned: boolean;
  loaded(run: Run): void;
  /** Decides what follows from the operations. */
  decide(run: Run): void;
  /** Returns the summary to store for the change that was just decided. */
  summarize(run: Run): RunSummary;
  committed(run: Run, change: RunChange): void;
  /** This is written; null if the run is not there. `change` is null if it was loaded, so that anything may differ. */
  written(run: Run | null, change: Pick<RunChange, "steps" | "events"> | null): void;
  rested(): void;
}

/** What a commit carries beside the change of its run. */
interface Causes {
  /** The operations whose writes go with it. */
  readonly writing: readonly Operation[];
  /** Of the queued signals that the writer has applied by itself. */
  readonly removals: readonly UserWrite[];
  /** The operation that has made the run, in its first commit. */
  readonly creator: Operation | undefined;
}

/** Callers wait so long for a state that fails, and writers for another one's reservation, milliseconds. */
const OUTAGE_MS = 5_000;
const RESERVATION_MS = 2_000;

const FOR_WRITE = { isForWrite: true } as const;

export function runNotFound(id: string): OrchestrationError {
  return new OrchestrationError("WORKFLOW_NOT_FOUND", `there is no run ${id}: it was never created, or is deleted`);
}

export class RunWriter {
  readonly #id: string;
  readonly #port: WriterPort;
  readonly #listener: WriterListener;
  /** Each stays until it is written or refused. */
  readonly #operations = new Set<Operation>();
  #run: Run | null = null;
  #cursor: unknown = null;
  /** The state has at least this version. */
  #wanted = 0;
  #isBusy = false;
  #isWoken = false;
  #isContended = false;
  #isReserved = false;
  /** So many of the next operations with writes go alone: those of one of them have failed. */
  #suspects = 0;
  #failures = 0;
  #failingSinceMs = 0;

  constructor(id: string, port: WriterPort, listener: WriterListener) {
    this.#id = id;
    this.#port = port;
    this.#listener = listener;
  }

  submit(operation: Operation): void {
    this.#operations.add(operation);
    this.wake();
  }

  /** Has the listener decide, on at least this version. What comes within one turn of the event loop is one commit. */
  wake(version = 0): void {
    this.#wanted = Math.max(this.#wanted, version);
    this.#isWoken = true;
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#port.clock.defer(() => void this.#work());
  }

  /** Callers wait no more. */
  reject(error: unknown): void {
    for (const operation of this.#operations) if (operation.caller !== undefined) this.#drop(operation, error);
  }

  async #work(): Promise<void> {
    if (this.#port.signal.aborted) return this.reject(this.#port.signal.reason);
    this.#isWoken = false;
    try {
      await this.#round();
    } catch (error) {
      this.#forget();
      await this.#failed(error, "the change was not applied");
    }
    this.#isBusy = false;
    if (this.#isWoken || this.#operations.size > 0) this.wake();
    else this.#listener.rested();
  }

  async #round(): Promise<void> {
    let batch = this.#nextBatch();
    const isKnown = this.#run !== null && this.#run.summary.version >= this.#wanted;
    const isNew = this.#run === null && !this.#isContended && batch[0]?.create !== undefined;
    if (!isKnown && !isNew) await this.#load();
    const run = (this.#run ??= this.#create(batch));
    if (run === null) return this.#missing(batch);
    const { clock, state, schemas } = this.#port;
    run.nowMs = wallMs(clock);
    let removals: readonly UserWrite[] = [];
    let results: readonly (boolean | Error)[] | undefined;
    try {
      if (state.signals && hasOverdueSignalWait(run)) removals = await applySignalsInTime(run, state.signals, schemas); // WQ3
    } catch (error) {
      const cancel = [...this.#operations].find(({ cancelsRun }) => cancelsRun === true);
      if (cancel === undefined) throw error;
      // It goes alone and before `advance`, which would let the wait time out.
      const result = cancel.apply(run);
      if (result !== true) {
        if (!isKnown && batch.includes(cancel)) this.#answer(cancel, result); // WK4
        await this.#unreserve();
        return this.#forget();
      }
      advance(run);
      batch = [cancel];
      results = [result];
    }
    results ??= this.#apply(run, batch);
    if (isKnown && results.some((result, place) => result !== true && batch[place]?.caller !== undefined))
      return this.#forget(); // WK4
    this.#listener.decide(run);
    const change = run.takeChange(this.#port.id);
    if (change !== null) run.summary = this.#listener.summarize(run);
    const writing = batch.filter((operation, place) => results[place] === true && hasWrites(operation));
    const creator = change?.version === 1 ? batch[0] : undefined;
    if (change === null) await this.#unreserve();
    else if (!(await this.#commit(run, change, { writing, removals, creator }))) return this.#forget();
    if (change !== null) this.#listener.committed(run, change);
    this.#isContended = false;
    this.#failures = 0;
    for (const [place, operation] of batch.entries()) this.#answer(operation, results[place]); // WK1
    this.#listener.written(run, isKnown || isNew ? (change ?? { steps: [], events: [] }) : null);
  }

  #nextBatch(): readonly Operation[] {
    const all = [...this.#operations];
    const suspect = this.#suspects > 0 ? all.findIndex(hasWrites) : -1;
    if (suspect < 0) return all;
    this.#suspects -= 1;
    return all.slice(0, suspect + 1);
  }

  #create(batch: readonly Operation[]): Run | null {
    this.#cursor = null;
    return batch[0]?.create?.() ?? null;
  }

  #apply(run: Run, batch: readonly Operation[]): readonly (boolean | Error)[] {
    advance(run);
    return batch.map((operation) => {
      const result = operation.apply(run);
      advance(run);
      return result;
    });
  }

  async #load(): Promise<void> {
    if (this.#isContended) await this.#reserve(); // WK2
    this.#wanted = 0;
    const stored = await this.#port.state.load(this.#id, FOR_WRITE);
    this.#run = stored && new Run(stored.summary, stored);
    this.#cursor = stored?.cursor ?? null;
    if (this.#run !== null) this.#listener.loaded(this.#run);
  }

  /** Whoever holds it for too long may be dead. To take it from him is safe: the version decides. */
  async #reserve(): Promise<void> {
    const { state, clock, id, signal } = this.#port;
    let seen = { holder: null as string | null, sinceMs: clock.now() };
    for (;;) {
      signal.throwIfAborted();
      const waitedMs = clock.now() - seen.sinceMs;
      const holder = await state.reserve(this.#id, { from: waitedMs < RESERVATION_MS ? null : seen.holder, to: id });
      if (holder === id) break;
      if (holder !== seen.holder) seen = { holder, sinceMs: clock.now() };
      await sleep(clock, 2 + waitedMs / 4, signal);
    }
    this.#isReserved = true;
  }

  async #unreserve(): Promise<void> {
    if (this.#isReserved) await this.#port.state.reserve(this.#id, { from: this.#port.id, to: null });
    this.#isReserved = false;
  }

  async #commit({ summary }: Run, change: RunChange, { writing, removals, creator }: Causes): Promise<boolean> {
    const writes = writing.flatMap((operation) => operation.writes ?? []).concat(removals);
    const outcome = await this.#write({
      summary,
      change,
      writes,
      cursor: this.#cursor,
      isReserved: this.#isReserved,
      holdsId: creator?.holdsId === true,
    });
    if (outcome.type === "conflict" && outcome.heldBy !== undefined && creator !== undefined) {
      await this.#repeated(creator, { existing: outcome.heldBy, requested: summary.name });
      return false;
    }
    if (outcome.type === "refused") await this.#refused(outcome.error, writing);
    else this.#isReserved = false;
    if (outcome.type === "conflict") this.#isContended = true;
    if (outcome.type === "conflict" && outcome.released !== undefined) {
      this.#listener.written(null, null); // frees its slot for other runs
      await outcome.released(this.#port.signal);
    }
    if (outcome.type === "committed") this.#cursor = outcome.cursor;
    return outcome.type === "committed";
  }

  /** Answers a creation whose id a deleted run still holds, as if that run were there. */
  async #repeated(creator: Operation, { existing, requested }: { existing: string; requested: string }): Promise<void> {
    await this.#unreserve();
    this.#isContended = false;
    this.#answer(
      creator,
      existing === requested ? false : new IdConflictError("workflow", this.#id, existing, requested),
    );
    this.#listener.written(null, null);
  }

  #write(commit: Commit): Promise<CommitOutcome> {
    const written = this.#untilCertain(commit);
    const evictor = commit.change.version === 1 && commit.summary.parent === null ? this.#port.evictor : null;
    if (evictor === null) return written;
    return written.then((outcome) =>
      outcome.type === "refused" ? evictor.admit(commit, outcome, (again) => this.#untilCertain(again)) : outcome,
    );
  }

  async #untilCertain(commit: Commit): Promise<CommitOutcome> {
    const { state, signal } = this.#port;
    const { version } = commit.change;
    for (let isFirst = true; ; isFirst = false) {
      signal.throwIfAborted();
      try {
        const outcome = await state.commit(commit);
        if (outcome.type === "committed" || (isFirst && outcome.type === "conflict")) return outcome;
        const [found] = await state.changes(this.#id, { from: version, to: version }, FOR_WRITE); // WK3
        if (found === undefined) return outcome;
        // A user's write may have failed of what the winner wrote.
        if (fingerprint(found) !== fingerprint(commit.change)) return { type: "conflict" };
        this.#wanted = Infinity; // for its cursor
        return { type: "committed", cursor: null };
      } catch (error) {
        if (await this.#failed(error, "the change may have been applied: read the run before you repeat it"))
          return { type: "conflict" };
      }
    }
  }

  async #refused(error: unknown, writing: readonly Operation[]): Promise<void> {
    await this.#unreserve();
    const [culprit] = writing;
    if (culprit === undefined) {
      const refusal = new StateManagerError(
        `run ${this.#id} cannot be written: ${textOf(error)}`,
        this.#cursor === null ? "the run was not created" : "runs that have started continue when that is fixed",
        error,
      );
      this.reject(refusal);
      throw refusal;
    }
    if (writing.length > 1) this.#suspects = writing.length;
    else this.#drop(culprit, error);
    if (writing.length === 1 && culprit.instead !== undefined) this.submit(culprit.instead(error));
  }

  async #missing(batch: readonly Operation[]): Promise<void> {
    await this.#unreserve();
    for (const operation of batch) if (operation.create === undefined) this.#drop(operation, runNotFound(this.#id));
    this.#listener.written(null, null);
  }

  /** Whether the callers were given up. */
  async #failed(error: unknown, known: string): Promise<boolean> {
    const { clock, signal } = this.#port;
    if (this.#failures++ === 0) this.#failingSinceMs = clock.now();
    const isOutage = clock.now() - this.#failingSinceMs >= OUTAGE_MS;
    if (isOutage) {
      this.reject(new StateManagerError(`run ${this.#id}: ${textOf(error)}`, known, error));
      this.#port.complain(error);
    }
    await sleep(clock, pauseAfterMs(this.#failures), signal);
    return isOutage;
  }

  /** The copy has what is not written. */
  #forget(): void {
    this.#run = null;
    this.#isWoken ||= this.#listener.isOwned;
  }

  #answer(operation: Operation, result: boolean | Error | undefined): void {
    if (result instanceof Error) return this.#drop(operation, result);
    this.#operations.delete(operation);
    operation.caller?.resolve();
  }

  #drop(operation: Operation, error: unknown): void {
    this.#operations.delete(operation);
    operation.caller?.reject(error);
  }
}

/** Writer and time are not enough: one process may decide a version twice within a millisecond, as two starts of one id do. */
function fingerprint({ writer, atMs, status, steps, events }: RunChange): string {
  const stepStates = steps.map((step) => `${step.id} ${step.status} ${step.token ?? ""}`).toSorted();
  return JSON.stringify([writer, atMs, status, events.length, stepStates]);
}

function hasWrites({ writes }: Operation): boolean {
  return writes !== undefined && writes.length > 0;
}
