/** One attempt at a task, at the worker that has it. */
import type { TaskError } from "../../../machines/tasks/descriptions.js";
import type { Assignment, RequestOf } from "../../../machines/tasks/requests.js";
import type { Registry } from "../../calls/registry.js";
import { TaskRevokedError } from "../../errors.js";
import type { ActivityEnd } from "../../node/options/activity.js";
import type { Measured } from "../../node/options/instruments.js";
import { guardedController } from "../../guarded-signal.js";
import { codeOf, propertyOf, surface, toError } from "../../mishaps.js";
import { flag, known, record } from "../../option-checks.js";
import type { Meta } from "../../protocol/messages.js";
import type { BoardLine } from "./board-line.js";
import type { FollowedTasks } from "./followed-tasks.js";
import { askForHelp, type BlockerOptions } from "./task-blockers.js";
import { isOver, type RemoteBoard, unlessOver } from "./task-board.js";
import { packValue, shortText, unpackValue } from "./task-values.js";

/** What a handler gets. */
export interface RunningTask<Input = unknown> {
  readonly id: string;
  readonly type: string;
  readonly input: Input;
  /** The headers with which the task was created, and those that telemetry has added; null for none. */
  readonly meta: Meta | null;
  /** 1 for the first; attempts that ended with their worker are not counted. */
  readonly attempt: number;
  /** The fencing token of this attempt: larger than that of all before, also of other tasks. */
  readonly token: number;
  /** Aborts when the task was cancelled or takes too long, when its worker's node ends, and when another worker may have it. */
  readonly signal: AbortSignal;
  /** Says how far it is: plain data, seen by `explain`. Of several at once only the latest is told; it need not be awaited. */
  readonly progress: (value: unknown) => Promise<void>;
  /**
   * Says what stops it: a worker with a handler `help` and the needed capabilities is asked at once, and whoever follows the trail hears it.
   * Resolves with what the helper returned; `resolve` does it by hand. It need not be awaited.
   *
   * @throws TaskFailedError if nobody could help, or this task has ended; InvalidOptionError at once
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

export interface ClaimOwner {
  /** The worker has it no more. */
  closed(): void;
}

export interface ClaimPort {
  readonly crew: {
    readonly board: RemoteBoard;
    readonly followed: FollowedTasks;
    readonly claims: Registry<Claim, number>;
  };
  readonly owner: ClaimOwner;
  readonly line: BoardLine;
  readonly assignment: Assignment;
}

export class Claim implements ClaimedTask {
  readonly id: string;
  readonly type: string;
  readonly attempt: number;
  readonly token: number;
  input: unknown;
  readonly #port: ClaimPort;
  readonly #unuse: () => void;
  /** Made when somebody asks for it: on Node 20 it costs more than all else of a claim. */
  #abort: AbortController | null = null;
  #measured: Measured | undefined;
  #blockers = 0;
  #progress: { readonly value: unknown } | null = null;
  #telling: Promise<void> | null = null;

  constructor(port: ClaimPort) {
    const { id, type, attempt, token, input } = port.assignment;
    this.id = id;
    this.type = type;
    this.attempt = attempt;
    this.token = token;
    this.input = unpackValue(input);
    this.#port = port;
    // The end of its node waits until it is given back.
    this.#unuse = port.line.lease.use();
  }

