/**
 * Real chaos for agreement: a cluster of three servers, PostgreSQL, and six processes that count under locks while processes and servers
 * are killed, stopped and continued. Afterwards no update may be lost, and no token used twice. On Raft they are three, and keep
 * the log themselves.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "fractal-tree";
import { initRaftCluster } from "fractal-tree/raft";
import { GUARD_TABLE, readGuarded } from "fractal-tree/services";
import { seededRandom } from "fractal-tree/testing";
import { type NatsCluster, startNatsCluster } from "../../support/servers/nats-cluster.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { readJournals } from "../process-journal.js";
import { type AgreementFacts, checkAgreement } from "./check.js";
import type { MemberSettings } from "./member.js";
import type { AgreementEvent } from "./records.js";

export interface AgreementOptions {
  /** Folder of the compiled programs, see `compilePrograms`. */
  readonly programs: string;
  readonly engine: MemberSettings["engine"];
  readonly seed: number;
  /** How long there are faults, milliseconds. */
  readonly forMs: number;
  readonly tell: (line: string) => void;
}

export interface AgreementResult extends AgreementFacts {
  readonly faults: Readonly<Record<string, number>>;
  /** The journals, if anything is wrong. */
  readonly folder: string;
}

/** JetStream needs up to so long for a new leader: with a server away all the time, nothing would be decided. */
const ELECTION_MS = 10_000;
/** Share of the faults that wait until counting has gone on; the others fall on top of those under way. */
const AFTER_RECOVERY = 0.6;
/** Share of the faults that stop the root in order. */
const DEPLOYS = 0.25;
/** Two of three are to run most of the time. */
const ENGINES = {
  jetstream: { members: 6, longestMs: 15_000 },
  raft: { members: 3, longestMs: 4_000 },
  memory: { members: 4, longestMs: 15_000 },
};
const CALM_MS = 20_000;
/** All have ended in order by then. */
const END_MS = 60_000;

export async function runAgreement(options: AgreementOptions): Promise<AgreementResult> {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-agreement-"));
  await using cluster = await startNatsCluster(3, { jetstream: options.engine === "jetstream" });
  await using database = await startPostgres(await findPostgres());
  const client = database.connect();
  for (const statement of TABLES) await client.query(statement);
  if (options.engine === "raft")
    await initRaftCluster({ dir: join(folder, "m0"), member: "m0", members: placesOf("raft"), cluster: "chaos" });
  const run = new Run(options, { folder, cluster, database });
  try {
    await run.harm();
    await run.calm();
  } finally {
    run.kill();
  }
  const inTable = Number((await client.query("select count from counter")).rows[0]);
  const rows = Number((await client.query("select count(*) from added")).rows[0]);
  client.close();
  const facts = checkAgreement(readJournals<AgreementEvent>(folder), {
    file: await countIn(folder, "file"),
    claim: await countIn(folder, "claim"),
    sql: inTable,
    rows,
  });
  const violations = [...run.violations, ...facts.violations];
  if (violations.length === 0) await rm(folder, { recursive: true });
  return { ...facts, violations, faults: run.faults, folder };
}

function placesOf(engine: AgreementOptions["engine"]): string[] {
  return Array.from({ length: ENGINES[engine].members }, (_, each) => `m${each}`);
}

async function countIn(folder: string, file: string): Promise<number> {
  return Number(Buffer.from((await readGuarded(join(folder, file))) ?? "0"));
}

interface World {
  readonly folder: string;
  readonly cluster: NatsCluster;
  readonly database: Postgres;
}

class Run {
  readonly faults: Record<string, number> = {};
  readonly violations: string[] = [];
  readonly #options: AgreementOptions;
  readonly #world: World;
  readonly #random: Random;
  readonly #members: ChildProcess[] = [];
  /** Ends of faults that are under way. */
  readonly #ends = new Set<Promise<void>>();
  /** Places whose next process is yet to be started. */
  readonly #killed = new Set<number>();
  #isServerAway = false;
  #names = 0;

  constructor(options: AgreementOptions, world: World) {
    this.#options = options;
    this.#world = world;
    this.#random = seededRandom(options.seed);
    for (let place = 0; place < ENGINES[options.engine].members; place++) this.#start(place);
  }

