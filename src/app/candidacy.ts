/**
 * Decides when a replica is a candidate for the root.
 *
 * AX1. A root that can write its log but has lost its transport resigns, because no replica can reach it. It is a
 *      candidate again when it has reconnected.
 * AX2. Once the replica has started, a database that rejects its candidate does not end it: the candidate tries again.
 */
import { whenAborted } from "../base/async/abort.js";
import { sleep } from "../base/async/sleep.js";
import { StateManagerError } from "../base/errors.js";
import { propertyOf } from "../base/mishaps.js";
import type { Transport } from "../tree/transport/transport.js";
import type { ResolvedAppOptions } from "./options.js";
import type { RootCandidate } from "./root-candidate.js";
import type { Standby } from "./standby.js";

export interface CandidacyPort {
  readonly candidate: RootCandidate;
  readonly transport: Transport;
  /** Null where every candidate follows the log. */
  readonly standby: Standby | null;
  hasStarted(): boolean;
}

/** How often a disconnected transport and the need for a standby are looked at, in milliseconds. */
const TICK_MS = 250;
/** A root without a transport gets no answers while it stops, so it does not wait long for them. In milliseconds. */
const STOP_MS = 1_000;
const RETRY_MS = 1_000;
/** The shortest time between two warnings of a rejected candidate, in milliseconds. */
const WARNING_MS = 30_000;

export class Candidacy {
  readonly #port: CandidacyPort;
  readonly #options: ResolvedAppOptions;
  #warnedAtMs = -Infinity;

  constructor(port: CandidacyPort, options: ResolvedAppOptions) {
    this.#port = port;
    this.#options = options;
  }

  /** Runs until the signal aborts. @throws NodeNotStartedError when the log cannot be used */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const mayStand = !this.#shouldRest() && this.#port.transport.connected; // AX1
      if (mayStand) await this.#stand(signal).catch((error) => this.#failed(error, signal));
      else await sleep(this.#options.clock, TICK_MS, signal);
    }
  }

  #shouldRest(): boolean {
    const { standby, candidate } = this.#port;
    standby?.update(candidate.root !== null);
    return standby?.isResting === true;
  }

  async #endWhenSpare(round: AbortController): Promise<void> {
    do await sleep(this.#options.clock, TICK_MS, round.signal);
    while (!round.signal.aborted && !this.#shouldRest());
    round.abort();
  }

  async #stand(signal: AbortSignal): Promise<void> {
    const { candidate, transport } = this.#port;
    const round = new AbortController();
    const forget = whenAborted(signal, () => round.abort());
    const changes = transport.onConnection((isConnected) => void (isConnected || this.#resignIfCutOff(round)));
    if (this.#port.standby !== null) void this.#endWhenSpare(round);
    try {
      await candidate.run(round.signal);
    } finally {
      round.abort();
      forget();
      changes.unsubscribe();
    }
  }

  /** After half of a lease, so that the other replicas can renew theirs at the next root. */
  async #resignIfCutOff(round: AbortController): Promise<void> {
    const { candidate, transport } = this.#port;
    const { name: app, clock, failoverMs, logger } = this.#options;
    for (let cutOffMs = 0; cutOffMs < failoverMs / 2;) {
      await sleep(clock, TICK_MS, round.signal);
      if (round.signal.aborted || transport.connected) return;
      cutOffMs = candidate.root !== null && candidate.isSure ? cutOffMs + TICK_MS : 0;
    }
    logger.warn(
      { event: "app.resigned", app },
      "this replica stops being the root, because its transport is disconnected",
    );
    void candidate.root?.stop({ reason: "its transport is disconnected", timeoutMs: STOP_MS }); // AX1
    round.abort();
  }

  async #failed(error: unknown, signal: AbortSignal): Promise<void> {
    const { name: app, clock, logger } = this.#options;
    const err = propertyOf(error, "cause");
    if (!(err instanceof StateManagerError && this.#port.hasStarted())) throw error;
    if (clock.now() - this.#warnedAtMs >= WARNING_MS) {
      this.#warnedAtMs = clock.now();
      logger.warn({ event: "app.standbyDelayed", app, err }, `this replica cannot become the root: ${err.message}`);
    }
    await sleep(clock, RETRY_MS, signal); // AX2
  }
}
