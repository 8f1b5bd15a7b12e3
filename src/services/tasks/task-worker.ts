/**
 * A worker of the board, in this process: what the board gives it runs by its handlers, or goes to whoever asks for the next.
 *
 * TW1. It is registered anew whenever its lease was lost, until it is closed.
 * TW2. What reaches it and nobody wants is given back.
 */
import type { Capabilities } from "../../../machines/tasks/fitting.js";
import type { Assignment, TaskNotice, WorkerWish } from "../../../machines/tasks/requests.js";
import { WaitTimeoutError } from "../../errors.js";
import { codeOf, surface } from "../../mishaps.js";
import { delay, known } from "../../option-checks.js";
import { onAbort } from "../../shared-listeners.js";
import { Claim, type ClaimedTask, type RunningTask } from "./claimed-task.js";
import type { ServiceClient } from "../client/client.js";
import type { FollowedTasks } from "./followed-tasks.js";
import { Patience } from "../client/patience.js";
import { text } from "../client/request-checks.js";
import { proposeTask, readValue } from "./task-board.js";
import { toCapabilities } from "./task-options.js";
import type { UsedLease } from "../client/used-lease.js";

/** Runs one attempt: what it returns is the result, what it throws fails the attempt. */
export type TaskHandler = { run(task: RunningTask): unknown }["run"];

export interface NextTaskOptions {
  /** How long to wait for one, milliseconds. @default without limit */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface TaskWorker extends AsyncDisposable {
  readonly id: string;
  /** Tasks that it has. */
  readonly running: number;
  /** Changes what it has from now on; what it runs it keeps. */
  update(options: { readonly capabilities: Capabilities | readonly string[] }): Promise<void>;
  /** Waits for the most urgent task that it can run. For workers without handlers. @throws WaitTimeoutError, the signal's reason */
  next(options?: NextTaskOptions): Promise<ClaimedTask>;
  /**
   * Takes a certain task; null if it is not waiting: somebody else has it, or it has ended.
   *
   * @throws RequestRefusedError (`reason`: `UNKNOWN_TASK`, `NOT_ABLE`, `NO_ROOM`), WaitTimeoutError if the board has not answered within `timeoutMs`,
   * @default 5_000
   */
  claim(id: string, options?: { readonly timeoutMs?: number }): Promise<ClaimedTask | null>;
  /** Takes nothing new; resolves when what it has is ended. Idempotent. */
  close(): Promise<void>;
}

export interface WorkerOptions {
  readonly client: ServiceClient;
  readonly followed: FollowedTasks;
  readonly wish: WorkerWish;
  readonly handlers: Readonly<Record<string, TaskHandler>>;
}

const CLAIM_MS = 5_000;

interface Waiter {
  readonly resolve: (claim: Claim) => void;
}

export class WorkerOfNode implements TaskWorker {
  readonly #client: ServiceClient;
  readonly #followed: FollowedTasks;
  readonly #wish: WorkerWish;
  readonly #handlers: Readonly<Record<string, TaskHandler>>;
  readonly #claims = new Map<number, Claim>();
  readonly #waiters = new Set<Waiter>();
  #capabilities: Capabilities;
  #lease: UsedLease | null = null;
  #unkeep = (): void => {};
  #close: Promise<void> | null = null;
  #idle = (): void => {};

  constructor({ client, followed, wish, handlers }: WorkerOptions) {
    this.#client = client;
    this.#followed = followed;
    this.#wish = wish;
    this.#capabilities = wish.capabilities;
    this.#handlers = handlers;
  }

  get id(): string {
    return this.#wish.worker;
  }

  get running(): number {
    return this.#claims.size;
  }

