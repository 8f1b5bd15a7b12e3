/**
 * One seed of actors that invoke tasks and workflows. Hosts and the root fail, and cancels race results.
 * Afterwards each job must end as its actor wanted, and the services must keep nothing of it.
 * Results race time limits and posts. Some runs end with a restore of the actors or of the log, after which no actor may
 * wait for nothing.
 */
import { actorKind } from "../../../../src/actors.js";
import { sleep } from "../../../../src/base/async/sleep.js";
import { createNode, type Node } from "../../../../src/index.js";
import { codeOf } from "../../../../src/base/mishaps.js";
import { hosting, tasks } from "../../../../src/services.js";
import { seededRandom, SimulatedClock, type SimulatedHost, SimulatedNetwork } from "../../../../src/testing/index.js";
import type { Random } from "../../../../src/base/time/clock.js";
import { workflows, type WorkflowsOptions } from "../../../../src/workflows.js";
import { simulatedLog } from "../../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../../log/simulation/simulated-server.js";
import type { SeedReport } from "../../../simulation/seed-worker.js";
import { pick } from "../../../workflows/simulation/dags.js";
import { MemoryInbox } from "../../memory-inbox.js";
import { Cluster, type Member, type Program, ROOT, SKEW_MS } from "../cluster.js";
import { Database } from "../database.js";
import { Faults } from "../faults.js";
import { Journal, type Problem } from "../journal.js";
import { KeyRetention } from "../key-retention.js";
import { KIND } from "../machine.js";
import { Storage } from "../storage.js";
import { Commits, type CommittedJob } from "./commits.js";
import { type Job, jobsMachine } from "./machine.js";
import { Races } from "./races.js";
import { Workers } from "./workers.js";

const IDS = ["a", "b", "c"];
const ACTS = 14;
const CALM_MS = 60_000;
const WAIT = { timeoutMs: 10_000 };
/** The services forget at once what no actor holds. */
const TASKS = { endedMax: 1, endedMs: 50, deadMs: 50, interruptionsMax: 1_000 };
const RUNS: WorkflowsOptions = { retention: { endedMax: 0 }, interruptionsMax: 1_000, drainMs: 100, onError: () => {} };
const ignore = (): void => {};

export class HandoffsRun {
  readonly journal: Journal;
  readonly #seed: number;
  readonly #clock = new SimulatedClock();
  readonly #random: Random;
  readonly #network: SimulatedNetwork;
  readonly #commits: Commits;
  readonly #workers: Workers;
  readonly #cluster: Cluster;
  readonly #faults: Faults;
  readonly #database: Database;
  readonly #server: SimulatedServer;
  readonly #races: Races;
  readonly #inbox: MemoryInbox | undefined;
  /** The part that is restored from an earlier time, if any. */
  readonly #restored: "actors" | "log" | null;
  readonly #services: readonly ("task" | "run")[];
  /** The root has room for two tasks, so starts wait. Then every job ends by itself. */
  readonly #isFull: boolean;
  /** How often the step that applies a job's outcome is still to fail. */
  readonly #failures = new Map<string, number>();
  #calls = 0;
  #workerProcess: SimulatedHost | undefined;

