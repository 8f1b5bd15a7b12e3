/**
 * Decides whether a replica follows the log. Each follower downloads every record, so only two standbys do, and the
 * other candidates rest. A resting replica must read the log before it can take over.
 *
 * RY1. Apart from RY4, a replica rests only while the storage names two older standbys that are alive. If in doubt, it follows.
 * RY2. A replica that hears no root for longer than a failover takes follows, whatever the storage says.
 * RY3. A replica that a stopping root has asked to succeed it follows until the handover is over.
 * RY4. The replicas that still hear a root which was voted out are the minority. They rest for one `failoverMs`, so that
 *      the majority wins the election.
 */
import type { ResolvedAppOptions } from "../options/options.js";

/** The storage's list of the candidates for the root. */
export interface StandbyList {
  /** Whether the latest renewal has found enough standbys without this replica. */
  readonly isSpare: boolean;
  /** The root is no standby, nor is a replica that stands back or drains. Another then takes its place in the list. */
  setStandby(isStandby: boolean): void;
}

type Options = Pick<ResolvedAppOptions, "clock" | "failoverMs">;

export class Standby {
  readonly #list: StandbyList;
  readonly #hearsRoot: () => boolean;
  readonly #options: Options;
  #heardAtMs = -Infinity;
  #wantedUntilMs = -Infinity;
  #standsBackUntilMs = -Infinity;
  #isResting = false;

  /** `hearsRoot` returns false once the root's heartbeat is overdue. */
  constructor(list: StandbyList, hearsRoot: () => boolean, options: Options) {
    this.#list = list;
    this.#hearsRoot = hearsRoot;
    this.#options = options;
  }

  /** As of the latest `update`. */
  get isResting(): boolean {
    return this.#isResting;
  }

  /** Decides again. Call it several times a second. */
  update(isRoot: boolean, isLeaving: boolean): void {
    const { clock, failoverMs } = this.#options;
    const nowMs = clock.now();
    const standsBack = nowMs < this.#standsBackUntilMs;
    this.#list.setStandby(!isRoot && !standsBack && !isLeaving);
    if (this.#hearsRoot()) this.#heardAtMs = nowMs;
    const isRootMissing = nowMs - this.#heardAtMs > failoverMs / 2; // RY2
    const isWanted = nowMs < this.#wantedUntilMs; // RY3
    const isSpare = this.#list.isSpare && !isRootMissing; // RY1
    this.#isResting = (isSpare || standsBack) && !isRoot && !isWanted;
  }

  /** The root was voted out. After a loss in one direction, the majority gets this news too, and ignores it. */
  standBack(): void {
    const { clock, failoverMs } = this.#options;
    if (!this.#hearsRoot()) return;
    this.#standsBackUntilMs = clock.now() + failoverMs; // RY4
    this.#wantedUntilMs = -Infinity;
  }

  /** A stopping root wants to resign to this replica. */
  prepareForHandover(): void {
    const { clock, failoverMs } = this.#options;
    this.#wantedUntilMs = clock.now() + 2 * failoverMs;
  }
}
