/**
 * Tasks whose ends this process waits for, also if its lease is lost meanwhile.
 *
 * TF1. Notices and answers overtake each other. An end counts once the board has said in which round the task was when it was asked:
 *      who has just redriven a task does not get its former end.
 * TF2. A result settles however late it is awaited. A task is no longer followed once its result is unreachable and not awaited.
 */
import type { TaskEnd } from "../../../machines/tasks/requests.js";
import { Registry } from "../../tree/calls/registry.js";
import { IdConflictError, TaskFailedError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import type { WaitOptions } from "../../tree/node/wait.js";
import { onAbort } from "../../base/shared-listeners.js";
import { type Deadline, deadlineOf } from "../../base/async/deadline.js";
import type { BoardLine } from "../client/board-line.js";
import type { RemoteBoard } from "../client/task-board.js";
import { Follower, type WaitObserver } from "./task-follower.js";
import { unpackValue } from "../client/task-values.js";

const whyLate = (): string => "explain() shows what it waits for";
const nothing = (): void => {};

/** Up to this many results are held strongly: that is cheaper, and keeps garbage collection out of simulations. */
const STRONG_MAX = 1_024;

export class FollowedTasks {
  /** Learns which results are awaited. */
  observer: WaitObserver | null = null;
  readonly #board: RemoteBoard;
  readonly #followers = new Registry<Set<Follower>>();
  /** It holds its followers weakly, because an awaited one refers to its result. */
  readonly #collected = new FinalizationRegistry<WeakRef<Follower>>((held) => {
    const follower = held.deref();
    if (follower !== undefined) this.forget(follower);
  });
  #line: BoardLine | null = null;
  #unkeep = nothing;

  constructor(board: RemoteBoard) {
    this.#board = board;
  }

  /** Before the board is asked; `confirm`, `forget` or `fail` is to follow. */
  add(id: string): Follower {
    const follower = new Follower(id, this.#board.clock, this.observer);
    const others = this.#followers.get(id);
    if (others === undefined) this.#followers.add(id, new Set<Follower>().add(follower));
    else others.add(follower);
    return follower;
  }

  /** As `add`, before a creation. The end of a deleted task with this id may still be on its way to another follower. */
  addCreator(id: string): Follower {
    const isFollowed = this.#followers.get(id) !== undefined;
    const follower = this.add(id);
    follower.mayGetFormerEnd = isFollowed;
    return follower;
  }

  /** Returns the follower's result for a user who may never await it (TF2). */
  handOut(follower: Follower): Promise<unknown> {
    const { id, result } = follower;
    if (this.#followers.size <= STRONG_MAX && (this.#followers.get(id)?.size ?? 0) <= STRONG_MAX) return result;
    follower.weaken();
    this.#collected.register(result, new WeakRef(follower));
    return result;
  }

  /** The board will tell this line's lease, which is kept as long as something is followed. */
  confirm(follower: Follower, line: BoardLine, round: number): void {
    follower.round = round;
    this.#settle(follower);
    if (this.#followers.size > 0) this.#keep(line);
  }

  /** Has the board tell, or hears at once that it has ended. It never rejects: the follower's result does. */
  async follow(follower: Follower, taskType?: string): Promise<void> {
    const request = { type: "task.follow", id: follower.id, ...(taskType !== undefined && { taskType }) } as const;
    const ask = async (line: BoardLine): Promise<void> => {
      const { round, end, otherType } = await line.propose<"task.followed">(request);
      if (otherType !== undefined) throw new IdConflictError("task type", follower.id, otherType, taskType ?? "");
      follower.end = end ?? follower.end;
      this.confirm(follower, line, round);
    };
    follower.round = null;
    await this.#board.withLine(ask).catch((error: unknown) => this.fail(follower, error));
  }

  /** @throws TaskFailedError, WaitTimeoutError, the signal's reason, IdConflictError if the task is not of `taskType` */
  async waitFor(id: string, options: WaitOptions, taskType?: string): Promise<unknown> {
    const deadline = this.#deadline(id, options);
    const follower = this.add(id);
    void this.follow(follower, taskType);
    return await follower.traceable(this.#race(follower, deadline));
  }

  /** The follower's result within a user's wait. It need not be awaited. @throws InvalidOptionError at once */
  within(follower: Follower, options: WaitOptions): Promise<unknown> {
    const result = this.#race(follower, this.#deadline(follower.id, options));
    result.catch(nothing);
    return result;
  }

  #deadline(id: string, options: WaitOptions): Deadline {
    return deadlineOf(options, { clock: this.#board.clock, what: `the end of task ${id}`, why: whyLate });
  }

  #race(follower: Follower, deadline: Deadline): Promise<unknown> {
    return deadline.race(follower.result).finally(() => {
      deadline.close();
      this.forget(follower);
    });
  }

  ended(end: TaskEnd): void {
    for (const follower of this.#followers.get(end.id) ?? []) {
      if (follower.mayGetFormerEnd) {
        follower.mayGetFormerEnd = false;
        void this.follow(follower);
        continue;
      }
      follower.end = end;
      this.#settle(follower);
    }
  }

  fail(follower: Follower, error: unknown): void {
    this.forget(follower);
    follower.reject(error);
  }

  forget(follower: Follower): void {
    const same = this.#followers.get(follower.id);
    same?.delete(follower);
    follower.forgotten();
    if (same?.size === 0) this.#followers.delete(follower.id);
    if (this.#followers.size === 0) this.#letGo();
  }

  #settle(follower: Follower): void {
    const { end, round } = follower;
    if (end === null || round === null || end.round < round) return; // TF1
    if (end.state !== "completed") return this.fail(follower, new TaskFailedError(end));
    this.forget(follower);
    if (end.isLarge !== true) return follower.resolve(unpackValue(end.result));
    this.#board.read(end.id, "result").then(
      (value) => follower.resolve(value),
      (error: unknown) => this.fail(follower, error),
    );
  }

  #keep(line: BoardLine): void {
    if (line === this.#line) return;
    const { lease } = line;
    if (lease.signal.aborted) return this.#followAnew(line);
    this.#line = line;
    const forgets = [lease.keep(), onAbort(lease.signal, () => this.#followAnew(line))];
    this.#unkeep = () => forgets.forEach((forget) => forget());
  }

  #letGo(): void {
    this.#unkeep();
    this.#unkeep = nothing;
    this.#line = null;
  }

  /** Nobody tells a lease that is over. Those without a round are being asked for anyway. */
  #followAnew({ lease }: BoardLine): void {
    this.#letGo();
    const reason: unknown = lease.signal.reason;
    for (const follower of [...this.#followers.values()].flatMap((same) => [...same])) {
      if (codeOf(reason) !== "LEASE_LOST") this.fail(follower, reason);
      else if (follower.round !== null) void this.follow(follower);
    }
  }
}
