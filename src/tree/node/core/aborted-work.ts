/**
 * The promises that a node's machines have aborted, and that have not settled. XState forgets such a promise, but it may
 * still run a program, so a successor that started at once would work beside it.
 *
 * A promise's _owner_ names its machine within the node, and is the same for that machine's successors.
 *
 * ABW1. A wait ends when its promises have settled or have had their time. The time counts from the abort, and the end of
 *       the node may shorten it.
 * ABW2. A promise's programs are killed after three quarters of that time, which leaves the rest for their exit.
 * ABW3. A node keeps nothing here while no aborted promise is left.
 */
import { requestKill } from "../../../base/async/kill-requests.js";
import type { Clock, Timer } from "../../../base/time/clock.js";
import { intervalNow, setLimit } from "../../../base/time/manual-clock.js";
import type { NodeCore } from "./core.js";

export interface AbortedInvocation {
  readonly owner: string;
  /** The id of the invocation. */
  readonly id: string;
  readonly result: Promise<unknown>;
  /** The reason of its signal. */
  readonly reason: object;
}

/** The owner of the node's own machine. That of a live actor is `kind/id`. */
export const OWN_MACHINE = "";

const SHARE_BEFORE_KILL = 0.75;
const SLOW_WAIT_MS = 1_000;
const LOGGED_NAMES_MAX = 10;

const byNode = new WeakMap<NodeCore, Map<string, Set<UnsettledPromise>>>();

/** Makes later waits include this promise, for at most `limitMs`. */
export function addAbortedWork(core: NodeCore, invocation: AbortedInvocation, limitMs: number): void {
  const { owner } = invocation;
  const byOwner = byNode.get(core) ?? new Map<string, Set<UnsettledPromise>>();
  const promises = byOwner.get(owner) ?? new Set();
  const promise = new UnsettledPromise(core.options.clock, invocation, () => {
    promises.delete(promise);
    if (promises.size === 0) byOwner.delete(owner);
    if (byOwner.size === 0) byNode.delete(core); // ABW3
  });
  byNode.set(core, byOwner.set(owner, promises.add(promise)));
  promise.limit(limitMs);
}

export function hasAbortedWork(core: NodeCore): boolean {
  return byNode.has(core);
}

/** Gives each of the node's aborted promises at most this much more time. */
export function limitAbortedWork(core: NodeCore, limitMs: number): void {
  for (const promise of promisesOf(core)) promise.limit(limitMs);
}

/** Waits for the promises that one owner, or the whole node, has aborted by now. Returns null if there are none. */
export function abortedWorkEnded(core: NodeCore, owner?: string): Promise<void> | null {
  const promises = promisesOf(core, owner);
  return promises.length === 0 ? null : waitFor(core, promises);
}

function promisesOf(core: NodeCore, owner?: string): readonly UnsettledPromise[] {
  const byOwner = byNode.get(core);
  if (byOwner === undefined) return [];
  if (owner !== undefined) return [...(byOwner.get(owner) ?? [])];
  return [...byOwner.values()].flatMap((promises) => [...promises]);
}

async function waitFor(core: NodeCore, promises: readonly UnsettledPromise[]): Promise<void> {
  const { clock } = core.options;
  let isSlow = false;
  const timer = clock.setTimeout(() => {
    isSlow = true;
    logUnsettled(core, "info", promises);
  }, SLOW_WAIT_MS);
  await Promise.all(promises.map(({ ended }) => ended)); // ABW1
  clock.clearTimeout(timer);
  if (isSlow) logUnsettled(core, "warn", promises);
}

function logUnsettled({ log, path }: NodeCore, level: "info" | "warn", promises: readonly UnsettledPromise[]): void {
  const unsettled = promises.filter(({ hasSettled }) => !hasSettled);
  if (unsettled.length === 0) return;
  const invocations = unsettled.slice(0, LOGGED_NAMES_MAX).map(({ name }) => name);
  const fields = { event: "machine.awaitsPromise", path, invocations, count: unsettled.length };
  const names = invocations.join(", ");
  if (level === "info") log.info(fields, `waiting for the aborted promise ${names} to settle`);
  else log.warn(fields, `the aborted promise ${names} has not settled in time; let it settle when its signal aborts`);
}

class UnsettledPromise {
  readonly name: string;
  /** Resolves when it has settled, or has had its time. */
  readonly ended: Promise<void>;
  hasSettled = false;
  readonly #clock: Clock;
  readonly #reason: object;
  /** Null once it has ended. */
  #onEnd: (() => void) | null = null;
  #timer: Timer | null = null;
  #killAtMs = Infinity;
  #endAtMs = Infinity;

  constructor(clock: Clock, { owner, id, result, reason }: AbortedInvocation, onEnd: () => void) {
    this.name = owner === OWN_MACHINE ? id : `${id} of ${owner}`;
    this.#clock = clock;
    this.#reason = reason;
    this.ended = new Promise((resolve) => {
      this.#onEnd = (): void => {
        onEnd();
        resolve();
      };
    });
    const settled = (): void => {
      this.hasSettled = true;
      this.#end();
    };
    result.then(settled, settled);
  }

  limit(limitMs: number): void {
    const nowMs = intervalNow(this.#clock);
    if (nowMs + limitMs >= this.#endAtMs) return;
    this.#endAtMs = nowMs + limitMs;
    this.#killAtMs = Math.min(this.#killAtMs, nowMs + SHARE_BEFORE_KILL * limitMs); // ABW2
    this.#setTimer(this.#killAtMs, () => this.#kill());
  }

  #kill(): void {
    requestKill(this.#reason);
    this.#setTimer(this.#endAtMs, () => this.#end());
  }

  #setTimer(atMs: number, callback: () => void): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = setLimit(this.#clock, callback, Math.max(0, Math.ceil(atMs - intervalNow(this.#clock))));
  }

  #end(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#onEnd?.();
    this.#onEnd = null;
  }
}
