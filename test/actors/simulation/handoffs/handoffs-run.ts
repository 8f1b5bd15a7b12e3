/**
 * One seed of actors that invoke tasks and workflows. Hosts and the root fail, cancels race results, and some hosts run
 * the previous release. Afterwards each job must end as its actor wanted, and the services must keep nothing of it.
 */
import { actorKind } from "../../../../src/actors.js";
import { createNode, type Node } from "../../../../src/index.js";
import { codeOf } from "../../../../src/mishaps.js";
import { hosting, tasks } from "../../../../src/services.js";
import { seededRandom, SimulatedClock, SimulatedNetwork } from "../../../../src/testing/index.js";
import type { Random } from "../../../../src/time/clock.js";
import { workflows, type WorkflowsOptions } from "../../../../src/workflows.js";
import { simulatedLog } from "../../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../../log/simulation/simulated-server.js";
import { loadPackedRelease } from "../../../simulation/packed-release.js";
import type { SeedReport } from "../../../simulation/seed-worker.js";
import { pick } from "../../../workflows/simulation/dags.js";
import { Cluster, type Member, type Program, type Release, ROOT } from "../cluster.js";
import { Database } from "../database.js";
import { Faults } from "../faults.js";
import { Journal, type Problem } from "../journal.js";
import { KeyRetention } from "../key-retention.js";
import { KIND } from "../machine.js";
import { Storage } from "../storage.js";
import { Commits } from "./commits.js";
import { earlierMachine, type Job, jobsMachine } from "./machine.js";
import { Workers } from "./workers.js";

type PreviousRelease = Release & { readonly actorKind: typeof actorKind };

/** In a run with rollbacks, the hosts of this version run the previous release, which does not know hand-offs. */
const EARLIER = 1;
const IDS = ["a", "b", "c"];
const ACTS = 14;
const CALM_MS = 60_000;
const WAIT = { timeoutMs: 10_000 };
/** The services forget at once what no actor holds. */
const TASKS = { endedMax: 1, endedMs: 50, deadMs: 50, interruptionsMax: 1_000 };
const RUNS: WorkflowsOptions = { retention: { endedMax: 0 }, interruptionsMax: 1_000, drainMs: 100, onError: () => {} };
const ignore = (): void => {};

