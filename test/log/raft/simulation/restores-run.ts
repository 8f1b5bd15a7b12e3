/**
 * One seed of a restore that was run on several machines. The members start at different times, crash and are cut off. No member
 * may ever read another history's data. Once the network works, one history is confirmed, and an operator who follows the
 * members' advice completes its cluster.
 */
import { elect } from "../../../../src/log/elect.js";
import { historyOf } from "../../../../src/log/raft/identity.js";
import { pick } from "../../../coordination/simulation/stage.js";
import { Cluster, type Started } from "./cluster.js";
import type { RunResult } from "./core-run.js";
import { restoredDisk } from "./restored-disk.js";
import { SimulatedDisk } from "./simulated-disk.js";

const FAULTS = 6;
const SETTLING_MS = 2_000;

export class RestoresRun {
  readonly #cluster: Cluster;
  readonly #members: readonly [string, ...string[]];
  readonly #journal: string[] = [];
  /** The cluster id in each member's configuration. */
  readonly #ids = new Map<string, string>();
  /** The value that each history restored. */
  readonly #values = new Map<number | undefined, string>();
  #broken: RunResult["broken"] = null;
  #reads = 0;

  constructor(seed: number) {
    this.#cluster = new Cluster(seed);
    this.#members = this.#cluster.random() < 0.7 ? ["a", "b", "c"] : ["a", "b", "c", "d", "e"];
    this.#cluster.options = { members: this.#members };
  }

  async run(): Promise<RunResult> {
    const { random, network, clock } = this.#cluster;
    network.setFaults({
      drop: random() ** 3 * 0.2,
      duplicate: random() * 0.2,
      maxDelayMs: 2 + random() ** 3 * 60,
      reorder: true,
    });
    await this.#restore();
    for (let count = 0; count < FAULTS; count++) await this.#harm();
    network.setFaults({});
    await clock.advance(SETTLING_MS);
    const healedMs = clock.now();
    await this.#complete().catch((error: unknown) => this.#breaks("recovery", String(error)));
    const totals = { steps: clock.steps, operations: this.#reads, terms: this.#reads };
    return { ...totals, broken: this.#broken, recoveryMs: clock.now() - healedMs, journal: this.#journal };
  }

  async #restore(): Promise<void> {
    const { random, clock } = this.#cluster;
    const hasOneId = random() < 0.6;
    for (const [place, member] of this.#members.entries()) {
      const isRestored = place < 2 || random() < 0.5;
      const cluster = hasOneId || !isRestored ? "shop" : `shop${"-2".repeat(place)}`;
      const history = { id: place + 1, term: pick(random, 1, 2, 3), createdMs: pick(random, 1, 2) };
      const disk = isRestored
        ? restoredDisk(random, { member, members: this.#members, cluster, history, value: member })
        : undefined;
      this.#ids.set(member, cluster);
      this.#values.set(history.id, member);
      this.#note(`${member} starts in ${cluster}, ${isRestored ? "restored" : "empty"}`);
      if (random() < 0.3) this.#cluster.network.partition([member], this.#members);
      this.#start(member, disk);
      await clock.advance(random() ** 3 * 1_000);
    }
  }

  async #harm(): Promise<void> {
    const { random, network, clock, started } = this.#cluster;
    const name = pick(random, ...this.#members);
    const fault = pick(random, "restarts", "is cut off", "is deaf", "has its messages held back");
    this.#note(`${name} ${fault}`);
    if (fault === "restarts") started.get(name)?.host.kill();
    if (fault === "is cut off") network.partition([name], this.#members);
    if (fault === "is deaf") network.cut(this.#members, [name]);
    const release = fault === "has its messages held back" ? network.hold(name) : null;
    await clock.advance(random() * 800);
    release?.();
    network.heal();
    if (fault === "restarts") this.#start(name);
  }

  /** Does what the errors and warnings say. */
  async #complete(): Promise<void> {
    const all = [...this.#cluster.started.values()];
    const confirmed = all.filter(({ member }) => member.isRunning && member.isConfirmed);
    const [winner] = confirmed;
    if (winner === undefined || confirmed.some((each) => idOf(each) !== idOf(winner)))
      return this.#breaks("one history", `confirmed are: ${confirmed.map(({ name }) => name).join()}`);
    this.#note(`${winner.name} continues`);
    for (const { name } of all.filter((each) => !confirmed.includes(each))) {
      this.#ids.set(name, this.#ids.get(winner.name) as string);
      this.#start(name, new SimulatedDisk(this.#cluster.random));
    }
    const isComplete = (): boolean => this.#reads > 0 && winner.member.rosterGroup.isInShape;
    if (!(await this.#cluster.clock.runUntil(isComplete, { withinMs: 20_000 })))
      this.#breaks("recovery", "the cluster does not become complete");
  }

  #start(name: string, disk?: SimulatedDisk): void {
    const started = this.#cluster.start(name, { cluster: this.#ids.get(name) as string }, disk);
    void started.log.ended.then(({ reason, message }) => {
      this.#note(`${name} has ended: ${reason}`);
      if (!message.includes("was superseded")) this.#breaks("a sound member goes on", message);
    });
    // A term or the member may end at any time.
    this.#read(started).catch(() => {});
  }

  async #read(started: Started): Promise<void> {
    const { log, name: id, host } = started;
    for await (const term of elect("x", { log, id, clock: host.clock, random: host.random })) {
      const value = await term.decide((tables) => ({ result: tables.get("t", "k") }));
      this.#reads++;
      if (value !== this.#values.get(idOf(started))) this.#breaks("no merge", `${id} has read ${String(value)}`);
      await term.ended;
    }
  }

  #note(what: string): void {
    if (this.#broken === null) this.#journal.push(`${Math.round(this.#cluster.clock.now())} ${what}`);
  }

  #breaks(invariant: string, what: string): void {
    this.#broken ??= { invariant, what, atMs: Math.round(this.#cluster.clock.now()) };
  }
}

function idOf({ member }: Started): number | undefined {
  return historyOf(member.links.identity)?.id;
}
