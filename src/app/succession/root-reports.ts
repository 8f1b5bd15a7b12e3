/**
 * Logs what happens to a replica's root: that it leads, which root it has replaced, and that its storage is slow or down.
 *
 * A stalled process sees no commits either. So the storage is named only if the process has been running meanwhile.
 */
import type { Timer } from "../../base/time/clock.js";
import type { Node } from "../../node-api/node.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { timeoutsOf } from "../options/timeouts.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { formerRootOf } from "../../coordination/replicas/root-succession.js";

/** Slow commits are reported again after this many times `failoverMs` without one. */
const QUIET_FAILOVERS = 6;

/** A replica that has never joined a root blames none: a restored backup also has a root that did not resign. */
export function reportLeading(root: Node, options: ResolvedAppOptions, hasJoined: boolean): void {
  const { name: app, logger, failoverMs } = options;
  logger.info({ event: "app.leading", app, epoch: root.epoch }, `this replica is the root of ${app}`);
  const former = formerRootOf(runtimeOf(root).core, failoverMs)?.path;
  if (former === undefined || !hasJoined) return;
  logger.warn(
    { event: "app.rootReplaced", app, former },
    `this replica has replaced the root on ${former}, which crashed, stalled or was cut off; check that replica's log`,
  );
}

export class StorageReports {
  readonly #options: ResolvedAppOptions;
  readonly #stallMs: () => number;
  #timer: Timer | null = null;
  #isPaused = false;
  /** The root's confirmation has run out, although its writes have kept committing. */
  #isLate = false;
  #slowAtMs = -Infinity;

  /** `stallMs` returns the longest recent stall of this process. */
  constructor(options: ResolvedAppOptions, stallMs: () => number) {
    this.#options = options;
    this.#stallMs = stallMs;
  }

  suretyChanged(isSure: boolean): void {
    const isSlow = isSure && this.#isLate && !this.#hasStalled;
    this.#isLate = !isSure;
    if (isSlow) this.#reportSlow();
  }

  progressChanged(isProgressing: boolean): void {
    const { name: app, logger } = this.#options;
    this.#isLate = false;
    this.#clearTimer();
    if (!isProgressing) return this.#reportPauseSoon(this.#options.failoverMs);
    if (this.#isPaused) logger.info({ event: "app.resumed", app }, "the storage confirms writes again");
    this.#isPaused = false;
  }

  rootEnded(): void {
    this.#clearTimer();
    this.#isPaused = false;
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  get #hasStalled(): boolean {
    return this.#stallMs() > timeoutsOf(this.#options).silenceMs / 10;
  }

  /** Stalls postpone the warning by up to `leftMs`, so that a lagging root reports an outage too. */
  #reportPauseSoon(leftMs: number): void {
    const { tickMs } = timeoutsOf(this.#options);
    this.#timer = this.#options.clock.setTimeout(() => {
      if (this.#hasStalled && leftMs > 0) this.#reportPauseSoon(leftMs - tickMs);
      else this.#reportPause();
    }, tickMs);
  }

  #reportPause(): void {
    const { name: app, logger } = this.#options;
    this.#timer = null;
    this.#isPaused = true;
    logger.warn(
      { event: "app.paused", app },
      "the storage confirms no writes, so tasks, locks and the store wait; check that it runs, can be reached and has disk space",
    );
  }

  #reportSlow(): void {
    const { name: app, logger, clock, failoverMs } = this.#options;
    const isNews = clock.now() - this.#slowAtMs > QUIET_FAILOVERS * failoverMs;
    this.#slowAtMs = clock.now();
    if (!isNews) return;
    logger.warn(
      { event: "app.storageSlow", app },
      "the storage commits slowly, which slows tasks, locks and the store; check its disk and its replication",
    );
  }
}
