/**
 * Decides whether a replica follows the log. Each follower downloads every record, so only two standbys do, and the
 * other candidates rest. A resting replica must read the log before it can take over.
 *
 * RY1. A replica rests only while the storage names two older standbys that are alive. If in doubt, it follows.
 * RY2. A replica that hears no root for longer than a failover takes follows, whatever the storage says.
 * RY3. A replica that a stopping root has asked to succeed it follows until the handover is over.
 */
import type { ResolvedAppOptions } from "./options.js";

/** The storage's list of the candidates for the root. */
export interface StandbyList {
  /** Whether the latest renewal has found enough standbys without this replica. */
  readonly isSpare: boolean;
  /** The root is no standby, so another replica takes its place in the list. */
  setRoot(isRoot: boolean): void;
}

type Options = Pick<ResolvedAppOptions, "clock" | "failoverMs">;

export class Standby {
  readonly #list: StandbyList;
  readonly #hearsRoot: () => boolean;
  readonly #options: Options;
  #heardAtMs = -Infinity;
  #wantedUntilMs = -Infinity;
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
  update(isRoot: boolean): void {
    const { clock, failoverMs } = this.#options;
    const nowMs = clock.now();
    this.#list.setRoot(isRoot);
    if (this.#hearsRoot()) this.#heardAtMs = nowMs;
    const isRootMissing = nowMs - this.#heardAtMs > failoverMs / 2; // RY2
    const isWanted = nowMs < this.#wantedUntilMs; // RY3
    this.#isResting = this.#list.isSpare && !isRoot && !isRootMissing && !isWanted; // RY1
  }

  /** A stopping root wants to resign to this replica. */
  prepareForHandover(): void {
    const { clock, failoverMs } = this.#options;
    this.#wantedUntilMs = clock.now() + 2 * failoverMs;
  }
}
