/** The parts of one run, and the moves that its scenario makes with them. */
import { memoryLog } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { seededRandom, SimulatedClock, SimulatedNetwork } from "../../../src/testing/index.js";
import type { Random } from "../../../src/base/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";
import { Callers, type Result } from "./callers.js";
import { Cluster, LEASE_MS, type Member, type Program, ROOT } from "./cluster.js";
import { Database } from "./database.js";
import { Effects } from "./effects.js";
import { Faults } from "./faults.js";
import { History } from "./history.js";
import { type Invariant, Journal, type Problem } from "./journal.js";
import { KeyRetention } from "./key-retention.js";
import { recorderKind } from "./machine.js";
import { drawSettings, type Settings } from "./settings.js";
import { Storage } from "./storage.js";
import { Workload } from "./workload.js";

export interface Scenario {
  readonly name: string;
  /** The settings that the scenario depends on. The others are random. */
  settings(random: Random): Partial<Settings>;
  /** Begins when the first calls have been made. Afterwards the faults end, and all pending work must finish. */
  play(stage: Stage): Promise<void>;
}

/** How long anything may take once the faults have ended. It is less than the minute after which a shard purges keys. */
export const CALM_MS = 40_000;
/** What a call may end with when nothing fails. `Callers` checks that each such error is true. */
const HARMLESS: ReadonlySet<Result> = new Set(["answered", "ACTOR_PAUSED", "ACTOR_DONE", "ACTOR_NOT_FOUND"]);

export class Stage {
  /** The longest time from the end of the faults until no work was pending. */
  recoveryMs = 0;
  readonly clock = new SimulatedClock();
  readonly journal = new Journal(this.clock);
  readonly random: Random;
  readonly settings: Settings;
  readonly history: History;
  readonly database: Database;
  readonly storage: Storage;
  readonly effects: Effects;
  readonly cluster: Cluster;
  readonly callers: Callers;
  readonly workload: Workload;
  readonly faults: Faults;

  constructor(seed: number, scenario: Scenario) {
    const { clock, journal } = this;
    const random = (this.random = seededRandom(2 * seed + 1));
    const settings = (this.settings = drawSettings(random, scenario.settings(random)));
    const { shards, retention, maxPayloadBytes, isDeleting } = settings;
    const network = new SimulatedNetwork({ clock, random: seededRandom(2 * seed), maxPayloadBytes });
    const keys = new KeyRetention(clock, journal, retention.keysMs);
    const history = (this.history = new History(journal, { doneMs: retention.doneMs, maxPayloadBytes }));
    const database = (this.database = new Database({ clock, random, journal, history, keys, shards }));
    const storage = (this.storage = new Storage(database));
    const effects = (this.effects = new Effects(history, journal, database, settings.kind.promisesMax));
    // The other seeds keep hosts without a machine, as most hosts are.
    const hostMachine = seed % 3 === 0 ? effects.listener() : undefined;
    const program: Program = {
      hostMachine,
      hosting: (process) => hosting(memoryLog({ clock: process.clock })),
      kind: (member, node) => {
        const isListening = hostMachine !== undefined && node.path !== ROOT;
        const crash = (): void => this.cluster.kill(member, 10);
        const environment = effects.of({ name: member.name, node, isListening, crash });
        return recorderKind(environment, member.version, settings);
      },
    };
    const cluster = (this.cluster = new Cluster({ clock, network, random, journal, storage, program, settings }));
    const callers = (this.callers = new Callers(history, journal, settings));
    this.workload = new Workload({ random, history, effects, cluster, isDeleting, callers });
    this.faults = new Faults({ clock, network, random, journal, storage, cluster });
    journal.note(`scenario ${scenario.name}: ${JSON.stringify(settings)}`);
  }

  get client(): Member {
    return this.cluster.clients[0] as Member;
  }

  pick<Item>(items: readonly Item[]): Item {
    return pick(this.random, items);
  }

  async start(): Promise<void> {
    for (const role of [ROOT, "h0", "h1", "c0", ...this.pick([[], ["h2"], ["c1"]])]) this.cluster.start(role);
    await this.clock.advance(this.pick([0, 200, 200]));
    this.workload.begin();
  }

