/**
 * Notices that PostgreSQL no longer accepts a replica's credentials, as after a rotation. A fixed password was read at
 * the start, so only a restart can replace it. A login that succeeds or fails in another way ends the suspicion.
 */
import type { AddressState } from "../../base/postgres/address-state.js";
import { isOutage, isRejectedLogin, toStateError } from "../../base/postgres/errors.js";
import { realClock } from "../../base/time/real-clock.js";
import type { ResolvedAppOptions } from "../options/options.js";

const FAILOVERS = 3;
/** A replica that needs a connection tries more often than this, in milliseconds. */
const FRESH_MIN_MS = 5_000;

export class RejectedLogins {
  readonly #address: AddressState;
  readonly #hasFixedPassword: boolean;
  readonly #options: ResolvedAppOptions;
  #firstAtMs = Infinity;
  #lastAtMs = -Infinity;

  constructor(address: AddressState, hasFixedPassword: boolean, options: ResolvedAppOptions) {
    this.#address = address;
    this.#hasFixedPassword = hasFixedPassword;
    this.#options = options;
    address.loginListeners.add(this.#record);
  }

  /** Why only a restart can help, or an empty string. */
  get whyRestart(): string {
    const isFresh = realClock.now() - this.#lastAtMs < Math.max(FRESH_MIN_MS, this.#options.failoverMs);
    return this.#hasFixedPassword && this.#isLasting && isFresh ? this.#problem : "";
  }

  async close(): Promise<void> {
    this.#address.loginListeners.delete(this.#record);
  }

  get #isLasting(): boolean {
    return this.#lastAtMs - this.#firstAtMs >= FAILOVERS * this.#options.failoverMs;
  }

  get #problem(): string {
    const forMs = Math.round(this.#lastAtMs - this.#firstAtMs);
    return this.#hasFixedPassword
      ? `PostgreSQL has rejected every login for ${forMs} ms; restart this replica with the current password`
      : `every login to PostgreSQL has failed for ${forMs} ms; check the pool's credentials and its password function`;
  }

  /** A password function can throw anything. */
  #isRejection(error: unknown): boolean {
    return isRejectedLogin(error) || (!this.#hasFixedPassword && !isOutage(toStateError(error, [])));
  }

  readonly #record = (error: unknown): void => {
    if (error === null || !this.#isRejection(error)) {
      this.#firstAtMs = Infinity;
      return;
    }
    const hasWarned = this.#isLasting;
    this.#lastAtMs = realClock.now();
    this.#firstAtMs = Math.min(this.#firstAtMs, this.#lastAtMs);
    const { name: app, logger } = this.#options;
    if (this.#isLasting && !hasWarned) logger.warn({ event: "app.loginRejected", app }, this.#problem);
  };
}
