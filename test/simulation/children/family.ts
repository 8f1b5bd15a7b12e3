/**
 * The processes of one parent and its children.
 *
 * The parent supervises its listed children and two declared ones, in its own process or in forked ones. The other children
 * are _independent_: each has its own computer, which starts it again when no process of it is left.
 */
import { createNode, type Logger, type Node, pool, type Starter } from "../../../src/index.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { SimulatedNetwork } from "../../../src/testing/world/simulated-network.js";
import { Dice } from "../fleet/dice.js";
import { supervised } from "../fleet/fleet.js";
import { History } from "../fleet/history.js";
import { ListModel } from "./list-model.js";
import {
  type Args,
  type ChildPort,
  type ChildState,
  createChildMachine,
  createParentMachine,
  type Entry,
  type News,
  type Note,
  type ParentPort,
  type ParentStimulus,
} from "./machines.js";
import { NewsModel } from "./news-model.js";
import type { ChildrenRule } from "./rules.js";
import { type Run, Runs } from "./runs.js";

export const PARENT = "hq";
export const INDEPENDENT = ["remote", "joined", "bots.x", "bots.y"];
export const DECLARED = ["inner", "forked"];

const UNLISTED: Args = { version: 0 };
/** Longer than any message travels. */
const IN_FLIGHT_MS = 500;

/** One start of the parent's machine. */
export interface Parent {
  readonly host: SimulatedHost;
  readonly node: Node;
  readonly send: (stimulus: ParentStimulus) => void;
  readonly news: NewsModel;
  readonly list: ListModel;
}

export class Family {
  readonly clock = new SimulatedClock();
  readonly history = new History<ChildrenRule>(this.clock);
  readonly runs = new Runs();
  readonly dice: Dice;
  readonly network: SimulatedNetwork;
  /** While it is set, each new run has met an outage. */
  isOutage = false;
  heardCount = 0;
  /** Called when the parent's machine has heard that a run has finished. */
  onFinishHeard: (run: Run) => void = () => {};
  readonly #forksListed: boolean;
  /** How long the parent's `events` schema may take for a note. With 0 the parent has no schema. */
  readonly #validationMaxMs: number;
  #parent: Parent | null = null;
  #runIds = 0;

  constructor(seed: number) {
    this.dice = new Dice(seed * 2);
    this.network = new SimulatedNetwork({ clock: this.clock, random: new Dice(seed * 2 + 1).random });
    this.#forksListed = this.dice.chance(0.4);
    this.#validationMaxMs = this.dice.pick([0, 0, 30, 1_500]);
    this.history.note(`listed children are forked: ${this.#forksListed}; validation takes ${this.#validationMaxMs} ms`);
  }

  /** Null while the parent's machine does not run. */
  get parent(): Parent | null {
    return this.#parent?.host.isAlive === true ? this.#parent : null;
  }

