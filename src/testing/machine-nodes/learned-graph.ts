/**
 * The graph of a node's situations, as real runs have shown it so far. A machine that uses its node cannot run apart from
 * it, so the graph cannot be computed beforehand. `@xstate/graph` finds the paths through what is known.
 *
 * A _vertex_ is a situation with its first context, or with any other. So the graph stays finite if a context grows, but
 * the same path may then lead to different steps.
 */
import { InvalidOptionError } from "../../base/errors.js";
import { canonical } from "../actors/canonical.js";
import { explore, type Model, nearest } from "../model-graph.js";
import { ContextVariety } from "./context-variety.js";
import type { MachineRun } from "./machine-run.js";
import type { RunStep, StepKind } from "./run-step.js";

/** The ids of steps, from the start of a run. */
export type Path = readonly string[];

export interface Vertex {
  readonly key: string;
  readonly place: string;
  /** The shortest steps that have really led here. */
  path: Path;
  readonly steps: Map<string, StepKind>;
  /** Where each tried step has led. Null for a step to which no run has found back. */
  readonly targets: Map<string, Vertex | null>;
  /** The steps that have changed the context. */
  readonly counting: Set<string>;
  /** The innermost states of the machine that no step has left from here. Empty unless the tree is healthy. */
  readonly stuck: Set<string>;
}

interface Route {
  readonly vertex: Vertex;
  readonly path: Path;
}

/** How often a loop is repeated in the search for a state that has not been reached. */
const LOOP_REPEATS = 10;

export class LearnedGraph {
  readonly #maxStates: number;
  readonly #vertices = new Map<string, Vertex>();
  readonly #firstContexts = new Map<string, string>();
  /** Each tried setback with its place. */
  readonly #setbacks = new Set<string>();
  readonly #variety = new ContextVariety();

  constructor(maxStates: number) {
    this.#maxStates = maxStates;
  }

