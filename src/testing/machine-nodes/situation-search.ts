/** Steers the explorer to try each step in each situation, with up to two contexts. This search ends by itself. */
import type { Explorer } from "./explorer.js";
import { machineExitsOf, type Path, type Vertex } from "./learned-graph.js";
import type { MachineRun } from "./runs/machine-run.js";
import type { RestingState } from "./resting-states.js";
import { StateVariety } from "./state-variety.js";
import { stuckStatesOf } from "./stuck-states.js";

export class SituationSearch {
  readonly #explorer: Explorer;
  readonly #maxStates: number;
  readonly #variety = new StateVariety();

  constructor(explorer: Explorer, maxStates: number) {
    this.#explorer = explorer;
    this.#maxStates = maxStates;
  }

  /** The states other than final ones that seem stuck, by where each step has first led. */
  get suspects(): readonly RestingState[] {
    const stuck = stuckStatesOf(this.#explorer.situations.vertices, { nextOf: firstTargetsOf, isOpen: () => false });
    return [...stuck.values()].flat().filter(({ isFinal }) => !isFinal);
  }

  /** @throws NodeTestError; InvalidOptionError beyond `maxStates` */
  async run(): Promise<void> {
    await this.#walk([]);
    await this.#tryAllSteps();
    await this.#repeatLoops();
    await this.#tryAllSteps();
  }

  /** A state may seem unreached or stuck only because a count has not grown far enough. */
  async #repeatLoops(): Promise<void> {
    const hasGaps = (): boolean => this.#explorer.coverage.unreached.length > 0 || this.suspects.length > 0;
    if (!hasGaps()) return;
    for (const path of this.#explorer.situations.loops()) {
      if (hasGaps()) await this.#walk(path);
    }
  }

  async #tryAllSteps(): Promise<void> {
    const graph = this.#explorer.situations;
    for (;;) {
      const open = graph.vertices.filter((vertex) => graph.untriedOf(vertex).length > 0);
      if (open.length === 0) return;
      const routes = graph.routes();
      for (const vertex of open) await this.#tryStepAt(vertex, routes.get(vertex) ?? vertex.path);
    }
  }

  /** Contexts that count as one may behave differently, so the route can end elsewhere. Then the first path is tried. */
  async #tryStepAt(vertex: Vertex, route: Path): Promise<void> {
    const graph = this.#explorer.situations;
    const untried = graph.untriedOf(vertex);
    if (untried.length === 0) return;
    for (const path of [route, vertex.path]) {
      await this.#walk(path);
      if (untried.some((id) => !graph.isUntried(vertex, id))) return;
    }
    graph.giveUp(vertex);
  }

  #walk(path: Path): Promise<void> {
    const graph = this.#explorer.situations;
    return this.#explorer.walk({ graph, path, choose: ([first]) => first, stepped: (run) => this.#checkSize(run) });
  }

  #checkSize({ machines, isOver }: MachineRun): void {
    if (!isOver) this.#variety.add(machines.own.machine);
    if (this.#explorer.situations.size > this.#maxStates) throw this.#variety.tooMany(this.#maxStates);
  }
}

function firstTargetsOf(vertex: Vertex): readonly Vertex[] {
  return machineExitsOf(vertex).map(({ target }) => target);
}
