/**
 * The processes of a simulated tree of machines.
 *
 * A _service_ is a node that no machine lists. It has its own computer, which starts it again when it has ended, as
 * systemd would. All other nodes are listed, and run in their parent's process or in a process that their parent starts.
 */
import { createNode, type MachineTemplate, type Node, type Starter } from "../../../src/index.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { SimulatedNetwork } from "../../../src/testing/world/simulated-network.js";
import { lastToken, parentPath } from "../../../src/tree/protocol/path.js";
import { Dice } from "../fleet/dice.js";
import { supervised } from "../fleet/fleet.js";
import { History } from "../fleet/history.js";
import {
  type Args,
  createPlanMachine,
  type DocumentKind,
  machineOptionsFor,
  type MachinePort,
  type PlanMachine,
  type Stimulus,
} from "./machine.js";
import { Notes } from "./notes.js";
import { type Plan, ROOT } from "./plan.js";
import type { MachineRule } from "./rules.js";
import { type Run, Runs } from "./runs.js";

const LAYOUTS = [
  [ROOT, "hq.east"],
  [ROOT, "hq.east", "hq.west"],
  [ROOT, "hq.east", "hq.east.site"],
  [ROOT, "hq.east", "hq.east.site", "hq.west"],
] as const;

export interface Service {
  readonly path: string;
  /** Whether its parent declares it. Otherwise it joins. */
  readonly isDeclared: boolean;
  /** Whether each child that it lists gets a process. */
  readonly forks: boolean;
  /** How long its machine loads before it reads the plan. */
  loadMs: number;
  /** How long its process stays down. */
  downMs: number;
}

/** When each run of a bad child crashes. */
export type Defect = "firstStep" | "soon";

export class MachineTree {
  readonly clock = new SimulatedClock();
  readonly history = new History<MachineRule>(this.clock);
  readonly runs = new Runs(this.history);
  readonly notes = new Notes(this.history, this.clock, this.runs);
  readonly dice: Dice;
  readonly network: SimulatedNetwork;
  readonly services: readonly Service[];
  readonly commandTimeoutMs: number;
  /** The bad children, by path. */
  readonly defects = new Map<string, Defect>();
  /** When each machine has been initialized, also if it then crashed in its first step. */
  readonly attempts: { readonly path: string; readonly atMs: number }[] = [];
  readonly #documents: DocumentKind;
  readonly #planListeners = new Set<(plan: Plan) => void>();
  #hosts: SimulatedHost[] = [];
  #plan: Plan = {};
  #runIds = 0;
  #pausedUntilMs = -1;

  constructor(seed: number) {
    const dice = new Dice(seed * 2);
    this.dice = dice;
    this.network = new SimulatedNetwork({ clock: this.clock, random: new Dice(seed * 2 + 1).random });
    this.commandTimeoutMs = dice.pick([5_000, 10_000, 30_000]);
    this.#documents = dice.pick(["shared", "own"]);
    this.services = dice.pick(LAYOUTS).map((path) => ({
      path,
      isDeclared: dice.chance(0.5),
      forks: dice.chance(0.3),
      loadMs: dice.durationMs(2_000),
      downMs: 1_000,
    }));
    this.history.note(`${this.#documents} documents, commandTimeoutMs ${this.commandTimeoutMs}`);
  }

  /** The plan in the root's database. */
  get plan(): Plan {
    return this.#plan;
  }

  get hosts(): SimulatedHost[] {
    this.#hosts = this.#hosts.filter(({ isAlive }) => isAlive);
    return this.#hosts;
  }

  setPlan(plan: Plan): void {
    this.#plan = plan;
    for (const listener of this.#planListeners) listener(plan);
  }

  /** A paused process gets the stimulus when it continues. */
  tell(run: Run, stimulus: Stimulus): void {
    run.host.clock.defer(() => {
      if (run.end !== null) return;
      if (stimulus.type === "trouble") run.trouble = stimulus.reason;
      run.send(stimulus);
    });
  }

  pause(host: SimulatedHost, forMs: number): void {
    this.history.note(`a process on ${host.name} pauses for ${forMs} ms`);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.clock.now() + forMs);
    host.pause(forMs);
  }