  /** Asking the lease has it look at the clock: the process may have stood still. */
  get signal(): AbortSignal {
    const { signal } = this.#port.line.lease;
    if (signal.aborted) this.abort(signal.reason);
    return (this.#abort ??= guardedController(`task ${this.id}`)).signal;
  }

  get meta(): Meta | null {
    return this.#measured?.meta ?? this.#port.assignment.meta ?? null;
  }

  get isAborted(): boolean {
    return this.#abort?.signal.aborted === true;
  }

  get isOpen(): boolean {
    return this.#port.crew.claims.get(this.token) !== undefined;
  }

  abort(reason: unknown): void {
    (this.#abort ??= guardedController(`task ${this.id}`)).abort(reason);
  }

  /** Whether the user's code is to get it; if not, it is given back. */
  async prepare(): Promise<boolean> {
    const { assignment, line, crew } = this.#port;
    try {
      if (assignment.isLarge === true) this.input = await crew.board.read(this.id, "input");
      if (assignment.isOffer === true) await line.propose({ type: "task.begin", token: this.token });
      if (line.lease.state !== "lost" && !this.isAborted) return this.#begin();
    } catch (error) {
      unlessOver(error);
    }
    await this.giveBack();
    return false;
  }

  #begin(): true {
    const { instruments, path } = this.#port.crew.board;
    const { type: name, id: about, attempt, meta = null, queuedMs = 0 } = this.#port.assignment;
    this.#measured = instruments?.begin({ kind: "task", name, path, about, meta, queuedMs, attempt });
    return true;
  }

  run(handler: (task: RunningTask) => unknown): unknown {
    return this.#measured === undefined ? handler(this) : this.#measured.run(() => handler(this));
  }

  /** Handlers may take it from their argument alone, as they do with `input`. */
  readonly progress = (value: unknown): Promise<void> => {
    const told = this.#report(value);
    told.catch((error: unknown) => surface(error, `the progress of task ${this.id} was not told`));
    return told;
  };

  readonly blocked = (options: BlockerOptions): Promise<unknown> => {
    const { crew, line, assignment } = this.#port;
    const name = `${this.token}-${++this.#blockers}`;
    return askForHelp(crew.followed, { line, name, worker: assignment.worker, claim: assignment }, options);
  };

  async complete(result?: unknown): Promise<void> {
    if (await this.#close({ type: "task.complete", token: this.token, result: packValue("result", result) })) return;
    const reason: unknown = this.signal.reason;
    throw reason instanceof TaskRevokedError
      ? reason
      : new TaskRevokedError(this.id, "it was cancelled, or took too long");
  }

  /** An error with `isFinal: true` says so itself. */
  async fail(thrown: unknown, options: { readonly isFinal?: boolean } = {}): Promise<void> {
    known("options", record("options", options), ["isFinal"]);
    const isFinal = flag("isFinal", options.isFinal ?? propertyOf(thrown, "isFinal") === true);
    await this.#close({ type: "task.fail", token: this.token, error: toTaskError(thrown), isFinal });
  }

  release(): Promise<void> {
    return this.#release({ isDeclined: true });
  }

  /** As `release`, where this worker would take it again. */
  giveBack(): Promise<void> {
    return this.#release({ isDeclined: false });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #release(how: { readonly isDeclined: boolean }): Promise<void> {
    if (this.isOpen) await this.#close({ type: "task.release", token: this.token, ...how }).catch(unlessOver);
  }

  /** Ends it once the board has decided so; what is refused can be said otherwise. False if it was void. */
  async #close(closing: Closing): Promise<boolean> {
    if (this.#progress !== null) this.#sendProgress().catch(unlessOver);
    try {
      const { type } = await this.#port.line.propose(closing);
      if (type !== "claim.void") this.#measured?.end(endOf(closing));
      this.#end();
      return type !== "claim.void";
    } catch (error) {
      if (isOver(error)) this.#end();
      throw error;
    }
  }

  #end(): void {
    this.#measured?.end({ status: "revoked" });
    if (!this.#port.crew.claims.delete(this.token)) return;
    this.#unuse();
    this.#port.owner.closed();
  }

  async #report(value: unknown): Promise<void> {
    this.#progress = { value: packValue("progress", value) };
    await (this.#telling ??= this.#tellProgress());
  }

  async #tellProgress(): Promise<void> {
    try {
      while (this.#progress !== null) await this.#sendProgress();
    } catch (error) {
      if (!isOver(error)) throw error;
    } finally {
      this.#telling = null;
    }
  }

  #sendProgress(): Promise<unknown> {
    const progress = this.#progress?.value;
    this.#progress = null;
    return this.#port.line.propose({ type: "task.progress", token: this.token, progress });
  }
}

function endOf(closing: Closing): ActivityEnd {
  if (closing.type !== "task.fail") return { status: closing.type === "task.complete" ? "completed" : "released" };
  return { status: "failed", code: closing.error.code ?? "", message: closing.error.message };
}

function toTaskError(thrown: unknown): TaskError {
  const [code, stack] = [shortText(codeOf(thrown)), propertyOf(thrown, "stack")];
  const message = shortText(toError(thrown).message);
  return { message, ...(code !== "" && { code }), ...(typeof stack === "string" && { stack: shortText(stack) }) };
}
