/**
 * Decides when a replica is a candidate for the root.
 *
 * AX1. A replica whose root has resigned is a candidate again when its transport is connected.
 * AX2. Once the replica has started, a database that rejects its candidate does not end it: the candidate tries again.
 */
import { whenAborted } from "../../base/async/abort.js";
import { sleep } from "../../base/async/sleep.js";
import { StateManagerError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import type { Node } from "../../node-api/node.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { LagMonitor } from "./lag-monitor.js";
import type { Lifecycle } from "../replica/lifecycle.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { type Resignation, ResignationCheck } from "./resignation.js";
import type { RootCandidate } from "./root-candidate.js";
import type { RootVotes } from "./root-votes.js";
import type { Standby } from "./standby.js";
import type { Succession } from "./succession.js";
import { timeoutsOf } from "../options/timeouts.js";

export interface CandidacyPort {
  readonly candidate: RootCandidate;
  readonly transport: Transport;
  /** Null where every candidate follows the log. */
  readonly standby: Standby | null;
  /** Null on a storage that only one process can use. */
  readonly succession: Succession | null;
  /** Null where `succession` is. */
  readonly lag: LagMonitor | null;
  readonly votes: RootVotes | undefined;
  readonly life: Pick<Lifecycle, "hasStarted" | "isLeaving">;
}

/** A root that is cut off gets no answers while it stops, and leases run out meanwhile. In milliseconds. */
const STOP_MS = 250;
const RETRY_MS = 1_000;
/** The shortest time between two warnings of a rejected candidate, in milliseconds. */
const WARNING_MS = 30_000;

export class Candidacy {
  readonly #port: CandidacyPort;
  readonly #options: ResolvedAppOptions;
  readonly #tickMs: number;
  #warnedAtMs = -Infinity;

  constructor(port: CandidacyPort, options: ResolvedAppOptions) {
    this.#port = port;
    this.#options = options;
    this.#tickMs = timeoutsOf(options).tickMs;
  }

  /** Runs until the signal aborts. @throws NodeNotStartedError when the log cannot be used */
  async run(signal: AbortSignal): Promise<void> {
    void this.#port.lag?.run(this.#port.candidate, signal);
    while (!signal.aborted) {
      const mayStand = !this.#shouldRest() && this.#port.transport.connected; // AX1
      if (mayStand) await this.#stand(signal).catch((error) => this.#failed(error, signal));
      else await sleep(this.#options.clock, this.#tickMs, signal);
    }
  }

  #shouldRest(): boolean {
    const { standby, candidate, life } = this.#port;
    standby?.update(candidate.root !== null, life.isLeaving);
    return standby?.isResting === true;
  }

  async #stand(signal: AbortSignal): Promise<void> {
    const { candidate, succession } = this.#port;
    const round = new AbortController();
    const forget = whenAborted(signal, () => round.abort());
    if (succession !== null) void this.#watch(round.signal).then(() => round.abort());
    try {
      await candidate.run(round.signal);
    } finally {
      round.abort();
      forget();
      succession?.forgetSuccessor();
    }
  }

  /** Resolves when this replica should no longer be a candidate. */
  async #watch(signal: AbortSignal): Promise<void> {
    const { candidate, votes, lag } = this.#port;
    let watched: ResignationCheck | undefined;
    for (;;) {
      await sleep(this.#options.clock, this.#tickMs, signal);
      if (signal.aborted || this.#shouldRest()) return;
      const { root, isSure } = candidate;
      if (root === null) {
        watched = undefined;
        continue;
      }
      if (watched?.root !== root) watched = new ResignationCheck(root, votes, this.#options);
      const resignation = watched.check(isSure);
      if (resignation !== null) return this.#resign(resignation, root);
      const faster = lag?.takeSuccessor() ?? null;
      if (faster !== null) return this.#handOver(faster, root);
    }
  }

  /** A lagging root needs more time to stop than one that is cut off, but leases run out meanwhile. */
  #handOver(successor: string, root: Node): void {
    const { name: app, logger, failoverMs } = this.#options;
    const reason = `${successor} is faster`;
    logger.warn({ event: "app.resigned", app }, `this replica stops being the root, because ${reason}`);
    this.#port.succession?.designate(successor);
    void root.stop({ reason, timeoutMs: Math.ceil(failoverMs / 5) });
  }

  async #resign({ reason, successor }: Resignation, root: Node): Promise<void> {
    const { succession, standby } = this.#port;
    const { name: app, logger } = this.#options;
    logger.warn({ event: "app.resigned", app }, `this replica stops being the root, because ${reason}`);
    if (successor !== null) {
      standby?.standBack();
      await succession?.yieldTo(successor, root);
    }
    void root.stop({ reason, timeoutMs: STOP_MS });
  }

  async #failed(error: unknown, signal: AbortSignal): Promise<void> {
    const { name: app, clock, logger } = this.#options;
    const err = propertyOf(error, "cause");
    if (!(err instanceof StateManagerError && this.#port.life.hasStarted)) throw error;
    if (clock.now() - this.#warnedAtMs >= WARNING_MS) {
      this.#warnedAtMs = clock.now();
      logger.warn({ event: "app.standbyDelayed", app, err }, `this replica cannot become the root: ${err.message}`);
    }
    await sleep(clock, RETRY_MS, signal); // AX2
  }
}
