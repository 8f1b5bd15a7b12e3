/** What goes wrong during a run. */
import type { History } from "../fleet/history.js";
import { type Chain, OFFICE, type Place, type Site } from "./chain.js";
import type { Disk } from "./disk.js";
import type { LinkRule } from "./rules.js";

const OUTAGE_MAX_MS = 20_000;

export class Faults {
  readonly #chain: Chain;
  readonly #history: History<LinkRule>;
  readonly #office: Place;
  readonly #sites: readonly Site[];
  readonly #backups = new Map<Site, Disk>();

  constructor(chain: Chain, history: History<LinkRule>, office: Place, sites: readonly Site[]) {
    this.#chain = chain;
    this.#history = history;
    this.#office = office;
    this.#sites = sites;
  }

  /** Causes one fault. Only with `losesData` can that be a wipe or a restore. */
  strike(losesData: boolean): void {
    const { dice, network, clock } = this.#chain;
    const site = dice.pick(this.#sites);
    const place = dice.chance(0.35) ? this.#office : site;
    const { host } = place.process;
    const healLater = (): void => void clock.setTimeout(() => network.heal(), dice.durationMs(OUTAGE_MAX_MS));
    const faults: Record<string, () => unknown> = {
      [`the line of ${site.path} is cut`]: () => {
        network.partition([OFFICE], [site.path]);
        healLater();
      },
      [`${site.path} will lose its answers`]: () => {
        site.process.host.atMessage(dice.pick([1, 2, 3, 5]), "sent", () => network.cut([OFFICE], [site.path]));
        healLater();
      },
      "the network's quality changes": () => {
        const maxDelayMs = dice.pick([5, 300]);
        network.setFaults({ drop: dice.pick([0, 0.05, 0.2]), duplicate: 0.05, reorder: dice.chance(0.5), maxDelayMs });
      },
      [`${place.path} is killed`]: () => host.kill(),
      [`${place.path} will be killed at a message`]: () =>
        host.atMessage(dice.pick([1, 2, 3, 5, 8]), dice.pick(["sent", "received"]), () => host.kill()),
      [`${place.path} is deployed`]: () => place.stop(),
      "head office freezes": () => this.#office.process.host.pause(dice.durationMs(6_000)),
      [`${site.path} gets a new link`]: () => site.relink(),
      ...(losesData && {
        [`${site.path} is wiped`]: () => site.reset(),
        [`${site.path} is backed up, or else restored`]: () => this.#backUpOrRestore(site),
        [`${site.path} and the others are backed up, or else restored`]: () =>
          this.#sites.forEach((each) => this.#backUpOrRestore(each)),
      }),
    };
    const [name, cause] = dice.pick(Object.entries(faults));
    this.#history.note(name);
    cause();
  }

  /** Starts a process wherever none lives. */
  restartDead(): void {
    for (const place of [this.#office, ...this.#sites]) {
      if (place.process.host.isAlive) continue;
      this.#history.note(`${place.path} restarts`);
      // A deploy can stop it while it starts.
      place.start().catch((error: unknown) => this.#history.note(`${place.path} did not start: ${String(error)}`));
    }
  }

  heal(): void {
    this.#chain.network.heal();
    this.#chain.network.setFaults({});
  }

  #backUpOrRestore(site: Site): void {
    const backup = this.#backups.get(site);
    this.#history.note(`${site.path} is ${backup === undefined ? "backed up" : "restored"}`);
    if (backup === undefined) return void this.#backups.set(site, site.disk.backUp());
    this.#backups.delete(site);
    site.reset(backup);
  }
}