  bootParent(): void {
    const host = this.network.host(PARENT);
    const { transport, clock, random } = host;
    const local = this.#childOptions(host);
    const forked = { start: this.#forkFrom(host) };
    const node = createNode({
      path: PARENT,
      transport,
      clock,
      random,
      logger: this.#dropCounter(),
      commandTimeoutMs: 10_000,
      machine: createParentMachine(this.#parentPort(host)),
      machineOptions: {
        children: ({ context }: { context: { entries: readonly Entry[] } }) => context.entries,
        ...(this.#validationMaxMs > 0 && { events: this.#slowSchema(host) }),
      },
      children: [
        { id: "inner", ...local, input: UNLISTED, restart: "permanent" },
        { id: "forked", ...forked, args: UNLISTED },
        { id: "remote", remote: true },
        pool("bots"),
      ],
      supervision: {
        template: this.#forksListed ? { ...forked, restart: "transient" } : local,
        intensity: 1_000,
        childIntensity: 1_000,
        backoff: { maxMs: 2_000 },
      },
    });
    this.#run(node, host);
    host.onKilled(() => this.clock.setTimeout(() => this.bootParent(), this.dice.durationMs(5_000)));
  }

  /** Starts a process of an independent child. If one lives already, that is a takeover. */
  boot(id: string): void {
    this.history.note(`a process of ${id} boots`);
    const { host } = this.#spawn(id, `${PARENT}.${id}`, UNLISTED);
    const { claims } = this.runs;
    claims.booted(host);
    host.onKilled(() => {
      this.clock.setTimeout(() => claims.vanished(host), IN_FLIGHT_MS);
      this.clock.setTimeout(() => {
        if (!claims.claimantsOf(id).some(({ isAlive }) => isAlive)) this.boot(id);
      }, this.dice.durationMs(15_000));
    });
  }

  #spawn(computer: string, path: string, input: Args): { readonly host: SimulatedHost; readonly node: Node } {
    const host = this.network.host(computer);
    const { transport, clock, random } = host;
    const node = createNode({ path, transport, clock, random, logger: "silent", input, ...this.#childOptions(host) });
    this.#run(node, host);
    return { host, node };
  }

  /** A process exits when its node has ended. */
  #run(node: Node, host: SimulatedHost): void {
    void node.start();
    void node.ended.then((reason) => {
      this.history.note(`the process of ${node.path} exits: ${JSON.stringify(reason)}`);
      host.clock.setTimeout(() => host.kill(), 1);
    });
  }

  /** A forked process dies with its parent's, as in a container. */
  #forkFrom(parent: SimulatedHost): Starter {
    return {
      start: async ({ path, args }) => {
        const child = this.#spawn("forks", path, args as Args);
        parent.onKilled(() => child.host.kill());
        return supervised(child, parent);
      },
    };
  }

  #childOptions(host: SimulatedHost) {
    const reported = ({ context }: { context: ChildState }): ChildState => context;
    return { machine: createChildMachine(this.#childPort(host)), machineOptions: { reported } };
  }

  #childPort(host: SimulatedHost): ChildPort {
    const { runs, history } = this;
    return {
      nextRunId: () => ++this.#runIds,
      started: ({ runId, version }, node, send) => {
        const id = node.path.slice(PARENT.length + 1);
        const name = `${id}@${version}#${runId}`;
        const run: Run = {
          runId,
          id,
          name,
          version,
          host,
          node,
          send,
          count: 0,
          end: null,
          hasMetOutage: this.isOutage,
        };
        history.note(`${name} starts`);
        runs.add(run);
        this.parent?.list.started(run);
      },
      counted: ({ runId, count }) => void Object.assign(runs.get(runId), { count }),
      ordered: (runId, order) => this.parent?.list.received(runs.get(runId), order),
      ended: (runId, how) => {
        const run = runs.get(runId);
        if (run.end !== null || !host.isAlive) return;
        run.end = how;
        history.note(`${run.name} has ${how}`);
        if (how === "stopped") this.parent?.list.stopped(run);
      },
    };
  }

  #parentPort(host: SimulatedHost): ParentPort {
    const { history, runs } = this;
    return {
      started: (node, send) => {
        const parent = { host, node, send, news: new NewsModel(history, runs), list: new ListModel(history, runs) };
        history.note("the parent's machine starts");
        this.#parent = parent;
        return () => {
          if (this.#parent === parent) this.#parent = null;
        };
      },
      crashing: () => {
        this.#parent = null;
      },
      heard: (event) => this.#heard(event),
    };
  }

  #heard(event: News | Note): void {
    const { parent } = this;
    const run = parent?.news.heard(event);
    const isFinish = event.type === "note" ? event.isFarewell : event.status === "done";
    this.heardCount++;
    if (run === undefined || !isFinish) return;
    parent?.list.finishHeard(run);
    this.onFinishHeard(run);
  }

  #slowSchema({ clock }: SimulatedHost) {
    const validate = (value: unknown): Promise<{ value: Note }> =>
      new Promise((resolve) => {
        const delayMs = this.dice.chance(0.3) ? this.dice.durationMs(this.#validationMaxMs) : 0;
        clock.setTimeout(() => resolve({ value: value as Note }), delayMs);
      });
    return { "~standard": { version: 1, vendor: "simulation", validate } } as const;
  }

  #dropCounter(): Logger {
    const log = (fields: { readonly event?: string; readonly path?: string; readonly count?: number }): void => {
      const list = this.parent?.list;
      if (list && fields.event === "machine.dropped" && fields.path === PARENT) list.droppedCount += fields.count ?? 0;
    };
    return { debug: () => {}, info: log, warn: log, error: () => {} };
  }
}