  boot(service: Service): void {
    this.history.note(`service ${JSON.stringify(service)} boots`);
    const { host } = this.#spawn(service.path, { path: service.path, version: 0 });
    host.onKilled(() => this.clock.setTimeout(() => this.boot(service), service.downMs));
  }

  /** Starts a process that exits when its node has ended. It has its computer's name, so it shares that one's cuts. */
  #spawn(computer: string, args: Args): { readonly host: SimulatedHost; readonly node: Node } {
    const host = this.network.host(computer);
    const { transport, clock, random } = host;
    const machine = createPlanMachine(this.#portOf(host));
    const forks = this.#serviceAt(args.path)?.forks === true;
    const declared = this.services.filter(({ path, isDeclared }) => isDeclared && parentPath(path) === args.path);
    const node = createNode({
      path: args.path,
      transport,
      clock,
      random,
      logger: "silent",
      commandTimeoutMs: this.commandTimeoutMs,
      machine,
      input: args,
      machineOptions: machineOptionsFor(this.#documents),
      children: declared.map(({ path }) => ({ id: lastToken(path), remote: true })),
      supervision: {
        template: forks ? { start: this.#forkFrom(host), restart: "transient" } : this.#templateOf(machine),
      },
    });
    this.#hosts.push(host);
    void node.start();
    void node.ended.then(() => clock.setTimeout(() => host.kill(), 1));
    return { host, node };
  }

  /** The template contains itself, so a plan can have any depth. */
  #templateOf(machine: PlanMachine): MachineTemplate {
    const supervision: { template?: MachineTemplate } = {};
    supervision.template = { machine, machineOptions: machineOptionsFor(this.#documents), supervision };
    return supervision.template;
  }

  /** A forked process dies with its parent's, as in a container. */
  #forkFrom(parent: SimulatedHost): Starter {
    return {
      start: async ({ args }) => {
        const child = this.#spawn(parent.name, args as Args);
        parent.onKilled(() => child.host.kill());
        return supervised(child, parent);
      },
    };
  }

  #serviceAt(path: string): Service | undefined {
    return this.services.find((service) => service.path === path);
  }

  #portOf(host: SimulatedHost): MachinePort {
    const { runs, notes, dice, clock } = this;
    // The length of a pause adds to the wait of every note that it holds up.
    const waitMaxMs = (sentAtMs: number): number => Math.max(0, this.#pausedUntilMs - sentAtMs) + this.commandTimeoutMs;
    return {
      nextRunId: () => ++this.#runIds,
      loadMs: (path) => this.#serviceAt(path)?.loadMs ?? dice.durationMs(300),
      initialize: (path) => {
        this.attempts.push({ path, atMs: clock.now() });
        if (this.defects.get(path) === "firstStep") throw new Error("a planned crash in the first step");
      },
      started: ({ runId: id, path, version }, node, send) =>
        this.#started(runs.started({ id, path, version, host, node, send })),
      ended: (id, how) => runs.ended(id, how),
      followPlan: (listener) => {
        const deliver = (plan: Plan): void => host.clock.defer(() => listener(plan));
        this.#planListeners.add(deliver);
        deliver(this.#plan);
        return () => void this.#planListeners.delete(deliver);
      },
      gotPlan: (id, plan) => runs.gotPlan(id, plan),
      sent: (note) => notes.sent(note),
      received: (id, note) => notes.received(runs.get(id), note, waitMaxMs),
    };
  }

  #started(run: Run): void {
    const { clock } = run.host;
    if (this.defects.get(run.path) === "soon")
      clock.setTimeout(() => this.tell(run, { type: "crash" }), this.dice.durationMs(1_500));
    // A slow stop gives a successor the chance to start too early.
    const stopMs = this.dice.pick([0, 0, 20, 800]);
    if (stopMs > 0 && run.version > 0)
      run.node.onStop("close", () => new Promise<void>((resolve) => clock.setTimeout(resolve, stopMs)));
  }
}