  async harm(): Promise<void> {
    const startMs = performance.now();
    const { forMs, tell } = this.#options;
    while (performance.now() - startMs < forMs) {
      if (this.#random() < AFTER_RECOVERY) await this.#untilCounted();
      await sleep(500 + this.#random() * 2_500);
      const what = this.#fault();
      this.faults[what] = (this.faults[what] ?? 0) + 1;
      tell(`${Math.round((performance.now() - startMs) / 1_000)} s: ${what}`);
    }
    await Promise.all(this.#ends);
  }

  /** All goes on, and ends in order. */
  async calm(): Promise<void> {
    this.#options.tell("the faults are over");
    await sleep(CALM_MS);
    const done = this.#members.map((member) => once(member, "message"));
    for (const member of this.#members) member.send("end");
    const isDone = await Promise.race([Promise.all(done).then(() => true), sleep(END_MS, false, { ref: false })]);
    if (!isDone) this.violations.push(`not all processes had ended ${END_MS} ms after they were told to`);
  }

  kill(): void {
    for (const member of this.#members) member.kill("SIGKILL");
  }

  /** Faults without a pause would leave few locks granted, and so little to check. */
  async #untilCounted(): Promise<void> {
    const { folder } = this.#world;
    const [before, untilMs] = [await countIn(folder, "file"), performance.now() + 2 * END_MS];
    while ((await countIn(folder, "file")) < before + 3 && performance.now() < untilMs) await sleep(250);
    if (performance.now() >= untilMs) this.violations.push(`counting did not go on within ${2 * END_MS} ms of a fault`);
  }

  #start(place: number): void {
    const { folder, cluster, database } = this.#world;
    const { engine } = this.#options;
    const places = placesOf(engine);
    const own = { engine, places, id: `m${place}-${++this.#names}`, place: `m${place}` };
    const settings: MemberSettings = { ...own, servers: cluster.urls, folder, database: database.folder };
    const program = join(this.#options.programs, "test/chaos/agreement/member.js");
    this.#killed.delete(place);
    this.#members[place] = fork(program, [JSON.stringify(settings)], { execArgv: [] }).on("exit", (code) => {
      if (code !== null) this.violations.push(`${own.id} ended by itself with ${code}`);
    });
  }

  #fault(): string {
    const { members, longestMs } = ENGINES[this.#options.engine];
    const place = Math.floor(this.#random() * members);
    const kind = this.#random();
    const forMs = 100 + this.#random() ** 2 * longestMs;
    if (this.#random() < DEPLOYS) return this.#deploy();
    if (this.#killed.has(place)) return "nothing";
    const isMortal = this.#options.engine !== "memory" || place > 0;
    if (kind < 0.3 && isMortal) return this.#killMember(place, forMs / 4);
    if (kind < 0.7 || this.#isServerAway) return this.#stopMember(place, forMs);
    return this.#harmServer(Math.floor(this.#random() * 3), forMs / 3);
  }

  /** Only the process that leads has a root to stop. */
  #deploy(): string {
    for (const member of this.#members) if (member.connected) member.send("deploy", () => {});
    return "the root stops in order";
  }

  #killMember(place: number, forMs: number): string {
    const member = this.#members[place] as ChildProcess;
    const exited = member.kill("SIGKILL") ? once(member, "exit") : null;
    this.#killed.add(place);
    this.#later(forMs, async () => {
      await exited;
      this.#start(place);
    });
    return "a process is killed";
  }

  #stopMember(place: number, forMs: number): string {
    const member = this.#members[place];
    member?.kill("SIGSTOP");
    this.#later(forMs, async () => void member?.kill("SIGCONT"));
    return "a process stands still";
  }

  /** One at a time: two of three keep the log. */
  #harmServer(index: number, forMs: number): string {
    const server = this.#world.cluster.servers[index];
    const isKilled = this.#random() < 0.6;
    this.#isServerAway = true;
    void server?.kill(isKilled ? "SIGKILL" : "SIGSTOP");
    this.#later(forMs, async () => {
      await (isKilled ? server?.restart() : server?.kill("SIGCONT"));
      await this.#world.cluster.whole();
      await sleep(ELECTION_MS);
      this.#isServerAway = false;
    });
    return isKilled ? "a server is killed" : "a server stands still";
  }

  #later(ms: number, act: () => Promise<void>): void {
    const end = sleep(ms).then(act);
    this.#ends.add(end);
    void end.finally(() => this.#ends.delete(end));
  }
}

const TABLES = [
  GUARD_TABLE,
  "create table counter (count int)",
  "insert into counter values (0)",
  "create table added (token bigint primary key)",
];