  /** Makes random calls, or does what `act` does, and now and then a harm instead. */
  async shake(acts: number, harmRate: number, act = (): void => this.workload.act()): Promise<void> {
    for (let count = 0; count < acts && this.journal.broken.length === 0; count++) {
      await this.clock.advance(this.random() * this.pick([0, 0, 5, 50, 400]));
      if (this.random() >= harmRate) act();
      else {
        this.faults.harm();
        if (this.random() < 0.2) await this.clock.advance(LEASE_MS * (1 + this.random() / 2));
      }
    }
  }

  /** Ends the faults and the pauses of actors, and waits for all that is pending. */
  async heal(): Promise<void> {
    const endedAtMs = this.clock.now();
    this.faults.end();
    for (const host of this.cluster.hosts) if (host.version < this.cluster.version) this.replace(host);
    await this.finishWork();
    await this.endPauses();
    this.recoveryMs = Math.max(this.recoveryMs, this.clock.now() - endedAtMs);
  }

  /** Waits for all that has to happen without a call. */
  finishWork(): Promise<void> {
    return this.eventually(() => this.#unfinished());
  }

  /** A failed migration waits for the next version. */
  async endPauses(): Promise<void> {
    const resumed = new Map<string, number>();
    await this.eventually(() => {
      for (const [id, { row }] of this.history.actors) {
        if (row.status !== "paused" || (this.cluster.version === 2 && row.note?.includes("migrate"))) continue;
        if (resumed.get(id) !== row.revision) {
          void this.workload
            .endPause(this.client, id)
            .then((result) => result === "ACTOR_OVERLOADED" && resumed.delete(id));
        }
        resumed.set(id, row.revision);
        return ["contained-failure", `${id} stays paused: ${row.note}`];
      }
      return this.#unfinished();
    });
  }

  /** Replaces each host in turn by one with the cluster's version, and calls `meanwhile` every 20 to 40 ms. */
  async deploy(meanwhile: () => void = () => {}): Promise<void> {
    const { cluster, clock } = this;
    this.journal.note(`rolling deploy of version ${cluster.version}`);
    for (const old of cluster.hosts) {
      const next = this.replace(old);
      let actAtMs = 0;
      await this.eventually(() => {
        if (clock.now() >= actAtMs) {
          actAtMs = clock.now() + 20 + this.random() * 20;
          meanwhile();
        }
        const isReplaced = !old.process.isAlive && cluster.members.get(next.role)?.node?.state === "SYNCHRONIZED";
        return isReplaced ? null : ["heals", `${next.name} does not replace ${old.name}`];
      });
    }
  }

  /** The successor has the same path or a new one. */
  replace(old: Member): Member {
    if (this.random() < 0.5) return this.cluster.start(old.role);
    this.cluster.retire(old);
    return this.cluster.start(`${old.role}n`);
  }

  async expectHarmless(call: Promise<Result>, when: string, invariant: Invariant = "heals"): Promise<void> {
    const result = await call;
    if (!HARMLESS.has(result)) this.journal.violated(invariant, `a call failed with ${result} ${when}`);
  }

  async settle(call: Promise<unknown>): Promise<void> {
    let isSettled = false;
    void call.then(() => (isSettled = true));
    await this.clock.runUntil(() => isSettled, { withinMs: CALM_MS });
  }

  /** Lets time pass until there is no problem. A run that has broken an invariant goes no further. */
  async eventually(problem: () => Problem): Promise<void> {
    const untilMs = this.clock.now() + CALM_MS;
    while (this.journal.broken.length === 0) {
      const found = problem();
      if (found === null) return;
      if (this.clock.now() >= untilMs) this.journal.violated(...found);
      await this.clock.advance(20);
    }
  }

  #unfinished(): Problem {
    const stored = this.history.unfinished(this.cluster.version);
    return stored ?? this.effects.unfinished() ?? this.workload.unanswered() ?? this.#unowned();
  }

  /** Each shard must be open on exactly one host, which must have the latest claim. */
  #unowned(): Problem {
    const { hosts } = this.cluster;
    const down = hosts.find(({ process }) => !process.isAlive);
    if (down !== undefined) return ["heals", `${down.name} is not started again`];
    const open = hosts.map(({ host }) => host?.status()[0]?.shards ?? []);
    for (let shard = 0; shard < this.settings.shards; shard++) {
      const owners = hosts.filter((_, place) => open[place]?.includes(shard)).map(({ name }) => name);
      const claimant = this.database.latest.get(shard)?.connection.name;
      if (owners.length === 1 && owners[0] === claimant) continue;
      return ["heals", `shard ${shard} is open on [${owners.join(", ")}], and ${claimant} claimed it last`];
    }
    return null;
  }
}
