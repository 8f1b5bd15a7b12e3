/** Chooses the faults of a run, and ends them. */
import type { SimulatedClock, SimulatedNetwork } from "../../../src/testing/index.js";
import type { Random } from "../../../src/base/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";
import { type Cluster, LEASE_MS, type Member, ROOT } from "./cluster.js";
import type { Journal } from "./journal.js";
import type { Storage } from "./storage.js";

export interface FaultsOptions {
  readonly clock: SimulatedClock;
  readonly network: SimulatedNetwork;
  readonly random: Random;
  readonly journal: Journal;
  readonly storage: Storage;
  readonly cluster: Cluster;
}

/** Does harm, and may return what undoes it. */
type Harm = (member: Member, forMs: number) => (() => void) | void;

const NETWORKS = [{}, { maxDelayMs: 30 }, { drop: 0.05, duplicate: 0.05, maxDelayMs: 30, reorder: true }];

export class Faults {
  readonly #options: FaultsOptions;
  readonly #undo = new Set<() => void>();
  #isUpgrading = false;

  constructor(options: FaultsOptions) {
    this.#options = options;
  }

  begin({ mayUpgrade = true } = {}): void {
    const { network, storage, random } = this.#options;
    network.setFaults(pick(random, NETWORKS));
    storage.faultRate = pick(random, [0, 0.01, 0.05, 0.15]);
    this.#isUpgrading = mayUpgrade && random() < 0.4;
  }

  /** Does the harm of this name, or any. */
  harm(only?: string): void {
    const { cluster, clock, random, journal } = this.#options;
    const member = pick(random, random() < 0.7 ? cluster.hosts : [...cluster.members.values()]);
    const harms = member.role.startsWith("h") ? { ...this.#harms, ...this.#deploys } : this.#harms;
    const [name, harm] = pick(
      random,
      Object.entries(harms).filter(([each]) => each === (only ?? each)),
    );
    const forMs = pick(random, [20, 300, 2_000, 4_000]);
    if (!member.process.isAlive) return;
    journal.note(`fault: ${name} ${member.name}, ${forMs} ms`);
    const undo = harm(member, forMs);
    if (undo === undefined) return;
    this.#undo.add(undo);
    clock.setTimeout(() => this.#undo.delete(undo) && undo(), forMs);
  }

  end(): void {
    const { network, storage, cluster, journal } = this.#options;
    journal.note("the faults end");
    for (const undo of this.#undo) undo();
    this.#undo.clear();
    network.heal();
    network.setFaults({});
    storage.faultRate = 0;
    storage.slownessMs = 0;
    // Hosts that are down may stay so for a while, so that the others have to do without them.
    for (const { role, process } of cluster.members.values()) {
      if (!process.isAlive && !role.startsWith("h")) cluster.start(role);
    }
  }

  readonly #harms: Readonly<Record<string, Harm>> = {
    kill: (member, forMs) => this.#options.cluster.kill(member, forMs),
    stall: ({ process }) => {
      process.pause();
      return () => process.resume();
    },
    disconnect: ({ process }) => {
      process.disconnect();
      return () => process.reconnect();
    },
    hold: ({ name }) => this.#options.network.hold(name),
    "cut from the root": ({ name }) => {
      const { network, cluster } = this.#options;
      network.partition([name], [cluster.members.get(ROOT)?.name ?? ""]);
      return () => network.heal();
    },
  };

  readonly #deploys: Readonly<Record<string, Harm>> = {
    stop: ({ process, node }) => process.clock.defer(() => void node?.stop()),
    "isolate, then kill the others": (member) => {
      const { cluster } = this.#options;
      member.process.disconnect();
      return () => {
        for (const other of cluster.hosts) if (other !== member) cluster.kill(other, 2 * LEASE_MS);
        member.process.reconnect();
      };
    },
    replace: ({ role }) => this.#deploy(role),
    "kill and replace": ({ role, process }) => {
      process.kill();
      this.#deploy(role);
    },
  };

  /** During an upgrade most new hosts have the new version. The others are rollbacks. */
  #deploy(role: string): void {
    const { cluster, random } = this.#options;
    if (this.#isUpgrading) cluster.version = 2;
    cluster.start(role, random() < 0.8 ? cluster.version : 1);
  }
}
