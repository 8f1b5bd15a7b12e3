/** What the handler of a workstream gets. */
import type { Amounts, GuardianQuery, WorkstreamMessage } from "../../machines/workstreams/requests.js";
import type { BlockerOptions } from "../tasks/worker/task-blockers.js";
import type { SharedState } from "./shared-state.js";
import type { WorkstreamWaitOptions } from "./waiting.js";

/** Runs one attempt: what it returns is the result. What it throws is retried, unless the error has `isFinal: true`. */
export type WorkstreamHandler = { run(stream: RunningWorkstream): unknown }["run"];

/** A handler as `work` calls it. `WorkstreamHandler` keeps its narrower argument, because users call it in tests. */
export type ContextHandler = { run(stream: WorkstreamContext): unknown }["run"];

/** `await using` gives it back; so does the end of the attempt. */
export interface FileLock extends AsyncDisposable {
  /** The fencing token: larger than that of all grants before. */
  readonly token: number;
  /** Idempotent. */
  release(wait?: WorkstreamWaitOptions): Promise<void>;
}

export interface ResourceGrant extends FileLock {
  /** What the stream holds now. */
  readonly amounts: Amounts;
  /** It is less than what was asked for, but no less than `atLeast`. Release it to decline. */
  readonly isCounterOffer: boolean;
}

export interface SendOptions extends WorkstreamWaitOptions {
  /**
   * Kept for a stream that has not begun, and delivered again to each attempt until one has saved after reading it.
   *
   * Without this option, `send` rejects if the receiving stream is not running, and `broadcast` skips such streams.
   *
   * @default false
   */
  readonly isDurable?: boolean;
}

/** Its functions may be taken apart: `({ input, report }) => …`. Those that wait reject with the reason of `signal` when that aborts. */
export interface RunningWorkstream<Input = unknown, Saved = unknown> {
  readonly id: string;
  /** The name of its group. */
  readonly group: string;
  readonly input: Input;
  /** The results of its dependencies, by their ids. */
  readonly dependencies: Readonly<Record<string, unknown>>;
  /** What an earlier attempt saved last; undefined for nothing. */
  readonly partial: Saved | undefined;
  /** 1 for the first; attempts that ended with their worker are not counted. */
  readonly attempt: number;
  /** The fencing token of this attempt. */
  readonly token: number;
  /** Aborts when the guardian ends this attempt, when its group or its node ends, and when another worker may have the stream. */
  readonly signal: AbortSignal;
  /** The directory to work in: its own copy of the target, or the target if that is shared. @throws WrongStateError without a target */
  readonly workspace: string;
  readonly state: SharedState;
  /** Notes progress and a status of at most 1 KB, which the next heartbeat carries. Sends nothing itself, unless the guardian has asked. @throws InvalidOptionError */
  readonly report: (status?: unknown) => void;
  /** As `report`, and sends a heartbeat now. */
  readonly heartbeat: (status?: unknown, wait?: WorkstreamWaitOptions) => Promise<void>;
  /** Hears the guardian's soft recovery. Answer `stuck` by `report`, `deadlock` by giving something back. Replaces the listener before it. */
  readonly onQuery: (listener: (query: GuardianQuery) => unknown) => void;
  /** Keeps a partial result and the workspace for the next attempt. Works for `graceMs` after the guardian's abort, too. @throws RequestRefusedError (`TOO_LARGE`) */
  save(this: void, partial: Saved, wait?: WorkstreamWaitOptions): Promise<void>;
  /**
   * Marks a point at which the stream's work is consistent; call it often. If a checkpoint is due, it saves, waits for the other streams, and
   * resolves true with their files and state in view. Otherwise it counts as progress and resolves false at once.
   *
   * A timeout ends only the wait: leave the workspace alone until a later `save` has resolved, because it is still being updated.
   */
  checkpoint(this: void, partial: Saved, wait?: WorkstreamWaitOptions): Promise<boolean>;
  /** To one stream of the group, in the order of the calls. @throws RequestRefusedError (`UNKNOWN_STREAM`, `NOT_RECEIVING`, `MAILBOX_FULL`, `TOO_LARGE`) */
  readonly send: (to: string, body: unknown, options?: SendOptions) => Promise<void>;
  /** To all others that can get it; resolves with their ids. */
  readonly broadcast: (body: unknown, options?: SendOptions) => Promise<readonly string[]>;
  /** Waits for the next message. @throws WaitTimeoutError */
  readonly receive: (options?: WorkstreamWaitOptions) => Promise<WorkstreamMessage>;
  /**
   * Waits for resources, all together: `{ cpu_cores: 2, memory_mb: 1_024 }`. With `atLeast` it takes a counter-offer rather than wait.
   *
   * The operating system does not enforce the reservation.
   *
   * @throws WaitTimeoutError, RequestRefusedError (`UNKNOWN_RESOURCE`, `OVER_CAPACITY` with `details.offer`, `RESOURCE_BUSY`, `TOO_MANY_GRANTS`)
   */
  readonly request: (
    amounts: Amounts,
    options?: WorkstreamWaitOptions & { readonly atLeast?: Amounts },
  ) => Promise<ResourceGrant>;
  /**
   * Waits for a lock on a path, absolute or relative to the target, against the streams of all groups. `mode` is "write" unless given.
   *
   * The lock is advisory: it does not stop code that does not take it. Between isolated workspaces, it does not prevent
   * a merge conflict.
   *
   * @throws WaitTimeoutError; WrongStateError for a write lock in a `read_only` group
   */
  readonly lockFile: (
    path: string,
    options?: WorkstreamWaitOptions & { readonly mode?: "read" | "write" },
  ) => Promise<FileLock>;
  /** Reads a text file of the workspace; under a read lock if that is shared with `exclusive_write`. @throws InvalidOptionError for a path outside the workspace */
  readonly readFile: {
    (path: string, wait: WorkstreamWaitOptions): Promise<string>;
    // A signature of its own, so that `paths.map(readFile)` compiles.
    // oxlint-disable-next-line typescript/unified-signatures
    (path: string): Promise<string>;
  };
  /**
   * Replaces a file of the workspace atomically, and makes its directory; under a write lock if that is shared with `exclusive_write`.
   *
   * In a shared workspace, it rejects a write from an attempt that has ended or lost its lease. A write that began
   * before its worker stalled still completes, and writes with other tools are not checked.
   *
   * @throws InvalidOptionError for a path outside the workspace, WrongStateError in a `read_only` group
   */
  readonly writeFile: (path: string, data: string | Uint8Array, wait?: WorkstreamWaitOptions) => Promise<void>;
}

/** All that a workstream's handler gets. Later releases may add members. */
export interface WorkstreamContext<Input = unknown, Saved = unknown> extends RunningWorkstream<Input, Saved> {
  /**
   * Asks for help as a task's `blocked` does: a worker with a task handler `help` and the needed capabilities gets the
   * blocker. Resolves with that handler's result, and need not be awaited. The wait counts as progress.
   *
   * @throws TaskFailedError if no helper succeeds; WaitTimeoutError; InvalidOptionError at once
   */
  readonly blocked: (options: BlockerOptions, wait?: WorkstreamWaitOptions) => Promise<unknown>;
}
