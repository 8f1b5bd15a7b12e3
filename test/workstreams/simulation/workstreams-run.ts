/**
 * One seed: one or two candidates for the root and two workers run one group, while their processes are killed and stopped, and their network and
 * log lose, double and delay what they say. All of it is the real code, but for files: those need a real disk, and have tests of their own.
 */
import { ConvergenceFailedError, createNode, type Node, type Random } from "../../../src/index.js";
import { codeOf, toError } from "../../../src/base/mishaps.js";
import { tasks, workstreams } from "../../../src/services.js";
import { seededRandom, SimulatedClock, type SimulatedHost, SimulatedNetwork } from "../../../src/testing/index.js";
import { simulatedLog } from "../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../log/simulation/simulated-server.js";
import { Truth } from "../../log/simulation/truth.js";
import { Candidates } from "../../coordination/simulation/candidates.js";
import { Harm, type Place } from "../../coordination/simulation/harm.js";
import { pick, type Stage } from "../../coordination/simulation/stage.js";
import { faultsIn } from "./verdict.js";
import { Workload } from "./workload.js";

const PATHS = ["shop", "shop", "shop.x", "shop.y"];
const FAULTS_MS = 10_000;
/** The log has a simulation of its own. */
const UNWATCHED = { added: () => {}, cut: () => {} };
/** Leases that have grown, and the whole ladder for each stream in turn. */
const ENDING_MS = 240_000;

export class WorkstreamsRun implements Stage {
  readonly random: Random;
  readonly hasLost = false;
  readonly journal: string[] = [];
  readonly #clock = new SimulatedClock();
  readonly #truth = new Truth(this);
  readonly #candidates = new Candidates(this, this.#truth);
  readonly #network: SimulatedNetwork;
  readonly #server: SimulatedServer;
  readonly #workload: Workload;
  readonly #isCalm: boolean;
  #broken: string | null = null;
  #isJudged = false;
  #names = 0;
  #interruptions = 0;
  #witness: Node | null = null;

  constructor(seed: number) {
    this.random = seededRandom(seed * 2 + 1);
    this.#isCalm = seed % 8 === 0;
    this.#network = new SimulatedNetwork({ clock: this.#clock, random: seededRandom(seed * 2) });
    this.#server = new SimulatedServer(this.#clock, this.random, UNWATCHED);
    this.#workload = new Workload(this);
  }

  get nowMs(): number {
    return this.#clock.now();
  }

  breaks(what: string): void {
    this.note(`BROKEN: ${what}`);
    this.#broken ??= what;
  }

  note(what: string): void {
    this.journal.push(`${Math.round(this.nowMs)} ${what}`);
  }

  async run() {
    const world = { clock: this.#clock, network: this.#network, server: this.#server, truth: this.#truth };
    const paths = PATHS.slice(pick(this.random, 0, 1, 1));
    const harm = new Harm({ ...world, stage: this, paths, isLogSafe: true, start: (path) => this.#start(path) });
    harm.begin();
    while (!this.#isCalm && this.nowMs < FAULTS_MS && !(await this.#watch(200 + this.random() * 2_500))) harm.do();
    harm.end();
    const healedMs = this.nowMs;
    if (!(await this.#watch(ENDING_MS))) await this.#giveUp();
    const counts = {
      calls: this.#workload.attempts,
      handovers: this.#interruptions,
      recoveryMs: this.nowMs - healedMs,
    };
    return { broken: this.#broken, steps: this.#clock.steps, nodes: paths.length, ...counts };
  }

  #watch(withinMs: number): Promise<boolean> {
    return this.#clock.runUntil(() => this.#isJudged || this.#broken !== null, { withinMs });
  }

  async #giveUp(): Promise<void> {
    const asked =
      this.#witness &&
      workstreams(this.#witness)
        .get("g")
        .then((group) => group.status());
    asked?.then((status) => this.note(JSON.stringify(status))).catch(() => {});
    await this.#watch(1_000);
    this.breaks("the group has not ended, or has left a task on the board");
  }

  #start(path: string): Place {
    const host = this.#network.host(`${path}-${++this.#names}`, { clockRate: 1 + (this.random() - 0.5) * 0.019 });
    const connection = { cutUntilMs: 0 };
    const life =
      path === "shop"
        ? this.#candidates.stand({
            host,
            log: { ...simulatedLog(this.#server, host, connection), recordBytesMax: 65_536 },
          })
        : this.#live(path, host);
    this.#heed(life, host);
    return { path, host, connection };
  }

  #heed(life: Promise<unknown>, host: SimulatedHost): void {
    life.catch(
      (error: unknown) => codeOf(error) === "NODE_ENDED" || this.breaks(`${host.name}: ${toError(error).stack}`),
    );
  }

  /** Each process at shop.x opens the group and waits for it, as a service does that is restarted. */
  async #live(path: string, host: SimulatedHost): Promise<void> {
    const { clock, random, transport, name } = host;
    const node = createNode({ path, clock, random, transport });
    const pause = (ms: number): Promise<void> => new Promise((resolve) => void clock.setTimeout(resolve, ms));
    node.on("node.fenced", () => {});
    // As a process manager does: a deposed root may have given it an outdated epoch (docs/concepts/guarantees.md).
    void node.ended.then((reason) => reason === "fenced" && this.#heed(this.#live(path, host), host));
    await node.start();
    await workstreams(node).work(this.#workload.handlersAt({ name, node, host, pause }), {
      slots: pick(random, 1, 2, 4),
    });
    if (path !== "shop.x") return;
    await this.#judge((this.#witness = node));
    while ((await tasks(node).list()).some(({ state }) => ["delayed", "waiting", "running"].includes(state)))
      await pause(2_000);
    this.#isJudged = true;
  }

  async #judge(node: Node): Promise<void> {
    const group = await workstreams(node).open("g", this.#workload.options);
    const results = await group.converge().catch((error: unknown) => {
      if (error instanceof ConvergenceFailedError) return error.results;
      throw error;
    });
    const events = [];
    for await (const event of group.events()) events.push(event);
    for (const { what, stream, message } of events) this.note(`it was: ${what} ${stream ?? ""} ${message}`);
    this.#interruptions = events.filter(({ what }) => what === "stream.interrupted").length;
    const [status, changes] = [await group.status(), await group.state.changeLog()];
    const evidence = { workload: this.#workload, status, events, changes, results, isCalm: this.#isCalm };
    for (const fault of faultsIn(evidence)) this.breaks(fault);
  }
}