  constructor(seed: number) {
    const clock = this.#clock;
    const random = (this.#random = seededRandom(2 * seed + 1));
    const journal = (this.journal = new Journal(clock));
    const network = (this.#network = new SimulatedNetwork({ clock, random: seededRandom(2 * seed) }));
    const races = (this.#races = new Races(clock, journal));
    const history = (this.#commits = new Commits(journal, races));
    const keys = new KeyRetention(clock, journal, Infinity);
    const shards = pick(random, [1, 2]);
    this.#seed = seed;
    this.#services = pick(random, [["task"], ["task"], ["run"], ["task", "run"]] as const);
    this.#isFull = random() < 0.2;
    this.#restored = pick(random, [null, null, null, "actors", "log"] as const);
    const inbox = (this.#inbox = random() < 0.6 ? new MemoryInbox(shards) : undefined);
    this.#database = new Database({ clock, random, journal, history, keys, shards, inbox });
    const storage = new Storage(this.#database);
    this.#server = new SimulatedServer(clock, random, { added: ignore, cut: ignore });
    this.#workers = new Workers(history, journal, races);
    const limits = {
      maxAwake: pick(random, [1, 100]),
      heldResultsMax: pick(random, [1, 100]),
    };
    const cluster = new Cluster({
      clock,
      network,
      random,
      journal,
      storage,
      program: this.#program(),
      settings: { limits },
    });
    this.#cluster = cluster;
    this.#faults = new Faults({ clock, network, random, journal, storage, cluster });
    const chosen = { services: this.#services, isFull: this.#isFull, limits };
    journal.note(`scenario hand-offs: ${JSON.stringify(chosen)}`);
  }

  async run(): Promise<SeedReport> {
    const worker = await this.#start();
    const restore = await this.#shake(worker);
    const endedAtMs = this.#clock.now();
    this.#faults.end();
    if (this.#restored !== null) return await this.#recover(restore);
    await this.#eventually(() => this.#unapplied() ?? this.#restless());
    const recoveryMs = this.#clock.now() - endedAtMs;
    await this.#eventually(() => this.#undeleted() ?? this.#workers.unfinished());
    await this.#eventually(() => this.#settle(this.#leftovers(worker)));
    return this.#report(recoveryMs);
  }

  /** Work may now run again, so only the actors' waits are judged. */
  async #recover(restore: () => Promise<void>): Promise<SeedReport> {
    const cluster = this.#cluster;
    await this.#clock.advance(pick(this.#random, [0, 500, 3_000]));
    this.journal.only = ["nobody-waits", "no-uncaught"];
    this.journal.note(`fault: all processes end, and the ${this.#restored} is restored`);
    for (const member of cluster.members.values()) member.process.kill();
    cluster.members.clear();
    // Requests outlive their processes.
    await this.#clock.advance(1_000);
    this.#workerProcess?.kill();
    await restore();
    const restoredAtMs = this.#clock.now();
    const worker = await this.#start();
    await this.#eventually(() => this.#settle(this.#waitingForNothing(worker)));
    return this.#report(this.#clock.now() - restoredAtMs);
  }

  /** Returns a function that puts the part back as it is now. */
  #backUp(): () => Promise<void> {
    const [writes, records] = [this.#database.writes.length, this.#server.last];
    return async () => {
      if (this.#restored === "log") return this.#server.rewind(records);
      await this.#database.goBack(writes);
      // As on a real storage, a later claim has a higher token than any number that the backup has missed.
      const tables = await this.#database.tables;
      for (let count = 0; count < 200 * tables.shards; count++) await tables.claim(count % tables.shards);
    };
  }

  #report(recoveryMs: number): SeedReport {
    const { processes, members } = this.#cluster;
    const counts = { steps: this.#clock.steps, calls: this.#calls, handovers: processes - members.size };
    return { seed: this.#seed, broken: this.journal.broken.slice(0, 3), nodes: members.size, recoveryMs, ...counts };
  }

  get #client(): Member["actors"] {
    return (this.#cluster.clients[0] as Member).actors;
  }

  #program(): Program {
    const server = this.#server;
    server.isCalm = true;
    const options = { leaseMs: 1_500, tasks: { ...TASKS, ...(this.#isFull && { tasksMax: 2, reserveMax: 2 }) } };
    const hostsRunSteps = this.#random() < 0.5;
    const machine = jobsMachine((op) => {
      const left = this.#failures.get(op) ?? 0;
      this.#failures.set(op, left - 1);
      if (left > 0) throw new Error("injected: the step fails");
    });
    const kind = actorKind(KIND, machine, {
      idleMs: pick(this.#random, [1, 100]),
      retry: { maxAttempts: 2, initialDelayMs: 50 },
    });
    return {
      hosting: (process) => hosting({ ...simulatedLog(server, process, { cutUntilMs: 0 }), silenceMs: 1_000 }, options),
      kind: (member, node) => {
        const executors = this.#workers.executors(node, { isSafe: false });
        workflows(node, {
          ...RUNS,
          random: member.process.random,
          ...(hostsRunSteps && this.#services.includes("run") ? { executors } : { runsMax: 0 }),
        });
        return kind;
      },
    };
  }

  /** Returns the worker's node, which no fault is aimed at. */
  async #start(): Promise<Node> {
    for (const role of [ROOT, "h0", "h1", "c0"]) this.#cluster.start(role);
    this.#workerProcess = this.#network.host(`worker@${this.#cluster.processes}`);
    const { transport, clock, random } = this.#workerProcess;
    const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
    const node = createNode({ path: `${ROOT}.worker`, transport, clock, random, logger });
    await this.#settle(node.start());
    await this.#settle(tasks(node).work(this.#workers.handlers(node), { slots: 100 }));
    const executors = this.#workers.executors(node, { isSafe: true });
    workflows(node, { ...RUNS, random, ...(this.#services.includes("run") && { executors }) });
    if (this.#calls === 0) await this.#settle(Promise.all(IDS.map((id) => this.#client.create(id, undefined, WAIT))));
    return node;
  }

  /** Returns a function that restores a backup from the middle of it. */
  async #shake(worker: Node): Promise<() => Promise<void>> {
    const random = this.#random;
    const harmRate = pick(random, [0.05, 0.15, 0.3]);
    const backupAt = Math.floor(random() * ACTS);
    let restore = this.#backUp();
    this.#faults.begin({ mayUpgrade: false });
    for (let count = 0; count < ACTS && this.journal.broken.length === 0; count++) {
      await this.#clock.advance(random() * pick(random, [0, 5, 50, 400]));
      if (random() < harmRate) this.#harm();
      else this.#act(pick(random, IDS), worker);
      if (count === backupAt) restore = this.#backUp();
    }
    return restore;
  }

  #harm(): void {
    const cluster = this.#cluster;
    if (this.#random() < 0.2) {
      this.journal.note("fault: the root is killed");
      cluster.kill(cluster.members.get(ROOT) as Member, 10);
    } else this.#faults.harm();
  }

  #act(id: string, worker: Node): void {
    const random = this.#random;
    const row = this.#commits.rows.get(id);
    const choice = random();
    if (row === undefined) return this.#call(this.#client.create(id, undefined, WAIT));
    if (choice < 0.08) return this.#call(this.#client.delete(id, WAIT));
    if (row.status === "paused") return this.#call(this.#client.resume(id, WAIT));
    if (choice < 0.2) return this.#send(id, { type: "leave" });
    const ms = pick(random, [0, 0, 20, 300, 1_500, this.#isFull ? 20 : null]);
    const job: Job = { op: `op${this.#calls}`, ms, fails: ms !== null && random() < 0.15 };
    const src = pick(random, this.#services);
    const isSpawned = random() < 0.4;
    if (!isSpawned && random() < 0.5) return this.#race(id, src, job, worker);
    if (random() < 0.2) this.#failures.set(job.op, pick(random, [1, 2]));
    const spawned = src === "task" && random() < 0.5 ? "otherTask" : src;
    this.#send(id, isSpawned ? { type: "spawn", src: spawned, job } : { type: src, job });
    if (random() < 0.7) return;
    // The cancel comes at about the time of the start, or of the result.
    const cancel = isSpawned ? { type: "stop", op: job.op } : { type: "leave" };
    this.#clock.setTimeout(() => this.#send(id, cancel), pick(random, [0, (ms ?? 0) + random() * 60]));
  }

  /** Gives the job a time limit, and may add a post. The hosts may be down while all three come. */
  #race(id: string, src: "task" | "run", job: Job, worker: Node): void {
    const [random, clock] = [this.#random, this.#clock];
    const { op } = job;
    this.#send(id, { type: `limited${src}`, job: { ...job, limitMs: pick(random, [100, 1_000, 2_500]) } });
    void this.#observe(op, worker);
    const post = (): void => {
      if (this.#inbox === undefined || !this.#commits.jobs.has(op)) return;
      this.journal.note(`a post for ${op} is committed`);
      this.#races.happens(op, "post", clock.wallNow());
      this.#inbox.post(KIND, id, { type: "posted", op }, Math.floor(clock.wallNow() - SKEW_MS));
    };
    if (random() < 0.8) clock.setTimeout(post, 200 + random() * pick(random, [300, 3_000]));
    const killHosts = (): void => {
      this.journal.note("fault: all hosts are killed");
      if (this.journal.only === null) for (const host of this.#cluster.hosts) this.#cluster.kill(host, 3_000);
    };
    if (random() < 0.3) clock.setTimeout(killHosts, 100 + random() * 200);
  }

  /** Notes when the service first shows the job as ended. */
  async #observe(op: string, worker: Node): Promise<void> {
    for (let round = 0; round < 15; round++) {
      await sleep(worker.clock, 200);
      const job = this.#commits.jobs.get(op);
      if (job?.end === null && (await stateOf(worker, job).catch(ignore)) === "ended") return this.#races.settled(op);
    }
  }

  #send(id: string, event: { readonly type: string; readonly [field: string]: unknown }): void {
    if (this.#cluster.clients.length === 0) return;
    this.journal.note(`send to ${id}: ${JSON.stringify(event)}`);
    this.#call(this.#client.send(id, event, WAIT));
  }

  #call(call: Promise<unknown>): void {
    this.#calls++;
    call.catch((error: unknown) => this.journal.note(`a call fails with ${codeOf(error)}`));
  }

  /** Only a paused actor gets a call. */
  #unapplied(): Problem {
    const paused = [...this.#commits.rows.values()].find(({ status }) => status === "paused");
    if (paused !== undefined) {
      this.#call(this.#client.resume(paused.id, WAIT));
      return ["handoff-result", `${paused.id} stays paused: ${paused.note}`];
    }
    for (const { op, ms, limitMs } of this.#commits.open) {
      if (limitMs !== undefined) return ["in-time", `the time limit of ${op} does not end its state`];
      if (!this.#workers.begun.has(op)) return ["handoff-once", `${op} does not begin`];
      if (ms !== null) return ["handoff-result", `the outcome of ${op} is not applied`];
    }
    return null;
  }

  /** Only a job that never ends by itself may stay open, and its service must be running it. */
  async #waitingForNothing(worker: Node): Promise<Problem> {
    const paused = [...this.#commits.rows.values()].filter(({ status }) => status === "paused");
    for (const { id } of paused) this.#call(this.#client.resume(id, WAIT));
    if (paused.length > 0) return ["nobody-waits", `${paused[0]?.id} stays paused: ${paused[0]?.note}`];
    for (const job of this.#commits.open) {
      const state = await stateOf(worker, job).catch(() => "unknown");
      if (job.ms !== null || state !== "running") return ["nobody-waits", `${job.op} is awaited, and is ${state}`];
    }
    return null;
  }

  #restless(): Problem {
    for (const { name, host, process } of this.#cluster.hosts) {
      const { awake = 0, invocations = 0, outbox = 0 } = host?.status()[0] ?? {};
      if (!process.isAlive || awake + invocations + outbox === 0) continue;
      return ["handoff-sleep", `${name} does not rest: ${JSON.stringify({ awake, invocations, outbox })}`];
    }
    return null;
  }

  #undeleted(): Problem {
    for (const id of this.#commits.rows.keys()) this.#call(this.#client.delete(id, WAIT));
    return this.#commits.rows.size === 0 ? null : ["heals", "an actor cannot be deleted"];
  }

  async #leftovers(worker: Node): Promise<Problem> {
    try {
      for (const { op, id, type } of this.#commits.jobs.values()) {
        const left = type === "task" ? await tasks(worker).get(id) : null;
        if (left === null) continue;
        const isEnded = ["completed", "dead", "cancelled"].includes(left.state);
        return [isEnded ? "handoff-release" : "handoff-cancel", `the task of ${op} is left ${left.state}`];
      }
      const run = (await workflows(worker).list()).find(({ hold, endedMs }) => hold !== undefined || endedMs === null);
      if (run === undefined) return null;
      return [run.endedMs === null ? "handoff-cancel" : "handoff-release", `the run ${run.id} is left ${run.status}`];
    } catch (error) {
      return ["heals", `the root does not answer: ${codeOf(error)}`];
    }
  }

  async #settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const note = (): void => void (isSettled = true);
    promise.then(note, note);
    if (await this.#clock.runUntil(() => isSettled, { withinMs: CALM_MS })) return await promise;
    throw new Error(`seed ${this.#seed}: a call does not end`);
  }

  async #eventually(problem: () => Problem | Promise<Problem>): Promise<void> {
    const untilMs = this.#clock.now() + CALM_MS;
    while (this.journal.broken.length === 0) {
      const found = await problem();
      if (found === null) return;
      if (this.#clock.now() >= untilMs) this.journal.violated(...found);
      await this.#clock.advance(200);
    }
  }
}

async function stateOf(worker: Node, { id, type }: CommittedJob): Promise<"missing" | "running" | "ended"> {
  const state = type === "task" ? (await tasks(worker).get(id))?.state : (await workflows(worker).get(id))?.status;
  if (state === undefined || state === "pending") return "missing";
  return ["completed", "dead", "failed", "cancelled"].includes(state) ? "ended" : "running";
}
