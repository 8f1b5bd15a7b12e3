/** One seed: candidates that decide, die, stand still and are cut off, and what must hold after every step. */
import { elect, type Random, type Tables, type Term } from "../../../src/index.js";
import { seededRandom, SimulatedClock, type SimulatedHost, SimulatedNetwork } from "../../../src/testing/index.js";
import { type Connection, simulatedLog } from "./simulated-log.js";
import { SimulatedServer } from "./simulated-server.js";
import { Truth } from "./truth.js";

export interface LogRunResult {
  /** What was broken first; null for nothing. */
  readonly broken: string | null;
  readonly steps: number;
  readonly decisions: number;
  readonly terms: number;
  readonly snapshots: number;
  readonly recoveryMs: number;
}

const CANDIDATES = 3;
const FAULTS_MS = 120_000;
/** Until one holds the log again after all faults are over. */
const RECOVERY_MS = 15_000;
const DRIFT = 0.02;

/** Has the state depend on its order, so that any difference between two holders shows. */
function witness(tables: Tables): string {
  let text = "";
  for (const [key, value] of tables.entries("t")) text += `${key}=${String(value)};`;
  return text;
}

class Process {
  readonly host: SimulatedHost;
  readonly connection: Connection = { cutUntilMs: 0 };
  term: Term | null = null;

  constructor(host: SimulatedHost) {
    this.host = host;
  }
}

export class LogRun {
  /** What happened, the latest last. */
  readonly journal: string[] = [];
  readonly #random: Random;
  readonly #clock = new SimulatedClock();
  readonly #network: SimulatedNetwork;
  readonly #server: SimulatedServer;
  readonly #truth: Truth;
  readonly #processes: Process[] = [];
  readonly #hasSlowCommits: boolean;
  #broken: string | null = null;
  #decisions = 0;
  #names = 0;
  /** The largest token that a client was given. */
  #token = 0;
  /** Decisions that were answered, and such that certainly do not count. */
  readonly #answered = new Set<string>();
  readonly #refused = new Set<string>();
  /** Streams lose what they had when they are made anew or restored. */
  #hasLost = false;

  constructor(seed: number) {
    this.#hasSlowCommits = seed % 2 === 1;
    this.#random = seededRandom(seed * 2 + 1);
    this.#network = new SimulatedNetwork({ clock: this.#clock, random: seededRandom(seed * 2) });
    this.#truth = new Truth(this);
    this.#server = new SimulatedServer(this.#clock, this.#random, this.#truth);
  }

  /** Who decides has seen the state as it was just before. */
  deciding(by: string, tables: Tables): () => void {
    const seen = witness(tables);
    return () => {
      const told = tables.get("witness", "state");
      if (told !== seen) this.breaks(`${by} decided on ${String(told)}, but the state was ${seen}`);
    };
  }

  breaks(what: string): void {
    this.#broken ??= `${Math.round(this.#clock.now())} ms: ${what}`;
  }

  #note(what: string): void {
    if (this.#broken === null) this.journal.push(`${Math.round(this.#clock.now())} ${what}`);
  }

