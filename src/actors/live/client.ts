/** What all calls of one node to live actors share: the locator, single attempts, and the pauses between them. */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { Deadline } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { NodeEndedError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { delay } from "../../base/option-checks.js";
import { onAbort } from "../../base/shared-listeners.js";
import { CallWindow } from "../cluster/calls/call-window.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Endpoint } from "../../node-api/node.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { inBackground, isTransient } from "../cluster/directory-client.js";
import type { LiveCallOptions } from "./api.js";
import { Locator, RebuildingError } from "./locator.js";
import { liveError } from "./messages.js";
import { runtimeOf } from "../../node-api/runtime-of.js";

/** An attempt may take twice as long as the replica's slowest lately, within these bounds. */
const ATTEMPT_MIN_MS = 2_000;
const ATTEMPT_MAX_MS = 16_000;
/** What is left of the slowest attempt after each further one. */
const SLOWEST_DECAY = 0.9;
const SLOW_REPLICAS_MAX = 256;
/** How often the root is asked about a replica that owes an answer. */
const RECHECK_MS = 200;
const PAUSE_MAX_MS = 250;
/** A replica takes that many with its default `concurrency`, beside its other work. */
const IN_FLIGHT_MAX = 256;

interface AttemptOptions {
  /** How long the replica may hold a poll on purpose, in milliseconds. Polls pass by the window. */
  readonly holdMs?: number;
  /** The actor that is called. A slow attempt ends when the root lists it elsewhere. */
  readonly key?: string;
}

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
  /** By the replica's path, while it has requests in flight. */
  readonly #windows = new Map<string, CallWindow>();
  /** How long the slowest attempt took lately, answered or not, by the path of each slow replica. */
  readonly #slowestMs = new Map<string, number>();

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

  /** Calls a replica once. @throws CommandError */
  async call<Answer>(
    path: string,
    name: string,
    input: unknown,
    { holdMs, key }: AttemptOptions = {},
  ): Promise<Answer> {
    const attemptMs = Math.min(Math.max(ATTEMPT_MIN_MS, 2 * (this.#slowestMs.get(path) ?? 0)), ATTEMPT_MAX_MS);
    const options = { timeoutMs: Math.ceil(attemptMs) + (holdMs ?? 0) };
    const dueAtMs = this.core.now() + (holdMs ?? 0);
    const window = holdMs === undefined ? this.#windows.get(path) : undefined;
    try {
      const sent = inBackground(this.core, () => this.runtime.caller.call<Answer>(path, name, input, options));
      const answer = this.#whileListed(path, sent, holdMs ?? 0, key);
      return await (window?.measure(input, answer) ?? answer);
    } catch (error) {
      if (codeOf(error) === "OVERLOADED") throw error;
      this.locator.doubt(path);
      // The waiting requests look for their actors again, instead of trying a dead replica in turns.
      if (mayPass(error)) window?.rejectWaiting(error);
      throw error;
    } finally {
      this.#took(path, this.core.now() - dueAtMs);
    }
  }

  #took(path: string, tookMs: number): void {
    const slowestMs = Math.max(tookMs, (this.#slowestMs.get(path) ?? 0) * SLOWEST_DECAY);
    if (this.#slowestMs.size > SLOW_REPLICAS_MAX) this.#slowestMs.clear();
    if (2 * slowestMs > ATTEMPT_MIN_MS) this.#slowestMs.set(path, slowestMs);
    else this.#slowestMs.delete(path);
  }

  async #isListed(path: string, key: string | undefined): Promise<boolean> {
    if (key === undefined) return (await this.locator.hosts()).includes(path);
    return (await this.locator.find(key))?.path === path;
  }

  /** A call to a dead replica would wait out its time, although the root may already know that the actors are gone. */
  #whileListed<Answer>(path: string, answer: Promise<Answer>, holdMs: number, key?: string): Promise<Answer> {
    const { clock } = this.core.options;
    const slowAtMs = clock.now() + ATTEMPT_MIN_MS;
    return new Promise((resolve, reject) => {
      let isSettled = false;
      const recheck = async (): Promise<void> => {
        const isListed = await this.#isListed(path, clock.now() < slowAtMs ? undefined : key).catch(() => true);
        if (!isListed) reject(new UnlistedError());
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
  inTurn<Answer>(path: string, request: () => Promise<Answer>): Promise<Answer> {
    const window =
      this.#windows.get(path) ??
      new CallWindow(this.core.options.clock, IN_FLIGHT_MAX, () => this.#windows.delete(path));
    this.#windows.set(path, window);
    return window.run(request);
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
  async read<Answer>(
    kind: string,
    options: LiveCallOptions,
    attempt: (signal: AbortSignal) => Promise<Answer>,
  ): Promise<Answer> {
    let why = "the root or a replica has not answered";
    const timedOut = (reason: string): Error => liveError({ kind, id: null }, "ACTOR_UNAVAILABLE", reason);
    using deadline = this.deadline(options, timedOut, () => why);
    for (let failures = 0; ; failures++) {
      if (deadline.isOver) deadline.signal.throwIfAborted();
      const over = new AbortController();
      try {
        return await deadline.race(attempt(over.signal));
      } catch (error) {
        if (deadline.isOver || !mayPass(error)) throw error;
        why = textOf(error);
      } finally {
        over.abort(null);
      }
      await this.pause(failures, deadline.signal);
    }
  }
}
