/**
 * Model-based tests of a node with a machine. Each run follows a known path to a step that has not been tried, and goes on
 * while it finds further ones. The test ends when no step is left.
 */
import type { AnyStateMachine } from "xstate";
import { InvalidOptionError } from "../../base/errors.js";
import type { Node } from "../../tree/node/node.js";
import { describeMachine } from "../../tree/statechart/describe.js";
import { type NoInferred, statePathsOf } from "../actors/test-actor.js";
import type { NodeUnderTest } from "../nodes/options.js";
import { UserErrors } from "../user-errors.js";
import { type Failure, shortened, toTestError } from "./failing-path.js";
import { LearnedGraph, type Path, type Vertex } from "./learned-graph.js";
import { MachineRun } from "./machine-run.js";
import { type DocumentOf, type MachineTestOptions, type MachineTestSettings, resolveSettings } from "./options.js";
import type { RunStep } from "./run-step.js";
import { untakenTransitions } from "./transitions.js";

/** What a passing `testNode` has covered. */
export interface NodeTestReport {
  /** How many runs it has made, each with a new node. */
  readonly paths: number;
  /** How many situations it has found, and how many steps between them. */
  readonly states: number;
  readonly transitions: number;
  /** The machine's states that it has never entered, such as `online.streaming`. States with `always` are left out. */
  readonly unreached: readonly string[];
  /** The machine's transitions that it has never taken, such as `idle: start [isReady] → running`. */
  readonly untaken: readonly string[];
  /** The states, other than final ones, in which a healthy node can get stuck: no sample, outcome or timer leaves them. */
  readonly deadEnds: readonly string[];
}

/**
 * Takes a node's machine through its states in virtual time. In each state it tries every sample event and document,
 * every outcome of a stand-in and the next timer, and lets the node lose its parent or a child, fail and stop.
 *
 * Call it as `testNode<typeof machine>(…)` to give the samples and the view the machine's types.
 *
 * @throws NodeTestError with the shortest failing path that it can find; InvalidOptionError
 */
export async function testNode<
  Machine extends AnyStateMachine = AnyStateMachine,
  Tested extends Node = Node,
  Document = DocumentOf<Machine>,
>(
  create: NodeUnderTest<Tested>,
  options: MachineTestOptions<NoInferred<Machine>, Tested, Document> = {},
): Promise<NodeTestReport> {
  return new Search(create, resolveSettings(options as MachineTestOptions)).run();
}

/** A _detour_ is a known step towards an untried one, which is cheaper than a new run. A run takes so many in a row. */
const DETOURS_MAX = 2;

class Search {
  readonly #create: NodeUnderTest;
  readonly #settings: MachineTestSettings;
  readonly #graph: LearnedGraph;
  readonly #reached = new Set<string>();
  /** The positions of the transitions that the machine has taken. */
  readonly #taken = new Set<number>();
  /** Known after the first run. */
  #machine!: AnyStateMachine;
  #pathCount = 0;

  constructor(create: NodeUnderTest, settings: MachineTestSettings) {
    this.#create = create;
    this.#settings = settings;
    this.#graph = new LearnedGraph(settings.maxStates);
  }

  async run(): Promise<NodeTestReport> {
    await this.#walk([]);
    await this.#tryAllSteps();
    await this.#repeatLoops();
    await this.#tryAllSteps();
    const { vertices } = this.#graph;
    return {
      paths: this.#pathCount,
      states: vertices.length,
      transitions: vertices.flatMap(({ targets }) => [...targets.values()].filter((target) => target !== null)).length,
      unreached: this.#unreached(),
      untaken: untakenTransitions(this.#machine, this.#taken),
      deadEnds: this.#deadEnds(),
    };
  }

  #unreached(): readonly string[] {
    return statePathsOf(this.#machine).filter((state) => !this.#reached.has(state));
  }

  #deadEnds(): readonly string[] {
    const stuck = this.#graph.stuckStates();
    const { states } = describeMachine(this.#machine);
    return states.filter(({ type, path }) => type !== "final" && stuck.has(path)).map(({ path }) => path);
  }

  /** A state may seem unreached or stuck only because a count has not grown far enough. */
  async #repeatLoops(): Promise<void> {
    const hasGaps = (): boolean => this.#unreached().length > 0 || this.#deadEnds().length > 0;
    if (!hasGaps()) return;
    for (const path of this.#graph.loops()) {
      if (hasGaps()) await this.#walk(path);
    }
  }

