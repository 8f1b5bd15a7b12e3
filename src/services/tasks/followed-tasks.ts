/** Tasks whose ends this process waits for: each is told once, also if its lease is lost meanwhile. */
import type { TaskEnd } from "../../../machines/tasks/requests.js";
import { TaskFailedError } from "../../errors.js";
import { codeOf } from "../../mishaps.js";
import { onAbort } from "../../shared-listeners.js";
import type { ServiceClient } from "../client/client.js";
import { proposeTask, readValue } from "./task-board.js";
import type { UsedLease } from "../client/used-lease.js";

interface Followed {
  readonly result: Promise<unknown>;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export class FollowedTasks {
  readonly #client: ServiceClient;
  readonly #tasks = new Map<string, Followed>();
  #lease: UsedLease | null = null;
  #unkeep = (): void => {};

  constructor(client: ServiceClient) {
    this.#client = client;
  }

  /** The lease is kept as long as something is followed by it. */
  add(id: string, lease: UsedLease): Promise<unknown> {
    const present = this.#tasks.get(id);
    if (present !== undefined) return present.result;
    let [resolve, reject]: ((value: unknown) => void)[] = [];
    const result = new Promise((resolved, rejected) => ([resolve, reject] = [resolved, rejected]));
    // Whoever does not want the result need not hear of a failure.
    result.catch(() => {});
    this.#tasks.set(id, { result, resolve: (value) => resolve?.(value), reject: (error) => reject?.(error) });
    this.#keep(lease);
    return result;
  }

  /** Has the board tell, or hears at once that it has ended. */
  async follow(id: string, lease: UsedLease): Promise<void> {
    const { end } = await proposeTask<"task.followed">(lease, { type: "task.follow", id });
    if (end !== null) this.ended(end);
  }

  ended(end: TaskEnd): void {
    const followed = this.#take(end.id);
    if (followed === undefined) return;
    if (end.state !== "completed") followed.reject(new TaskFailedError(end));
    else if (end.isLarge) readValue(this.#client, end.id, "result").then(followed.resolve, followed.reject);
    else followed.resolve(end.result);
  }

  /** It was not created, or nobody can tell how it ends. */
  fail(id: string, error: unknown): void {
    this.#take(id)?.reject(error);
  }

  /** Nobody waits for it. */
  forget(id: string): void {
    this.#take(id);
  }

  #take(id: string): Followed | undefined {
    const followed = this.#tasks.get(id);
    this.#tasks.delete(id);
    if (this.#tasks.size === 0) this.#letGo();
    return followed;
  }

  #keep(lease: UsedLease): void {
    if (lease === this.#lease) return;
    this.#letGo();
    this.#lease = lease;
    const unkeep = lease.keep();
    const forget = onAbort(lease.signal, () => void this.#followAnew(lease));
    this.#unkeep = () => {
      forget();
      unkeep();
    };
  }

  #letGo(): void {
    this.#unkeep();
    this.#unkeep = () => {};
    this.#lease = null;
  }

  /** Nobody tells a lease that is lost. */
  async #followAnew(lost: UsedLease): Promise<void> {
    if (this.#lease === lost) this.#letGo();
    for (const id of Array.from(this.#tasks.keys())) {
      try {
        const lease = await this.#client.lease();
        this.#keep(lease);
        await this.follow(id, lease);
      } catch (error) {
        // The next lease follows them all again.
        if (codeOf(error) === "LEASE_LOST") return;
        this.fail(id, error);
      }
    }
  }
}