  get vertices(): readonly Vertex[] {
    return [...this.#vertices.values()];
  }

  /** Returns the vertex at which the run is, and adds it if it is new. @throws InvalidOptionError beyond `maxStates` */
  locate(run: MachineRun): Vertex {
    const key = this.#keyOf(run);
    const vertex = this.#vertices.get(key) ?? this.#add(key, run);
    if (run.taken.length < vertex.path.length) vertex.path = [...run.taken];
    for (const { id, kind } of run.steps) vertex.steps.set(id, kind);
    return vertex;
  }

  /** Notes a step that the run has just taken, and returns where it has led. */
  learn(from: Vertex, { id, kind }: RunStep, run: MachineRun, contextBefore: unknown): Vertex {
    const { record, view } = run.machine;
    if (kind === "setback") this.#setbacks.add(from.place + id);
    if (kind === "machine") {
      const wasLeft = (state: string): boolean => record.passed.some((active) => !active.includes(state));
      for (const state of [...from.stuck].filter(wasLeft)) from.stuck.delete(state);
      if (view?.context !== contextBefore) from.counting.add(id);
    }
    const target = this.locate(run);
    from.targets.set(id, from.targets.get(id) ?? target);
    return target;
  }

  isUntried(vertex: Vertex, id: string): boolean {
    const isKnownSetback = vertex.steps.get(id) === "setback" && this.#setbacks.has(vertex.place + id);
    return !vertex.targets.has(id) && !isKnownSetback;
  }

  untriedOf(vertex: Vertex): readonly string[] {
    return [...vertex.steps.keys()].filter((id) => this.isUntried(vertex, id));
  }

  /** Returns a step of the machine after which an untried step is at most one further step away. */
  stepTowardsUntried(from: Vertex): string | undefined {
    const hasUntried = (vertex: Vertex): boolean => this.untriedOf(vertex).length > 0;
    const exits = machineExitsOf(from);
    const best =
      exits.find(({ target }) => hasUntried(target)) ??
      exits.find(({ target }) => machineExitsOf(target).some((next) => hasUntried(next.target)));
    return best?.id;
  }

  /** The shortest path to each vertex. */
  routes(): ReadonlyMap<Vertex, Path> {
    const [initial] = this.#vertices.values();
    const { states } = explore(modelFrom(initial as Vertex, () => true));
    return new Map(states.map(({ vertex, path }) => [vertex, path]));
  }

  /** Paths that repeat each loop that changes the context, such as a count of attempts. */
  loops(): readonly Path[] {
    const paths = new Map<string, Path>();
    for (const vertex of this.#vertices.values()) {
      for (const id of vertex.counting) {
        const loop = loopThrough(vertex, id);
        const key = vertex.place + loop.join();
        if (loop.length === 0 || paths.has(key)) continue;
        const repeated = Array.from({ length: LOOP_REPEATS }, () => loop).flat();
        paths.set(key, [...vertex.path, ...repeated]);
      }
    }
    return [...paths.values()];
  }

  /** The machine's states that cannot be left from some vertex, not even after further steps within them. */
  stuckStates(): ReadonlySet<string> {
    const stuck = new Map(this.vertices.map((vertex) => [vertex, new Set(vertex.stuck)]));
    for (let hasChanged = true; hasChanged;) {
      hasChanged = false;
      for (const [vertex, states] of stuck) {
        const next = machineExitsOf(vertex).map(({ target }) => target);
        const escapable = [...states].filter((state) => next.some((each) => stuck.get(each)?.has(state) !== true));
        for (const state of escapable) states.delete(state);
        hasChanged ||= escapable.length > 0;
      }
    }
    return new Set([...stuck.values()].flatMap((states) => [...states]));
  }

  #keyOf({ situation, isOver, machine }: MachineRun): string {
    if (isOver) return situation;
    const context = canonical(machine.view?.context);
    this.#variety.add(machine.view?.context);
    if (!this.#firstContexts.has(situation)) this.#firstContexts.set(situation, context);
    return `${situation} ${this.#firstContexts.get(situation) === context ? "first" : "other"}`;
  }

  #add(key: string, { place, taken, isHealthy, machine }: MachineRun): Vertex {
    if (this.#vertices.size >= this.#maxStates) throw this.#tooMany();
    const stuck = new Set(isHealthy ? machine.states : []);
    const vertex = {
      key,
      place,
      path: [...taken],
      stuck,
      steps: new Map(),
      targets: new Map(),
      counting: new Set<string>(),
    };
    this.#vertices.set(key, vertex);
    return vertex;
  }

  #tooMany(): InvalidOptionError {
    const { growing } = this.#variety;
    const cause = growing === null ? "" : `, and context.${growing.field} grows (${growing.count} values so far)`;
    const problem = `but the test has found more than ${this.#maxStates}${cause}; give fewer samples and documents, or raise it`;
    return new InvalidOptionError("maxStates", this.#maxStates, "at least the number of situations", problem);
  }
}

/** The tried steps of the machine, with where they have led. */
function machineExitsOf({ targets, steps }: Vertex): readonly { readonly id: string; readonly target: Vertex }[] {
  return [...targets].flatMap(([id, target]) =>
    target !== null && steps.get(id) === "machine" ? [{ id, target }] : [],
  );
}

/** The step and the machine's shortest way back; empty if there is none. */
function loopThrough(vertex: Vertex, id: string): Path {
  const target = vertex.targets.get(id) ?? null;
  if (target === null) return [];
  const model = modelFrom(target, (kind) => kind === "machine");
  const back = nearest(model, (route) => route.vertex === vertex);
  return back === undefined ? [] : [id, ...back.path];
}

function modelFrom(start: Vertex, follows: (kind: StepKind | undefined) => boolean): Model<Route, string> {
  return {
    initial: { vertex: start, path: [] },
    keyOf: ({ vertex }) => vertex.key,
    stepsOf: ({ vertex: { targets, steps } }) =>
      [...targets.keys()].filter((id) => targets.get(id) !== null && follows(steps.get(id))),
    next: ({ vertex, path }, id) => ({ vertex: vertex.targets.get(id) as Vertex, path: [...path, id] }),
  };
}
