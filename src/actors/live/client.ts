/** What all calls of one node to live actors share: the locator, single attempts, and the pauses between them. */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { Deadline } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { NodeEndedError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { delay } from "../../base/option-checks.js";
import { onAbort } from "../../base/shared-listeners.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Endpoint } from "../../tree/node/node.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { inBackground, isTransient, runtimeOf } from "../cluster/directory-client.js";
import type { LiveCallOptions } from "./api.js";
import { Locator, RebuildingError } from "./locator.js";
import { liveError } from "./messages.js";

const ATTEMPT_MS = 2_000;
/** How often the root is asked about a replica that owes an answer. */
const RECHECK_MS = 200;
const PAUSE_MAX_MS = 250;
/** A replica takes that many with its default `concurrency`, beside its other work. */
const IN_FLIGHT_MAX = 256;

const clients = new WeakMap<Endpoint, LiveClient>();

/** @throws InvalidOptionError */
export function clientOf(endpoint: Endpoint): LiveClient {
  const client = clients.get(endpoint) ?? new LiveClient(endpoint);
  clients.set(endpoint, client);
  return client;
}

class UnlistedError extends Error {
  override readonly message = "the replica has not answered, and the root no longer lists it";
}

/** Whether another attempt may succeed. */
export function mayPass(error: unknown): boolean {
  return error instanceof RebuildingError || error instanceof UnlistedError || isTransient(error);
}

export class LiveClient {
  readonly runtime: NodeRuntime;
  readonly core: NodeCore;
  readonly locator: Locator;
  /** Aborts when the node has ended. */
  readonly ended: AbortSignal;
  /** The requests in flight to each replica, and those that wait for their turn. */
  readonly #windows = new Map<string, { inFlight: number; readonly waiting: Set<() => void> }>();

  constructor(endpoint: Endpoint) {
    const ended = new AbortController();
    const end = (): void => ended.abort(new NodeEndedError(endpoint.path, "create a new one"));
    this.runtime = runtimeOf(endpoint);
    this.core = this.runtime.core;
    this.locator = new Locator(this.runtime);
    this.ended = ended.signal;
    if (this.core.isOver) end();
    else endpoint.on("node.ended", end);
    // With one listener that stays, none is added to the signal and removed again for each call.
    onAbort(ended.signal, () => {});
  }

  /** Calls a replica once. `holdMs` is how long it may hold the call on purpose. @throws CommandError */
  async call<Answer>(path: string, name: string, input: unknown, holdMs = 0): Promise<Answer> {
    const options = { timeoutMs: ATTEMPT_MS + holdMs };
    try {
      const answer = inBackground(this.core, () => this.runtime.caller.call<Answer>(path, name, input, options));
      return await this.#whileListed(path, answer, holdMs);
    } catch (error) {
      if (codeOf(error) !== "OVERLOADED") this.locator.doubt(path);
      throw error;
    }
  }

  /** A call to a dead replica would wait out its time, although the root may already know that the actors are gone. */
  #whileListed<Answer>(path: string, answer: Promise<Answer>, holdMs: number): Promise<Answer> {
    const { clock } = this.core.options;
    return new Promise((resolve, reject) => {
      let isSettled = false;
      const recheck = async (): Promise<void> => {
        const hosts = await this.locator.hosts().catch(() => [path]);
        if (!hosts.includes(path)) reject(new UnlistedError());
        else if (!isSettled) timer = clock.setTimeout(() => void recheck(), RECHECK_MS);
      };
      let timer = clock.setTimeout(() => void recheck(), holdMs + RECHECK_MS);
      void answer.then(resolve, reject).finally(() => {
        isSettled = true;
        clock.clearTimeout(timer);
      });
    });
  }

  /** Runs `request` once the replica has room for another one. */
  async inTurn<Answer>(path: string, request: () => Promise<Answer>): Promise<Answer> {
    const window = this.#windows.get(path) ?? { inFlight: 0, waiting: new Set() };
    this.#windows.set(path, window);
    if (window.inFlight < IN_FLIGHT_MAX) window.inFlight++;
    else await new Promise<void>((resolve) => window.waiting.add(resolve));
    try {
      return await request();
    } finally {
      const [next] = window.waiting;
      if (next !== undefined) window.waiting.delete(next);
      else if (--window.inFlight === 0) this.#windows.delete(path);
      next?.();
    }
  }

  pause(failures: number, signal = this.ended): Promise<void> {
    return sleep(this.core.options.clock, exponentialDelayMs(5, PAUSE_MAX_MS, failures), signal);
  }

  /** Starts the time of a user's call. It also ends with the node. @throws InvalidOptionError */
  deadline({ timeoutMs, signal }: LiveCallOptions, timedOut: (reason: string) => Error, why: () => string): Deadline {
    const { clock, commandTimeoutMs } = this.core.options;
    const limitMs = timeoutMs === undefined ? commandTimeoutMs : delay("timeoutMs", timeoutMs);
    const reason = (): string => `no answer within ${limitMs} ms: ${this.core.outage || why()}`;
    const deadline = new Deadline({ clock, timeoutMs: limitMs, signal, timedOut: () => timedOut(reason()) });
    deadline.follow(this.ended);
    return deadline;
  }

  /** Repeats a read until it succeeds. @throws ActorError `ACTOR_UNAVAILABLE`, a final error, the signal's reason */
  async read<Answer>(kind: string, options: LiveCallOptions, attempt: () => Promise<Answer>): Promise<Answer> {
    let why = "the root or a replica has not answered";
    const timedOut = (reason: string): Error => liveError({ kind, id: null }, "ACTOR_UNAVAILABLE", reason);
    using deadline = this.deadline(options, timedOut, () => why);
    for (let failures = 0; ; failures++) {
      if (deadline.isOver) deadline.signal.throwIfAborted();
      try {
        return await deadline.race(attempt());
      } catch (error) {
        if (deadline.isOver || !mayPass(error)) throw error;
        why = textOf(error);
      }
      await this.pause(failures, deadline.signal);
    }
  }
}
