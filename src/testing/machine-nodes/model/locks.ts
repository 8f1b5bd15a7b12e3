/**
 * Imitates `holdLock` with the locks of `run-locks.ts`. The first request for a name holds that lock. Tokens rise as there,
 * but may be other numbers.
 */
import type { AnyActor, AnyEventObject } from "xstate";
import { LeaseLostError } from "../../../base/errors.js";
import type { Draft, LockRequest, ModelState } from "./state.js";

export interface LocksPort {
  readonly draft: Draft;
  send(path: string, event: AnyEventObject): void;
  endInvocation(path: string, invocation: { readonly actor: AnyActor }): void;
}

export class Locks {
  readonly #port: LocksPort;
  readonly #draft: Draft;

  constructor(port: LocksPort) {
    this.#port = port;
    this.#draft = port.draft;
  }

  /** The machine has invoked `holdLock`. */
  request(path: string, actor: AnyActor): void {
    const draft: Draft = this.#draft;
    const name: unknown = actor.options.input;
    if (draft.at(path).plan.actor === "durable" || typeof name !== "string" || name === "")
      draft.giveUp(`${path} uses holdLock in a way that fails`);
    draft.state.locks = [...draft.state.locks, { name, path, actor, isGranted: false }];
    draft.jobs.unshift(() => this.#grantNext());
  }

  /** Sorts the requests that `start` makes by a rank of their machines, lowest first. */
  ordered(start: () => void, rankOf: (path: string) => number): void {
    const { state } = this.#draft;
    const before = state.locks;
    start();
    const added = state.locks.filter((request) => !before.includes(request));
    const sorted = added.toSorted((one, other) => rankOf(one.path) - rankOf(other.path));
    if (added.length > 1) state.locks = [...state.locks.filter((request) => before.includes(request)), ...sorted];
  }

  /** Ends the requests that match, and grants their locks to the next ones. */
  release(matches: (request: LockRequest) => boolean): void {
    const { state } = this.#draft;
    if (!state.locks.some(matches)) return;
    state.locks = state.locks.filter((request) => !matches(request));
    this.#draft.jobs.unshift(() => this.#grantNext());
  }

  /** A machine that stays in the state of a lost lock gets an error (HOL2). */
  lose(path: string): void {
    const { state } = this.#draft;
    const held = holdersOf(state).filter((holder) => holder.path === path);
    for (const request of held) {
      if (state.locks.includes(request)) this.#port.send(path, { type: "lock.lost", name: request.name });
    }
    for (const request of held) {
      if (!state.locks.includes(request)) continue;
      const actorId = request.actor.id;
      const error = new LeaseLostError(path, "testNode has ended its lease");
      this.#port.endInvocation(path, request);
      this.#port.send(path, { type: `xstate.error.actor.${actorId}`, error, actorId });
    }
  }

  /** A real grant takes only microtasks, so it precedes all other jobs. */
  #grantNext(): void {
    const { state, jobs } = this.#draft;
    const request = holdersOf(state).find(({ isGranted }) => !isGranted);
    if (request === undefined) return;
    state.locks = state.locks.map((each) => (each === request ? { ...each, isGranted: true } : each));
    state.lastLockToken++;
    this.#port.send(request.path, { type: "lock.held", name: request.name, token: state.lastLockToken });
    jobs.unshift(() => this.#grantNext());
  }
}

export function holdersOf({ locks }: ModelState): readonly LockRequest[] {
  return locks.filter((request) => locks.find(({ name }) => name === request.name) === request);
}
