/**
 * One seed. Callers use a few actors on two or three hosts while processes, the network and the storage fail. Then the
 * faults end: all pending work must finish unprompted, a rolling deploy must lose no call, and the hosts must rest.
 */
import { seededRandom, SimulatedClock, SimulatedNetwork } from "../../../src/testing/index.js";
import type { Random } from "../../../src/time/clock.js";
import type { SeedReport } from "../../simulation/seed-worker.js";
import { pick } from "../../workflows/simulation/dags.js";
import { Callers, type Result } from "./callers.js";
import { Cluster, LEASE_MS, type Member, ROOT } from "./cluster.js";
import { Effects } from "./effects.js";
import { Faults } from "./faults.js";
import { History } from "./history.js";
import { type Invariant, Journal } from "./journal.js";
import { KeyRetention } from "./key-retention.js";
import { Storage } from "./storage.js";
import { Workload } from "./workload.js";

const ACTS = 32;
/** How long anything may take once the faults have ended. It is less than the minute after which a shard purges keys. */
const CALM_MS = 40_000;
/** A shard purges its keys a minute after its claim. It may still move when a host that was stopping starts again. */
const PURGE_MS = 65_000 + CALM_MS;
/** How many events are sent to see that they pass neither the root nor wait for a failing actor. */
const PROBES = 12;
const PROBE_ROUNDS = 6;
const PROBE_MS = 100;
/** What a call may end with when nothing fails. `Callers` checks that each such error is true. */
const HARMLESS: ReadonlySet<Result> = new Set(["answered", "ACTOR_PAUSED", "ACTOR_DONE", "ACTOR_NOT_FOUND"]);

type Problem = readonly [Invariant, string] | null;

export class ActorsRun {
  readonly journal: Journal;
  readonly #seed: number;
  readonly #clock = new SimulatedClock();
  readonly #random: Random;
  readonly #history: History;
  readonly #storage: Storage;
  readonly #cluster: Cluster;
  readonly #callers: Callers;
  readonly #workload: Workload;
  readonly #faults: Faults;

