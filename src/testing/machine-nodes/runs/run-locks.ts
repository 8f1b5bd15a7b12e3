/** The locks of `holdLock` in one run. The test grants them itself, in the order of the requests, so it needs no root. */
import { whenAborted } from "../../../base/async/abort.js";
import { LeaseLostError } from "../../../base/errors.js";
import type { LockStandIn, StateLock } from "../../../coordination/locks/state-lock.js";
import type { Node } from "../../../node-api/node.js";
import { surroundingsOf } from "../../../statechart/host.js";
import type { RunStep } from "./run-step.js";

interface LockRequest {
  readonly name: string;
  /** The path of the machine's node, or `kind/id` for an actor. */
  readonly path: string;
  readonly lost: AbortController;
  readonly grant: () => void;
}

export class RunLocks implements LockStandIn {
  /** A run without races loses at most one lock, as it has at most one crash. */
  hasLostOne = false;
  /** By the lock's name. The first request of each queue holds the lock. */
  readonly #queues = new Map<string, readonly LockRequest[]>();
  #lastToken = 0;

  /** Who holds each lock and who waits, as JSON can hold it. Empty for machines without locks. */
  get key(): readonly string[] {
    const queues = Array.from(this.#queues.values(), (queue) => queue.map(({ path }) => path).join());
    return this.hasLostOne ? [...queues.toSorted(), "lost"] : queues.toSorted();
  }

  acquire(name: string, system: object, signal: AbortSignal): Promise<StateLock> {
    const { actor, node } = surroundingsOf(system);
    const path = actor === undefined ? (node as Node).path : `${actor.kind}/${actor.id}`;
    return new Promise((resolve, reject) => {
      const lost = new AbortController();
      const release = async (): Promise<void> => this.#remove(request);
      const grant = (): void => {
        forgetWait();
        resolve({ token: ++this.#lastToken, signal: lost.signal, release });
      };
      const request: LockRequest = { name, path, lost, grant };
      const forgetWait = whenAborted(signal, () => {
        this.#remove(request);
        reject(signal.reason as Error);
      });
      const queue = this.#queues.get(name) ?? [];
      this.#queues.set(name, [...queue, request]);
      if (queue.length === 0) grant();
    });
  }

  /** One step for each machine that holds locks. It loses them all, because they share its node's lease. */
  losses(kind: "setback" | "race"): readonly RunStep[] {
    const holders = Array.from(this.#queues.values(), (queue) => queue[0] as LockRequest);
    const paths = [...new Set(holders.map(({ path }) => path))].toSorted();
    return paths.map((path) => {
      const held = holders.filter((holder) => holder.path === path);
      const names = held.map(({ name }) => JSON.stringify(name)).join(" and ");
      const looseId = `${path} loses its locks`;
      const id = `${path} loses the ${held.length === 1 ? "lock" : "locks"} ${names}`;
      const take = (): void => this.#lose(held);
      const step = { id, sort: looseId, kind, path, take };
      return kind === "race" ? { ...step, looseId, isDeviation: true } : { ...step, isOfDescendant: true };
    });
  }

  /** As in production, the holder learns of the loss before the next machine gets the lock. */
  #lose(held: readonly LockRequest[]): void {
    this.hasLostOne = true;
    for (const { lost, path } of held) lost.abort(new LeaseLostError(path, "testNode has ended its lease"));
    for (const request of held) this.#remove(request);
  }

  #remove(request: LockRequest): void {
    const before = this.#queues.get(request.name) ?? [];
    const after = before.filter((each) => each !== request);
    if (after.length === 0) this.#queues.delete(request.name);
    else this.#queues.set(request.name, after);
    if (before[0] === request) after[0]?.grant();
  }
}
