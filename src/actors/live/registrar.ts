/**
 * Keeps the root's directory up to date with this replica's live actors, and with the ids whose start it waits for.
 *
 * LR1. One report is in flight. It has the current state of the keys that have changed, as many as a message takes.
 * LR2. With nothing changed, nothing is sent. A new session with the parent leads to one report, which finds a new root.
 */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { atMost, sleep } from "../../base/async/sleep.js";
import type { Timer } from "../../base/time/clock.js";
import {
  type LiveClaim,
  type LiveNotice,
  type LiveReceipt,
  type LiveReport,
  REPLACE_WAIT_MS,
  type Repetition,
  REPORT_LIVE,
  takeFitting,
} from "../directory/live-protocol.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { isTransient } from "../cluster/directory-client.js";
import type { LiveActor } from "./live-actor.js";
import type { LocalActors } from "./local-actors.js";
import { askRoot } from "./locator.js";
import { addressOf, keyOf } from "./messages.js";

/** How long `start` waits for its registration, in milliseconds. */
const START_WAIT_MS = REPLACE_WAIT_MS + 1_000;
const LEAVE_WAIT_MS = 500;
const PAUSE_MAX_MS = 500;

export class Registrar {
  readonly #runtime: NodeRuntime;
  readonly #actors: LocalActors;
  readonly #closed = new AbortController();
  readonly #changed = new Set<string>();
  /** Keys that the root has asked for again. */
  readonly #repeated = new Map<string, Repetition>();
  readonly #awaited = new Map<string, Set<() => void>>();
  readonly #changedAwaited = new Set<string>();
  /** The starts that wait for their registration, the oldest first. */
  readonly #starting = new Map<LiveActor, () => void>();
  /** Keys without an actor, each with the function to call when a root has registered it. */
  readonly #reserved = new Map<string, () => void>();
  #startTimer: Timer | null = null;
  #registration: string | null = null;
  /** The keys that were here when the registration began, and that the root has yet to get. */
  #unreported = new Set<string>();
  #rollCall: number | null = null;
  #reports = 0;
  #isDue = false;
  #isRunning = false;
  #isRefused = false;
  /** Ends the request or the pause that a new session makes pointless. */
  #attempt = new AbortController();