  async #tryAllSteps(): Promise<void> {
    const graph = this.#graph;
    for (;;) {
      const open = graph.vertices.filter((vertex) => graph.untriedOf(vertex).length > 0);
      if (open.length === 0) return;
      const routes = graph.routes();
      for (const vertex of open) await this.#tryStepAt(vertex, routes.get(vertex) ?? vertex.path);
    }
  }

  /** Contexts that count as one may behave differently, so the route can end elsewhere. Then the first path is tried. */
  async #tryStepAt(vertex: Vertex, route: Path): Promise<void> {
    const untried = this.#graph.untriedOf(vertex);
    if (untried.length === 0) return;
    for (const path of [route, vertex.path]) {
      await this.#walk(path);
      if (untried.some((id) => !this.#graph.isUntried(vertex, id))) return;
    }
    for (const id of untried) vertex.targets.set(id, null);
  }

  /** Follows the path as far as it can, and goes on while there is a step that has not been tried. @throws NodeTestError */
  async #walk(path: Path): Promise<void> {
    const graph = this.#graph;
    let lastVertex: Vertex | undefined;
    this.#pathCount++;
    const failure = await this.#attempt(new UserErrors(), async (run) => {
      this.#machine = run.machine.original;
      let vertex = graph.locate(run);
      let detours = 0;
      for (;;) {
        const { machine } = run;
        const useful = plannedStep(run, path) ?? run.steps.find(({ id }) => graph.isUntried(vertex, id));
        detours = useful === undefined ? detours + 1 : 0;
        if (detours > DETOURS_MAX) return;
        const step = useful ?? stepWithId(run, graph.stepTowardsUntried(vertex));
        if (step === undefined) return;
        const contextBefore: unknown = machine.view?.context;
        lastVertex = vertex;
        await run.take(step);
        for (const state of machine.record.passed.flat()) this.#reached.add(state);
        for (const position of machine.record.transitions) this.#taken.add(position);
        vertex = graph.learn(vertex, step, run, contextBefore);
      }
    });
    if (failure !== null) await this.#report(failure, lastVertex);
  }

  async #report(failure: Failure, lastVertex: Vertex | undefined): Promise<never> {
    const { error, run } = failure;
    if (error instanceof InvalidOptionError) throw error;
    const route = lastVertex === undefined ? [] : (this.#graph.routes().get(lastVertex) ?? []);
    const shortcut = [...route, ...run.taken.slice(-1)];
    throw toTestError(await shortened(failure, shortcut, (path) => this.#replay(path)), this.#settings.seed);
  }

  #replay(path: Path): Promise<Failure | null> {
    return this.#attempt(new UserErrors({ isReplay: true }), async (run) => {
      for (const id of path) {
        const step = stepWithId(run, id);
        if (step !== undefined) await run.take(step);
      }
    });
  }

  #attempt(errors: UserErrors, drive: (run: MachineRun) => Promise<void>): Promise<Failure | null> {
    return errors.observe(async () => {
      const run = new MachineRun(this.#create, this.#settings, errors);
      try {
        await drive(run);
        await run.tree.close();
        errors.assertNone();
        return null;
      } catch (error) {
        await run.tree.close().catch(() => {});
        return { run, error };
      }
    });
  }
}

/** The path's next step, unless the run has left the path or that step is not possible now. */
function plannedStep(run: MachineRun, path: Path): RunStep | undefined {
  const count = run.taken.length;
  const isOnPath = run.taken[count - 1] === path[count - 1];
  return isOnPath ? stepWithId(run, path[count]) : undefined;
}

function stepWithId({ steps }: MachineRun, id: string | undefined): RunStep | undefined {
  return steps.find((step) => step.id === id);
}
