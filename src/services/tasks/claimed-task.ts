/** One attempt at a task, at the worker that has it. */
import type { Assignment, RequestOf } from "../../../machines/tasks/requests.js";
import { TaskRevokedError } from "../../errors.js";
import { codeOf, propertyOf, toError } from "../../mishaps.js";
import { onAbort } from "../../shared-listeners.js";
import type { FollowedTasks } from "./followed-tasks.js";
import { askForHelp, type BlockerOptions } from "./task-blockers.js";
import { proposeTask } from "./task-board.js";
import type { UsedLease } from "../client/used-lease.js";

/** What a handler gets. */
export interface RunningTask<Input = unknown> {
  readonly id: string;
  readonly type: string;
  readonly input: Input;
  /** 1 for the first; attempts that ended with their worker are not counted. */
  readonly attempt: number;
  /** The fencing token of this attempt: larger than that of all before, also of other tasks. */
  readonly token: number;
  /** Aborts when the task was cancelled or takes too long, when its worker's node ends, and when another worker may have it. */
  readonly signal: AbortSignal;
  /** Says how far it is: plain data, seen by `explain`. Of several at once only the latest is told. */
  readonly progress: (value: unknown) => Promise<void>;
  /**
   * Says what stops it: a worker with a handler `help` and the needed capabilities is asked at once, and whoever follows the trail hears it.
   * Resolves with what the helper returned; `resolve` does it by hand.
   *
   * @throws TaskFailedError if nobody could help, or this task has ended
   */
  readonly blocked: (options: BlockerOptions) => Promise<unknown>;
}

/** A task that was claimed by hand. `await using` gives it back unless it was completed or failed. */
export interface ClaimedTask<Input = unknown> extends RunningTask<Input>, AsyncDisposable {
  /** @throws TaskRevokedError, RequestRefusedError (`TOO_LARGE`, `STALE_TOKEN`), LeaseLostError */
  complete(result?: unknown): Promise<void>;
  /** Another attempt follows, by another worker if there is one, unless `isFinal` or it was the last. */
  fail(error: unknown, options?: { readonly isFinal?: boolean }): Promise<void>;
  /** Gives it back: that does not count as an attempt. */
  release(): Promise<void>;
}

type Closing = RequestOf<"task.complete" | "task.fail" | "task.release">;
type Unnamed<Request> = Request extends Closing ? Omit<Request, "worker" | "token"> : never;

export interface ClaimOptions {
  readonly lease: UsedLease;
  readonly followed: FollowedTasks;
  readonly assignment: Assignment;
  /** Also if it was too large for the assignment. */
  readonly input: unknown;
  /** Called when the worker has it no more. */
  readonly closed: () => void;
}

export class Claim implements ClaimedTask {
  readonly input: unknown;
  readonly #assignment: Assignment;
  readonly #lease: UsedLease;
  readonly #followed: FollowedTasks;
  readonly #abort = new AbortController();
  readonly #forget: (() => void)[];
  readonly #closed: () => void;
  #isClosed = false;
  #blockers = 0;
  #progress: { readonly value: unknown } | null = null;
  #telling: Promise<void> | null = null;

  constructor({ lease, followed, assignment, input, closed }: ClaimOptions) {
    this.#followed = followed;
    this.input = input;
    this.#assignment = assignment;
    this.#lease = lease;
    this.#closed = closed;
    // The end of its node waits until it is given back.
    this.#forget = [lease.use(), onAbort(lease.signal, () => this.#abort.abort(lease.signal.reason))];
    if (lease.signal.aborted) this.#abort.abort(lease.signal.reason);
  }

  get id(): string {
    return this.#assignment.id;
  }

  get type(): string {
    return this.#assignment.type;
  }

  get attempt(): number {
    return this.#assignment.attempt;
  }

  get token(): number {
    return this.#assignment.token;
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Nothing that this worker says of it counts any more. */
  revoke(message: string): void {
    this.#abort.abort(new TaskRevokedError(this.id, message));
  }

  /** Handlers may take it from their argument alone, as they do with `input`. */
  readonly progress = (value: unknown): Promise<void> => {
    this.#progress = { value };
    return (this.#telling ??= this.#tellProgress().finally(() => (this.#telling = null)));
  };

  readonly blocked = (options: BlockerOptions): Promise<unknown> => {
    const { worker, token } = this.#assignment;
    const claim = { task: this.id, lease: this.#lease, place: (this.#blockers += 1), worker, token };
    return askForHelp(this.#followed, claim, options);
  };

  complete(result?: unknown): Promise<void> {
    return this.#close({ type: "task.complete", ...(result !== undefined && { result }) });
  }

  /** An error with `isFinal: true` says so itself. */
  fail(thrown: unknown, { isFinal = propertyOf(thrown, "isFinal") === true } = {}): Promise<void> {
    const code = codeOf(thrown);
    const error = { message: toError(thrown).message, ...(code !== "" && { code }) };
    return this.#close({ type: "task.fail", error, isFinal });
  }

  async release(): Promise<void> {
    if (!this.#isClosed) await this.#close({ type: "task.release" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  /** Ends it once the board has decided so; what is refused can be said otherwise. */
  async #close(closing: Unnamed<Closing>): Promise<void> {
    const request = { ...closing, worker: this.#assignment.worker, token: this.token } as Closing;
    try {
      const { isVoid } = await proposeTask<"claim.closed">(this.#lease, request);
      this.#end();
      if (isVoid && closing.type === "task.complete") throw this.#revoked();
    } catch (error) {
      if (this.#lease.state === "lost") this.#end();
      throw error;
    }
  }

  #revoked(): Error {
    const reason: unknown = this.signal.reason;
    return reason instanceof TaskRevokedError
      ? reason
      : new TaskRevokedError(this.id, "it was cancelled, or took too long");
  }

  #end(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const forget of this.#forget) forget();
    this.#closed();
  }

  async #tellProgress(): Promise<void> {
    while (this.#progress !== null && !this.#isClosed) {
      const { value } = this.#progress;
      this.#progress = null;
      const named = { worker: this.#assignment.worker, token: this.token };
      await proposeTask(this.#lease, { type: "task.progress", ...named, progress: value });
    }
  }
}