  constructor(runtime: NodeRuntime, actors: LocalActors) {
    this.#runtime = runtime;
    this.#actors = actors;
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** Resolves when the root lists the actor, when the actor has ended, or after `START_WAIT_MS`. */
  started(actor: LiveActor): Promise<void> {
    const key = keyOf(actor);
    this.#repeated.delete(key);
    this.#change(key, this.#changed);
    this.#wake(key);
    if (this.#isRefused) return Promise.resolve();
    this.#startTimer ??= this.#runtime.core.options.clock.setTimeout(() => this.#releaseOverdue(), START_WAIT_MS);
    return new Promise((resolve) => this.#starting.set(actor, resolve));
  }

  ended(actor: LiveActor): void {
    this.#release(actor);
    this.#repeated.delete(keyOf(actor));
    this.#change(keyOf(actor), this.#changed);
  }

  /** Keeps a key without an actor in the directory, and calls back after each new registration of it. */
  reserve(key: string, onRegistered: () => void): void {
    this.#reserved.set(key, onRegistered);
    this.#change(key, this.#changed);
  }

  /** Calls back once when the key may have an actor. Returns the function that ends the wait. */
  awaitStart(key: string, callback: () => void): () => void {
    const callbacks = this.#awaited.get(key) ?? new Set();
    this.#awaited.set(key, callbacks.add(callback));
    this.#change(key, this.#changedAwaited);
    return () => {
      if (!callbacks.delete(callback) || callbacks.size > 0) return;
      this.#awaited.delete(key);
      this.#change(key, this.#changedAwaited);
    };
  }

  notify({ registration, rollCall, replaced, started }: LiveNotice): void {
    this.#rollCall = rollCall;
    for (const [key, serial] of replaced) {
      const actor = this.#actors.get(addressOf(key));
      if (actor?.serial === serial) actor.stop("replaced");
    }
    for (const key of started) this.#wake(key);
    if (registration === null || registration !== this.#registration) this.#request();
  }

  /** The root may be another one (LR2). */
  sessionOpened(): void {
    this.#attempt.abort();
    if (this.#reports > 0 || this.#isRunning) this.#request();
  }

  /** Takes this replica out of the directory. If the root does not answer, the end of the node does that. */
  async leave(): Promise<void> {
    const { core } = this.#runtime;
    const registration = this.#registration;
    this.close();
    if (registration === null || !core.options.transport.connected) return;
    const nothing = { claims: [], ended: [], awaited: [], unawaited: [] };
    const report: LiveReport = { ...this.#header(), status: "leaving", rollCall: this.#rollCall, ...nothing };
    await atMost(
      core.options.clock,
      LEAVE_WAIT_MS,
      askRoot(this.#runtime, REPORT_LIVE, report).catch(() => {}),
    );
  }

  close(): void {
    this.#closed.abort();
    this.#attempt.abort();
    for (const actor of this.#starting.keys()) this.#release(actor);
  }

  #change(key: string, changes: Set<string>): void {
    if (this.#isRefused) return;
    changes.add(key);
    this.#request();
  }

  #wake(key: string): void {
    for (const callback of this.#awaited.get(key) ?? []) callback();
  }

  #request(): void {
    this.#isRefused = false;
    this.#isDue = true;
    if (this.#isRunning || this.#closed.signal.aborted) return;
    this.#isRunning = true;
    this.#runtime.core.options.clock.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    const { clock } = this.#runtime.core.options;
    for (let failures = 0; this.#isDue && !this.#closed.signal.aborted;) {
      if (this.#attempt.signal.aborted) this.#attempt = new AbortController();
      const { signal } = this.#attempt;
      this.#isDue = false;
      try {
        await this.#report(signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted || isTransient(error)) this.#isDue = true;
        else this.#refused();
        if (this.#isDue) await sleep(clock, exponentialDelayMs(10, PAUSE_MAX_MS, failures++), signal);
      }
    }
    this.#isRunning = false;
  }

  /** The root has rejected a report for good. A new session brings the next attempt. */
  #refused(): void {
    this.#registration = null;
    this.#isRefused = true;
    this.#isDue = false;
    for (const actor of this.#starting.keys()) this.#release(actor);
  }

  async #report(signal: AbortSignal): Promise<void> {
    const { core } = this.#runtime;
    if (this.#registration === null) this.#startOver();
    const roomBytes = core.maxBodyBytes() / 3;
    const keys = takeFitting(this.#changed, (key) => key, roomBytes); // LR1
    const awaitedKeys = takeFitting(this.#changedAwaited, (key) => key, roomBytes);
    const actors = keys.flatMap((key) => this.#actors.get(addressOf(key)) ?? []);
    const sentAtMs = Math.floor(core.now());
    const reserved = keys.filter((key) => this.#reserved.has(key));
    const firsts = keys.filter((key) => this.#unreported.has(key));
    const report: LiveReport = {
      ...this.#header(),
      status: this.#unreported.size > firsts.length ? "partial" : "complete",
      rollCall: this.#changed.size === 0 ? this.#rollCall : null,
      claims: [...actors.map((actor) => this.#claimOf(actor, sentAtMs)), ...reserved.map(reservedClaim)],
      ended: keys.filter((key) => this.#actors.get(addressOf(key)) === undefined && !this.#reserved.has(key)),
      awaited: awaitedKeys.filter((key) => this.#awaited.has(key)),
      unawaited: awaitedKeys.filter((key) => !this.#awaited.has(key)),
    };
    try {
      const receipt = await askRoot<LiveReceipt>(this.#runtime, REPORT_LIVE, report, signal);
      for (const key of firsts) this.#unreported.delete(key);
      this.#accept(receipt, actors, sentAtMs);
      if (receipt.registration !== null) for (const key of reserved) this.#reserved.get(key)?.();
    } catch (error) {
      for (const key of keys) this.#changed.add(key);
      for (const key of awaitedKeys) this.#changedAwaited.add(key);
      throw error;
    }
  }

  #accept(receipt: LiveReceipt, actors: readonly LiveActor[], sentAtMs: number): void {
    const { registration } = receipt;
    this.#registration = registration;
    const undecided = new Set(receipt.repeat);
    const rootAheadMs = receipt.sentAtMs - this.#runtime.core.now();
    for (const actor of registration === null ? [] : actors) {
      const key = keyOf(actor);
      const count = (this.#repeated.get(key)?.count ?? 0) + 1;
      this.#repeated.delete(key);
      if (undecided.has(key) && actor.end === null) {
        this.#repeated.set(key, { count, earliestMs: actor.createdAtMs + rootAheadMs });
        this.#changed.add(key);
      } else {
        actor.registeredAtMs ??= sentAtMs;
        this.#release(actor);
      }
    }
    this.#isDue ||= registration === null || this.#changed.size + this.#changedAwaited.size > 0;
  }

  #startOver(): void {
    this.#changed.clear();
    this.#changedAwaited.clear();
    this.#repeated.clear();
    for (const key of this.#reserved.keys()) this.#changed.add(key);
    for (const actor of this.#actors.all()) this.#changed.add(keyOf(actor));
    for (const key of this.#awaited.keys()) this.#changedAwaited.add(key);
    this.#unreported = new Set(this.#changed);
  }

  #header(): Pick<LiveReport, "boot" | "epoch" | "number" | "registration"> {
    const { boot, outerEpoch: epoch } = this.#runtime.core;
    return { boot, epoch, number: ++this.#reports, registration: this.#registration };
  }

  #claimOf(actor: LiveActor, nowMs: number): LiveClaim {
    const key = keyOf(actor);
    return {
      key,
      serial: actor.serial,
      wallMs: actor.startedAtMs,
      // Rounding must not make a start look older than a registration that it follows.
      startedAgoMs: Math.max(0, nowMs - actor.createdAtMs - 1),
      registeredAgoMs: actor.registeredAtMs === null ? null : nowMs - actor.registeredAtMs,
      repetition: this.#repeated.get(key) ?? null,
    };
  }

  #release(actor: LiveActor): void {
    this.#starting.get(actor)?.();
    this.#starting.delete(actor);
    if (this.#starting.size > 0 || this.#startTimer === null) return;
    this.#runtime.core.options.clock.clearTimeout(this.#startTimer);
    this.#startTimer = null;
  }

  #releaseOverdue(): void {
    const { clock } = this.#runtime.core.options;
    this.#startTimer = null;
    for (const actor of this.#starting.keys()) {
      const leftMs = actor.createdAtMs + START_WAIT_MS - clock.now();
      if (leftMs > 0) {
        this.#startTimer = clock.setTimeout(() => this.#releaseOverdue(), Math.ceil(leftMs));
        return;
      }
      this.#release(actor);
    }
  }
}

/** No other replica claims the key, so its times decide nothing. */
function reservedClaim(key: string): LiveClaim {
  return { key, serial: 0, wallMs: 0, startedAgoMs: 0, registeredAgoMs: null, repetition: null };
}
