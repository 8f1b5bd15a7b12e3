/**
 * What a node does when it learns that a newer parent was seen at its path.
 *
 * Y1. A root that only starts outranks the root that was there before: its clock may be behind.
 * Y2. A parent that a child refuses, because the child obeys the newer one, is superseded.
 * Y3. Roots that took their epochs from the clock within one millisecond share them. A child of one then refuses the
 *     other, which raises its epoch by a random amount; of two that do so, the greater one counts. A root with a store
 *     asks that instead: it would grant the same number to another one later.
 * Y4. What an announcement says of a newer parent may be out of date. If that parent lives, some child of it refuses us
 *     when asked. If none does for as long as silence takes to mean death, it is dead, and its children must not be
 *     lost: a root outranks it; any other node was superseded at some time, and ends so that it can be started anew.
 * Y5. Started anew under the same parent it would be older again: the parent hears that a newer one of its own path has
 *     granted that epoch, and the parent's parent, up to the root, which outranks it.
 * Y6. An autonomous node counts as a root here, except that no child supersedes it: its parent might end the other copy
 *     at the same time. It probes as in Y4, and the copies settle which one stays (Z5).
 * Y7. What an autonomous child says may raise an epoch as in Y1, Y3 and Y6. Where it could end us, `SiteReports` decides.
 *
 * Example: root P1 has epoch [1000] and child C. P1 is cut off; P2 starts at the same path with the clock at 1200, so epoch
 * [1200], and C attaches to it. The network heals. P1 beats; C refuses it with [1200], which is above [1000]: P1 gives way (Y2).
 * Had P2's clock been behind, at 900, C would have named [1000] in its announcement before any child used a session of P2:
 * P2 takes at least [1001] and offers again (Y1).
 */
import { compareEpochs, type Epoch } from "../../../../machines/node/epoch.js";
import { toError } from "../../../base/mishaps.js";
import type { NodeCore } from "../core/core.js";
import type { EpochStore } from "../options/options.js";
import type { Children } from "./children.js";
import { storedEpoch } from "./root-epoch.js";
import { SiteReports } from "./site-reports.js";

export interface RivalryPort {
  readonly core: NodeCore;
  readonly children: Children;
  readonly ending: { fenced(epoch: Epoch, explanation?: string): void; duplicate(): void };
  /** Tells our parent that one with this epoch was seen at its path. */
  readonly uplink: { tellNewerParent(epoch: Epoch): void } | null;
}

/** Rivals that outrank the same epoch must not meet again. */
const RAISE_SPREAD = 1_000;

const NO_LONGER_AUTONOMOUS =
  "its children have their epochs from an autonomous node: if you have removed the option autonomous, restart that node's remote children";

export class Rivalry {
  readonly sites: SiteReports;
  readonly #port: RivalryPort;
  #newest: Epoch = [];
  #isWaiting = false;
  #isAsking = false;
  /** The highest number that was needed, also while the store was being asked for a lower one. */
  #needed = 0;

  constructor(port: RivalryPort) {
    this.#port = port;
    this.sites = new SiteReports(port);
  }

  /** As `seen`, for the autonomous child `id` (Y7). Returns whether the child may get a session. */
  seenBySite(id: string, epoch: Epoch, isCertain: boolean): boolean {
    const { core, children } = this.#port;
    const isStartingRoot = core.takesOwnEpoch && !children.isEstablished;
    if (isStartingRoot || core.isAutonomous || compareEpochs(epoch, core.epoch) <= 0)
      return this.seen(epoch, isCertain);
    const staysParent = this.sites.newerParentReported();
    if (staysParent && isCertain) core.drop(id, "an autonomous child obeys another parent");
    return staysParent;
  }

  /** A child names a newer parent; `isCertain` when it obeys it. Returns whether our epoch was raised above that. */
  seen(epoch: Epoch, isCertain: boolean): boolean {
    const { core, children } = this.#port;
    if (core.takesOwnEpoch && !children.isEstablished) return this.outrank(epoch); // Y1
    const isNewer = compareEpochs(epoch, core.epoch) > 0;
    if (!isCertain || (isNewer && core.isAutonomous)) this.#doubt(epoch); // Y6
    else if (isNewer) this.#giveWay(epoch); // Y2
    else if (core.takesOwnEpoch) this.outrank(epoch);
    return false;
  }

  #doubt(epoch: Epoch): void {
    const { core } = this.#port;
    if (compareEpochs(epoch, this.#newest) > 0) this.#newest = epoch;
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    this.#port.children.voice.probe();
    if (!core.takesOwnEpoch) this.#port.uplink?.tellNewerParent(this.#newest.slice(0, -1));
    core.wait(() => this.#decide(), core.options.failureDetector.deadMs); // Y4
  }

  #decide(): void {
    const { core } = this.#port;
    this.#isWaiting = false;
    if (core.isOver || compareEpochs(this.#newest, core.epoch) <= 0) return;
    if (core.takesOwnEpoch) this.outrank(this.#newest);
    else this.#giveWay(this.#newest);
  }

  #giveWay(epoch: Epoch): void {
    this.#port.uplink?.tellNewerParent(epoch.slice(0, -1)); // Y5
    // Epochs have one number for each level below the nearest node that takes its own.
    const wasAutonomous = epoch.length < this.#port.core.epoch.length;
    this.#port.ending.fenced(epoch, wasAutonomous ? NO_LONGER_AUTONOMOUS : undefined);
  }

  /** Returns whether our epoch is above that one now; a store is asked for it. */
  outrank(epoch: Epoch): boolean {
    const { epochStore, random } = this.#port.core.options;
    const above = (epoch[0] ?? 0) + 1;
    this.#needed = Math.max(this.#needed, above);
    if (epochStore === null) this.#raise(above + Math.floor(random() * RAISE_SPREAD)); // Y3
    else if (!this.#isAsking) void this.#ask(epochStore);
    return epochStore === null;
  }

  /** Never rejects: the child that names the newer parent does so again. */
  async #ask(store: EpochStore): Promise<void> {
    const { core } = this.#port;
    this.#isAsking = true;
    try {
      do {
        const given = await storedEpoch(store, core.path, this.#needed);
        if (!core.isOver) this.#raise(given);
      } while (!core.isOver && this.#needed > (core.epoch[0] ?? 0));
    } catch (error) {
      const fields = { event: "epoch.notRaised", path: core.path, err: toError(error) };
      core.log.error(
        fields,
        "the epoch store gave no epoch above that of a newer root: its children are not taken over",
      );
    }
    this.#isAsking = false;
    this.#needed = 0;
  }

  #raise(to: number): void {
    const { core } = this.#port;
    if (to <= (core.epoch[0] ?? 0)) return;
    core.epoch = Object.freeze([to]);
    this.#port.children.voice.probe();
  }
}