  constructor(seed: number) {
    const [clock, random] = [this.#clock, seededRandom(2 * seed + 1)];
    const network = new SimulatedNetwork({ clock, random: seededRandom(2 * seed) });
    const journal = new Journal(clock);
    const isDeleting = random() < 0.4;
    const doneMs = isDeleting ? pick(random, [0, 100, 1_500, undefined]) : undefined;
    // The first purge, after a minute, comes after the shorter time and before the longer one.
    const retention = { keysMs: pick(random, [45_000, 120_000]), ...(doneMs !== undefined && { doneMs }) };
    const keys = new KeyRetention(clock, journal, retention.keysMs);
    const history = new History(journal, doneMs);
    const effects = new Effects(history, journal);
    const storage = new Storage({ clock, random, journal, history, keys, shards: pick(random, [1, 2, 3, 4]) });
    const limits = { idleMs: pick(random, [1, 100, 400]), maxAwake: pick(random, [1, 100]), retention };
    const unmigratable = pick(random, ["a", null]);
    const cluster = new Cluster({ clock, network, random, journal, storage, effects, unmigratable, ...limits });
    this.journal = journal;
    this.#seed = seed;
    this.#random = random;
    this.#history = history;
    this.#storage = storage;
    this.#cluster = cluster;
    this.#callers = new Callers(history, journal);
    this.#workload = new Workload({ random, history, effects, cluster, isDeleting, callers: this.#callers });
    this.#faults = new Faults({ clock, network, random, journal, storage, cluster });
  }

  async run(): Promise<SeedReport> {
    await this.#start();
    await this.#shake();
    const healedAtMs = this.#clock.now();
    await this.#heal();
    const recoveryMs = this.#clock.now() - healedAtMs;
    // These are costly and depend little on the faults, so only some seeds have them.
    if (this.#random() < 0.3) await this.#deploy();
    else if (this.#random() < 0.2) await this.#probe();
    await this.#rest();
    if (this.#random() < 0.04) await this.#awaitPurge();
    const { broken } = this.journal;
    const { processes, members } = this.#cluster;
    const counts = { steps: this.#clock.steps, calls: this.#callers.calls, handovers: processes - members.size };
    return { seed: this.#seed, broken: broken.slice(0, 3), nodes: members.size, recoveryMs, ...counts };
  }

  async #start(): Promise<void> {
    const roles = [ROOT, "h0", "h1", "c0", ...pick(this.#random, [[], ["h2"], ["c1"]])];
    for (const role of roles) this.#cluster.start(role);
    await this.#clock.advance(pick(this.#random, [0, 200, 200]));
    this.#workload.begin();
  }

  async #shake(): Promise<void> {
    this.#faults.begin();
    const harmRate = pick(this.#random, [0.05, 0.1, 0.2]);
    for (let count = 0; count < ACTS && this.journal.broken.length === 0; count++) {
      await this.#clock.advance(this.#random() * pick(this.#random, [0, 0, 5, 50, 400]));
      if (this.#random() >= harmRate) this.#workload.act();
      else {
        this.#faults.harm();
        if (this.#random() < 0.2) await this.#clock.advance(LEASE_MS * (1 + this.#random() / 2));
      }
    }
  }

  async #heal(): Promise<void> {
    const cluster = this.#cluster;
    this.#faults.end();
    for (const host of cluster.hosts) if (host.version < cluster.version) this.#replace(host);
    await this.#eventually(() => this.#history.unfinished() ?? this.#workload.unanswered() ?? this.#unowned());
    await this.#finishWork();
  }

  /** Ends the pauses of actors, and waits for all that is pending. A failed migration waits for the next version. */
  async #finishWork(): Promise<void> {
    const resumed = new Map<string, number>();
    await this.#eventually(() => {
      for (const [id, { row }] of this.#history.actors) {
        if (row.status !== "paused" || (this.#cluster.version === 2 && row.note?.includes("migrate"))) continue;
        if (resumed.get(id) !== row.revision) this.#workload.endPause(this.#client, id);
        resumed.set(id, row.revision);
        return ["contained-failure", `${id} stays paused: ${row.note}`];
      }
      return this.#history.unfinished() ?? this.#workload.unanswered() ?? this.#unowned();
    });
  }

  /** Replaces each host in turn under load, with the next version if there has been an upgrade or by chance. */
  async #deploy(): Promise<void> {
    const cluster = this.#cluster;
    if (cluster.version === 2 || this.#random() < 0.3) cluster.version = 3;
    this.journal.note(`rolling deploy of version ${cluster.version}`);
    for (const old of cluster.hosts) {
      const next = this.#replace(old);
      let sendAtMs = 0;
      await this.#eventually(() => {
        if (this.#clock.now() >= sendAtMs) {
          sendAtMs = this.#clock.now() + 20 + this.#random() * 20;
          void this.#expectHarmless(this.#workload.add(this.#client), "during a rolling deploy");
        }
        const isReplaced = !old.process.isAlive && cluster.members.get(next.role)?.node?.state === "SYNCHRONIZED";
        return isReplaced ? null : ["heals", `${next.name} does not replace ${old.name}`];
      });
    }
    await this.#finishWork();
  }

  /** The successor has the same path or a new one. */
  #replace(old: Member): Member {
    if (this.#random() < 0.5) return this.#cluster.start(old.role);
    this.#cluster.retire(old);
    return this.#cluster.start(`${old.role}n`);
  }

  /** After a fault, a caller goes through the tree for some time before it tries the direct route again. */
  async #probe(): Promise<void> {
    for (let round = 0; round < PROBE_ROUNDS; round++) {
      if ((await this.#rootMessagesForProbes()) < PROBES) return;
      await this.#clock.advance(1_000 * 2 ** round);
    }
    this.journal.violated("heals", "the root sends messages for each event");
  }

  async #rootMessagesForProbes(): Promise<number> {
    const { ids } = this.#workload;
    for (const id of [...ids, ...ids]) await this.#settle(this.#callers.get(this.#client, id, CALM_MS));
    const before = this.#cluster.rootMessages;
    for (let count = 0; count < PROBES; count++) {
      const sentAtMs = this.#clock.now();
      this.#workload.fail(this.#client, "a");
      await this.#settle(this.#expectHarmless(this.#workload.add(this.#client, "b"), "at rest"));
      const tookMs = this.#clock.now() - sentAtMs;
      if (tookMs > PROBE_MS)
        this.journal.violated("contained-failure", `an event took ${tookMs} ms beside a failing one`);
    }
    return this.#cluster.rootMessages - before;
  }

  async #rest(): Promise<void> {
    this.#workload.end();
    await this.#eventually(() => {
      for (const { name, host } of this.#cluster.hosts) {
        const { awake = 0, pending = 0, invocations = 0, outbox = 0 } = host?.status()[0] ?? {};
        if (awake + pending + invocations + outbox === 0) continue;
        return ["heals", `${name} does not rest: ${JSON.stringify({ awake, pending, invocations, outbox })}`];
      }
      return this.#history.unfinished();
    });
    this.#callers.checkRejected();
  }

  /** The storage checks each purge. */
  async #awaitPurge(): Promise<void> {
    const { keys, shards } = this.#storage.options;
    if (this.journal.broken.length > 0) return;
    if (await this.#clock.runUntil(() => keys.purged.size === shards, { withinMs: PURGE_MS })) return;
    this.journal.violated("retention", "a shard does not purge its keys");
  }

  /** Each shard must be open on exactly one host, which must have the latest claim. */
  #unowned(): Problem {
    const { hosts } = this.#cluster;
    const down = hosts.find(({ process }) => !process.isAlive);
    if (down !== undefined) return ["heals", `${down.name} is not started again`];
    const open = hosts.map(({ host }) => host?.status()[0]?.shards ?? []);
    for (let shard = 0; shard < this.#storage.options.shards; shard++) {
      const owners = hosts.filter((_, place) => open[place]?.includes(shard)).map(({ name }) => name);
      const claimant = this.#storage.latest.get(shard)?.connection.name;
      if (owners.length === 1 && owners[0] === claimant) continue;
      return ["heals", `shard ${shard} is open on [${owners.join(", ")}], and ${claimant} claimed it last`];
    }
    return null;
  }

  get #client(): Member {
    return this.#cluster.clients[0] as Member;
  }

  async #expectHarmless(call: Promise<Result>, when: string): Promise<void> {
    const result = await call;
    if (!HARMLESS.has(result)) this.journal.violated("heals", `a send failed with ${result} ${when}`);
  }

  async #settle(call: Promise<unknown>): Promise<void> {
    let isSettled = false;
    void call.then(() => (isSettled = true));
    await this.#clock.runUntil(() => isSettled, { withinMs: CALM_MS });
  }

  /** Lets time pass until there is no problem. A run that has broken an invariant goes no further. */
  async #eventually(problem: () => Problem): Promise<void> {
    const untilMs = this.#clock.now() + CALM_MS;
    while (this.journal.broken.length === 0) {
      const found = problem();
      if (found === null) return;
      if (this.#clock.now() >= untilMs) this.journal.violated(...found);
      await this.#clock.advance(20);
    }
  }
}
