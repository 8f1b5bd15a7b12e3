/** Counts each user's streams and request rates on this replica. */
import type { Clock } from "../../base/time/clock.js";
import type { GatewaySettings } from "./options.js";
import { Rejection } from "./rejection.js";

/** A user may spend a second's allowance at once. */
const BURST_MS = 1_000;

/** A token bucket for each user, stored as the time at which it is full again. */
class RateLimiter {
  readonly #clock: Clock;
  readonly #perSecond: number;
  readonly #fullAtMs = new Map<string, number>();

  constructor(clock: Clock, perSecond: number) {
    this.#clock = clock;
    this.#perSecond = perSecond;
  }

  get isEmpty(): boolean {
    return this.#fullAtMs.size === 0;
  }

  /** A count above the allowance passes too, and delays the user's next request. @throws Rejection */
  take(userId: string, count: number): void {
    const spentMs = (this.#fullAtMs.get(userId) ?? -Infinity) - this.#clock.now();
    const hasWholeToken = Math.round(spentMs + 1_000 / this.#perSecond) <= BURST_MS;
    if (count > 0 && !hasWholeToken) throw new Rejection("RATE_LIMITED", { limit: this.#perSecond });
    this.charge(userId, count);
  }

  /** Counts requests that have been accepted. */
  charge(userId: string, count: number): void {
    const fromMs = Math.max(this.#clock.now(), this.#fullAtMs.get(userId) ?? -Infinity);
    this.#fullAtMs.set(userId, fromMs + (count * 1_000) / this.#perSecond);
  }

  sweep(nowMs: number): void {
    for (const [userId, fullAtMs] of this.#fullAtMs) if (fullAtMs <= nowMs) this.#fullAtMs.delete(userId);
  }
}

export class UserLimits {
  readonly events: RateLimiter;
  readonly watches: RateLimiter;
  readonly #connectionsMax: number;
  readonly #connections = new Map<string, number>();

  constructor(clock: Clock, settings: GatewaySettings) {
    this.events = new RateLimiter(clock, settings.eventsPerSecondMax);
    this.watches = new RateLimiter(clock, settings.watchesPerSecondMax);
    this.#connectionsMax = settings.connectionsMax;
  }

  get isEmpty(): boolean {
    return this.events.isEmpty && this.watches.isEmpty;
  }

  /** @throws Rejection */
  connect(userId: string): void {
    const count = this.#connections.get(userId) ?? 0;
    if (count >= this.#connectionsMax) throw new Rejection("TOO_MANY_CONNECTIONS", { limit: this.#connectionsMax });
    this.#connections.set(userId, count + 1);
  }

  disconnect(userId: string): void {
    const count = this.#connections.get(userId) ?? 0;
    if (count > 1) this.#connections.set(userId, count - 1);
    else this.#connections.delete(userId);
  }

  sweep(nowMs: number): void {
    this.events.sweep(nowMs);
    this.watches.sweep(nowMs);
  }
}