  /** @throws RequestRefusedError (`FOREIGN_WORKER`, `TOO_MANY_WORKERS`), NotHostedError, NodeEndedError */
  async register(): Promise<void> {
    const lease = await this.#client.lease();
    this.#lease = lease;
    const unkeep = lease.keep();
    const forget = onAbort(lease.signal, () => this.#lost(lease));
    this.#unkeep = () => {
      forget();
      unkeep();
    };
    await proposeTask(lease, { type: "worker.register", ...this.#wish, capabilities: this.#capabilities });
    const count = this.#waiters.size;
    if (count > 0) await proposeTask(lease, { type: "worker.ask", worker: this.id, count });
  }

  async update({ capabilities }: { readonly capabilities: Capabilities | readonly string[] }): Promise<void> {
    this.#capabilities = toCapabilities(capabilities);
    const request = { type: "worker.update", worker: this.id, capabilities: this.#capabilities } as const;
    await proposeTask(await this.#client.lease(), request);
  }

  async next(options: NextTaskOptions = {}): Promise<ClaimedTask> {
    known("options", options, ["timeoutMs", "signal"]);
    const { timeoutMs = null, signal } = options;
    if (timeoutMs !== null) delay("timeoutMs", timeoutMs);
    const timedOut = (): Error => new WaitTimeoutError(`a task for ${this.id}`, timeoutMs ?? 0, "none is waiting");
    const patience = new Patience({ clock: this.#client.node.clock, timeoutMs, signal, timedOut });
    let waiter: Waiter | null = null;
    const claimed = new Promise<Claim>((resolve) => this.#waiters.add((waiter = { resolve })));
    try {
      await patience.for(this.#ask(1));
      return await patience.for(claimed);
    } catch (error) {
      if (waiter !== null && this.#waiters.delete(waiter)) void this.#ask(-1).catch(() => {});
      else void claimed.then((claim) => claim.release()).catch(() => {}); // TW2
      throw error;
    } finally {
      patience.close();
    }
  }

  async claim(id: string, { timeoutMs = CLAIM_MS }: { readonly timeoutMs?: number } = {}): Promise<ClaimedTask | null> {
    delay("timeoutMs", timeoutMs);
    const timedOut = (): Error => new WaitTimeoutError(`the claim of ${id}`, timeoutMs, "the board has not answered");
    const patience = new Patience({ clock: this.#client.node.clock, timeoutMs, signal: undefined, timedOut });
    const claimed = this.#claim(text("id", id));
    try {
      return await patience.for(claimed);
    } catch (error) {
      void claimed.then((claim) => claim?.release()).catch(() => {}); // TW2
      throw error;
    } finally {
      patience.close();
    }
  }

  async #claim(id: string): Promise<ClaimedTask | null> {
    const lease = await this.#client.lease();
    const answer = await proposeTask<"task.claimed" | "task.taken">(lease, { type: "task.claim", worker: this.id, id });
    return answer.type === "task.taken" ? null : this.#open(lease, answer.assignment);
  }

  close(): Promise<void> {
    return (this.#close ??= this.#leave());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  notified(notice: Extract<TaskNotice, { readonly type: "task.assigned" | "task.revoked" }>): void {
    if (notice.type === "task.revoked") this.#claims.get(notice.token)?.revoke(notice.message);
    else if (this.#lease !== null) void this.#take(this.#lease, notice.assignment).catch(unlessOver);
  }

  async #take(lease: UsedLease, assignment: Assignment): Promise<void> {
    const claim = await this.#open(lease, assignment);
    const handler = this.#handlers[assignment.type];
    const [waiter] = this.#waiters;
    if (this.#close !== null || claim.signal.aborted) await claim.release(); // TW2
    else if (handler !== undefined) await this.#run(claim, handler);
    else if (waiter === undefined) await claim.release();
    else {
      this.#waiters.delete(waiter);
      waiter.resolve(claim);
    }
  }

  async #open(lease: UsedLease, assignment: Assignment): Promise<Claim> {
    const { id, token, isLarge } = assignment;
    const closed = (): void => {
      this.#claims.delete(token);
      if (this.#claims.size === 0) this.#idle();
    };
    const input = isLarge ? await readValue(this.#client, id, "input") : assignment.input;
    const claim = new Claim({ lease, followed: this.#followed, assignment, input, closed });
    this.#claims.set(token, claim);
    return claim;
  }

  async #run(claim: Claim, handler: TaskHandler): Promise<void> {
    try {
      const result = await handler(claim);
      await claim.complete(result).catch((error: unknown) => this.#failed(claim, error, true));
    } catch (error) {
      await this.#failed(claim, error);
    }
  }

  /** An attempt that ends with its node has not failed. */
  async #failed(claim: Claim, error: unknown, isFinal?: boolean): Promise<void> {
    if (codeOf(error) === "LEASE_LOST" || codeOf(error) === "TASK_REVOKED") return claim.release();
    if (claim.signal.aborted) return claim.release();
    await claim.fail(error, isFinal === undefined ? {} : { isFinal });
  }

  async #ask(count: number): Promise<void> {
    await proposeTask(await this.#client.lease(), { type: "worker.ask", worker: this.id, count });
  }

  async #leave(): Promise<void> {
    const lease = this.#lease;
    if (lease !== null && lease.state !== "lost") {
      await proposeTask(lease, { type: "worker.unregister", worker: this.id }).catch(unlessOver);
    }
    if (this.#claims.size > 0) await new Promise<void>((resolve) => (this.#idle = resolve));
    this.#unkeep();
  }

  /** Its node ends, or others may have what it had. */
  #lost(lease: UsedLease): void {
    this.#unkeep();
    if (this.#close !== null) return;
    if (lease.state !== "lost") void this.close();
    else this.register().catch(unlessOver); // TW1
  }
}

/** The next lease, or nobody, goes on with it. */
function unlessOver(error: unknown): void {
  const code = codeOf(error);
  const isRefused = code === "REQUEST_REFUSED" && (error as { readonly reason?: unknown }).reason === "STALE_TOKEN";
  if (!isRefused && code !== "LEASE_LOST" && code !== "NODE_ENDED") surface(error, "a worker of the board failed");
}