let previousRelease: Promise<PreviousRelease> | undefined;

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
  readonly #services: readonly ("task" | "run")[];
  readonly #hasRollbacks: boolean;
  /** The root has room for two tasks, so starts wait. Then every job ends by itself. */
  readonly #isFull: boolean;
  /** How often the step that applies a job's outcome is still to fail. */
  readonly #failures = new Map<string, number>();
  #previous: PreviousRelease | undefined;
  #calls = 0;

  constructor(seed: number) {
    const clock = this.#clock;
    const random = (this.#random = seededRandom(2 * seed + 1));
    const journal = (this.journal = new Journal(clock));
    const network = (this.#network = new SimulatedNetwork({ clock, random: seededRandom(2 * seed) }));
    const history = (this.#commits = new Commits(journal, (version) => this.#isEarlier(version)));
    const keys = new KeyRetention(clock, journal, Infinity);
    const storage = new Storage(new Database({ clock, random, journal, history, keys, shards: pick(random, [1, 2]) }));
    this.#seed = seed;
    this.#services = pick(random, [["task"], ["task"], ["run"], ["task", "run"]] as const);
    this.#hasRollbacks = random() < 0.3;
    this.#isFull = random() < 0.2;
    this.#workers = new Workers(history, journal);
    const limits = {
      maxAwake: pick(random, [1, 100]),
      ...(!this.#hasRollbacks && { heldResultsMax: pick(random, [1, 100]) }),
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
    const chosen = { services: this.#services, hasRollbacks: this.#hasRollbacks, isFull: this.#isFull, limits };
    journal.note(`scenario hand-offs: ${JSON.stringify(chosen)}`);
  }

  async run(): Promise<SeedReport> {
    if (this.#hasRollbacks) this.#previous = await (previousRelease ??= loadPackedRelease("13405a03"));
    const worker = await this.#start();
    await this.#shake();
    const endedAtMs = this.#clock.now();
    this.#faults.end();
    for (const host of this.#cluster.hosts) if (this.#isEarlier(host.version)) this.#cluster.start(host.role);
    await this.#eventually(() => this.#unapplied() ?? this.#restless());
    const recoveryMs = this.#clock.now() - endedAtMs;
    await this.#eventually(() => this.#undeleted() ?? this.#workers.unfinished());
    await this.#eventually(() => this.#settle(this.#leftovers(worker)));
    const { processes, members } = this.#cluster;
    const counts = { steps: this.#clock.steps, calls: this.#calls, handovers: processes - members.size };
    return { seed: this.#seed, broken: this.journal.broken.slice(0, 3), nodes: members.size, recoveryMs, ...counts };
  }

  get #client(): Member["actors"] {
    return (this.#cluster.clients[0] as Member).actors;
  }

  #isEarlier(version: number): boolean {
    return this.#hasRollbacks && version === EARLIER;
  }

  #program(): Program {
    const server = new SimulatedServer(this.#clock, this.#random, { added: ignore, cut: ignore });
    server.isCalm = true;
    const options = { leaseMs: 1_500, tasks: { ...TASKS, ...(this.#isFull && { tasksMax: 2 }) } };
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
      releaseOf: (version) => (this.#isEarlier(version) ? this.#previous : undefined),
      kind: (member, node) => {
        if (this.#previous !== undefined && member.version === EARLIER)
          return this.#previous.actorKind(KIND, earlierMachine(), { deliveryTimeoutMs: 100 });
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
    this.#cluster.version = EARLIER + 1;
    for (const role of [ROOT, "h0", "h1", "c0"]) this.#cluster.start(role);
    const { transport, clock, random } = this.#network.host("worker");
    const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
    const node = createNode({ path: `${ROOT}.worker`, transport, clock, random, logger });
    await this.#settle(node.start());
    await this.#settle(tasks(node).work(this.#workers.handlers(node), { slots: 100 }));
    const executors = this.#workers.executors(node, { isSafe: true });
    workflows(node, { ...RUNS, random, ...(this.#services.includes("run") && { executors }) });
    await this.#settle(Promise.all(IDS.map((id) => this.#client.create(id, undefined, WAIT))));
    return node;
  }

  async #shake(): Promise<void> {
    const random = this.#random;
    const harmRate = pick(random, [0.05, 0.15, 0.3]);
    this.#faults.begin({ mayUpgrade: false });
    for (let count = 0; count < ACTS && this.journal.broken.length === 0; count++) {
      await this.#clock.advance(random() * pick(random, [0, 5, 50, 400]));
      if (random() < harmRate) this.#harm();
      else this.#act(pick(random, IDS));
    }
  }

  #harm(): void {
    const cluster = this.#cluster;
    const choice = this.#random();
    if (choice < 0.2) {
      this.journal.note("fault: the root is killed");
      cluster.kill(cluster.members.get(ROOT) as Member, 10);
    } else if (choice < 0.7 && this.#hasRollbacks) {
      for (const { role } of cluster.hosts.slice(pick(this.#random, [0, 1]))) cluster.start(role, EARLIER);
    } else this.#faults.harm();
  }

  #act(id: string): void {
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
    if (random() < 0.2) this.#failures.set(job.op, pick(random, [1, 2]));
    this.#send(id, isSpawned ? { type: "spawn", src, job } : { type: src, job });
    if (random() < 0.7) return;
    // The cancel comes at about the time of the start, or of the result.
    const cancel = isSpawned ? { type: "stop", op: job.op } : { type: "leave" };
    this.#clock.setTimeout(() => this.#send(id, cancel), pick(random, [0, (ms ?? 0) + random() * 60]));
  }

  #send(id: string, event: { readonly type: string; readonly [field: string]: unknown }): void {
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
    for (const { op, ms } of this.#commits.open) {
      if (!this.#workers.begun.has(op)) return ["handoff-once", `${op} does not begin`];
      if (ms !== null) return ["handoff-result", `the outcome of ${op} is not applied`];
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