  async run(faultsMs = FAULTS_MS): Promise<LogRunResult> {
    for (let i = 0; i < CANDIDATES; i++) this.#start(i);
    const canLose = this.#random() < 0.4;
    while (this.#clock.now() < faultsMs && this.#broken === null) {
      this.#harm(canLose);
      if (this.#hasSlowCommits && this.#random() < 0.15) this.#note(this.#server.slowDown(this.#random() * 30_000));
      await this.#watch(this.#random() * 8_000);
    }
    this.#restart(
      Math.max(
        0,
        this.#processes.findIndex((each) => each === this.#sure[0]),
      ),
    );
    const healedMs = this.#clock.now();
    this.#server.isCalm = true;
    this.#server.commitMs = 0;
    for (const process of this.#processes) this.#heal(process);
    await this.#clock.runUntil(() => this.#check() || this.#sure.length === 1, { withinMs: RECOVERY_MS });
    const recoveryMs = this.#clock.now() - healedMs;
    if (this.#sure.length !== 1) this.breaks("nobody leads although all is well again");
    await this.#watch(2_000);
    this.#checkOutcomes();
    this.#truth.checkFrom(this.#server.first);
    const { terms, snapshots } = this.#truth;
    return { broken: this.#broken, steps: this.#clock.steps, decisions: this.#decisions, terms, snapshots, recoveryMs };
  }

  async #watch(ms: number): Promise<void> {
    const untilMs = this.#clock.now() + ms;
    await this.#clock.runUntil(() => this.#check(), { withinMs: ms });
    if (this.#broken === null) await this.#clock.advance(untilMs - this.#clock.now());
  }

  get #sure(): readonly Process[] {
    return this.#processes.filter(({ term, host }) => host.isAlive && term?.isSure === true);
  }

  /** What must hold after every step. */
  #check(): boolean {
    const sure = this.#sure;
    if (sure.length > 1)
      this.breaks(`two are sure: ${sure.map(({ host, term }) => `${host.name} of ${term?.number}`).join(", ")}`);
    const [holder] = sure;
    const isKnown = this.#hasLost || holder === undefined || holder.term?.number === this.#truth.place.term;
    if (!isKnown)
      this.breaks(
        `${holder?.host.name} is sure of term ${holder?.term?.number}, the log is at ${this.#truth.place.term}`,
      );
    return this.#broken !== null;
  }

  #start(place: number): void {
    const clockRate = 1 + (this.#random() - 0.5) * DRIFT * 0.98;
    const wallSkewMs = (this.#random() - 0.5) * 2_000;
    const process = new Process(this.#network.host(`p${place}-${this.#names++}`, { clockRate, wallSkewMs }));
    this.#processes[place] = process;
    this.#stand(process).catch((error: unknown) => this.breaks(String(error)));
  }

  async #stand(process: Process): Promise<void> {
    const { host, connection } = process;
    const { clock, random } = host;
    const log = simulatedLog(this.#server, host, connection);
    const snapshotEvery = 5 + Math.floor(this.#random() * 60);
    for await (const term of elect("x", { log, clock, random, id: host.name, snapshotEvery })) {
      process.term = term;
      this.#note(`${host.name} leads in term ${term.number}`);
      await this.#lead(term, host);
    }
  }

  /** Decides now and then, until the term is over or it has had enough. */
  async #lead(term: Term, host: SimulatedHost): Promise<void> {
    const present = { isOver: false };
    void term.ended.then(() => (present.isOver = true));
    const patience = this.#random() < 0.3 ? this.#random() * 20 : Infinity;
    for (let i = 0; i < patience && !present.isOver; i++) {
      for (let burst = this.#random() * 4; burst > 0; burst--) void this.#decide(term);
      await new Promise<void>((resolve) => void host.clock.setTimeout(resolve, this.#random() * 400));
    }
  }

  async #decide(term: Term): Promise<void> {
    const id = `d${this.#names++}`;
    const [before, slot, isDeletion] = [this.#token, `k${Math.floor(this.#random() * 12)}`, this.#random() < 0.3];
    try {
      const token = await term.decide((tables, facts) => ({
        changes: [
          { table: "witness", key: "state", value: witness(tables) },
          { table: "t", key: slot, ...(!isDeletion && { value: id }) },
          { table: "all", key: id, value: 1 },
        ],
        result: facts.token(),
      }));
      this.#decisions++;
      this.#answered.add(id);
      if (token <= before) this.breaks(`token ${token} was given after ${before}`);
      this.#token = Math.max(this.#token, token);
    } catch (error) {
      if ((error as { readonly status?: unknown }).status === "notStarted") this.#refused.add(id);
    }
  }

  #harm(canLose: boolean): void {
    const place = Math.floor(this.#random() * CANDIDATES);
    const process = this.#processes[place] as Process;
    const forMs = this.#random() < 0.6 ? this.#random() * 2_000 : this.#random() * 30_000;
    const kind = this.#random();
    if (kind < 0.65)
      this.#note(`${process.host.name} is ${kind < 0.35 ? "paused" : "cut off"} for ${Math.round(forMs)} ms`);
    if (kind < 0.35) process.host.pause(forMs);
    else if (kind < 0.65) process.connection.cutUntilMs = this.#clock.now() + forMs;
    else if (kind < 0.85) this.#restart(place);
    else if (canLose) this.#lose();
  }

  #restart(place: number): void {
    this.#note(`${this.#processes[place]?.host.name} is killed`);
    this.#processes[place]?.host.kill();
    this.#start(place);
  }

  /** Nobody can know that somebody held a log that says that nobody does: docs/concepts/guarantees.md names this limit. */
  #lose(): void {
    this.#hasLost = true;
    const last = this.#server.last - Math.floor(this.#random() * 60);
    if (this.#random() < 0.5) this.#server.remake();
    else if (this.#truth.isHeldAt(last)) this.#server.rewind(last);
    this.#note(`the log now ends at record ${this.#server.last}, in term ${this.#truth.place.term}`);
  }

  #heal({ host, connection }: Process): void {
    host.resume();
    connection.cutUntilMs = 0;
  }

  /** What was answered is there, and what was refused is not. */
  #checkOutcomes(): void {
    const { tables } = this.#truth.replica;
    const isThere = (id: string): boolean => tables.get("all", id) !== undefined;
    // Who saw that another one leads was right, but that may be among what was lost.
    if (this.#hasLost) return;
    const wrong = [...this.#refused].find(isThere);
    if (wrong !== undefined) this.breaks(`${wrong} was told not to count, and does`);
    const lost = [...this.#answered].find((id) => !isThere(id));
    if (lost !== undefined) this.breaks(`${lost} was answered and is lost`);
  }
}
