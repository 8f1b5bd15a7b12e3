/** The steps of a definition in an order in which they can run (A. B. Kahn, "Topological sorting of large networks", 1962). */
import { kindOf, type StepDefinition, type StepKind, type WorkflowDefinition } from "./definition.js";
import { isReference, namesIn } from "./references.js";

export interface Vertex {
  readonly definition: StepDefinition;
  readonly kind: StepKind;
  readonly type: string;
  /** Declared ones, and those whose results it names. */
  readonly dependencies: readonly string[];
  readonly successors: Vertex[];
  /** The step over whose result it is mapped. */
  readonly source: string | null;
  /** The longest way from its beginning to the end of the workflow. */
  rank: number;
}

export interface GraphFault {
  readonly reason: "duplicate" | "unknown" | "self" | "cycle";
  /** The step; the step and what it depends on; or the cycle, in which each depends on the next. */
  readonly path: readonly string[];
}

type Graph = readonly Vertex[];

/** Whoever has checked a definition has made it already. */
const graphs = new WeakMap<WorkflowDefinition, Graph | GraphFault>();

export function graphOf(definition: WorkflowDefinition): Graph | GraphFault {
  let graph = graphs.get(definition);
  if (graph === undefined) graphs.set(definition, (graph = build(definition.steps)));
  return graph;
}

function build(steps: readonly StepDefinition[]): Graph | GraphFault {
  const vertices = new Map<string, Vertex>();
  for (const step of steps) {
    if (vertices.has(step.id)) return { reason: "duplicate", path: [step.id] };
    vertices.set(step.id, toVertex(step));
  }
  for (const [id, vertex] of vertices) {
    for (const dependency of vertex.dependencies) {
      const before = vertices.get(dependency);
      if (before === undefined) return { reason: "unknown", path: [id, dependency] };
      if (before === vertex) return { reason: "self", path: [id, id] };
      before.successors.push(vertex);
    }
  }
  const order = sort([...vertices.values()]);
  return order.length < vertices.size ? findCycle(vertices, order) : rank(vertices, order);
}

function toVertex(definition: StepDefinition): Vertex {
  const { id, type = id, dependencies: declared = [], map, when } = definition;
  const all = declared.concat(namesIn(definition, "result"), when === undefined ? [] : Object.keys(when));
  const source = isReference(map?.over) && map.over.$from[0] === "result" ? String(map.over.$from[1]) : null;
  const dependencies = all.length > 1 ? [...new Set(all)] : all;
  return { definition, kind: kindOf(definition), type, dependencies, successors: [], source, rank: 0 };
}

function sort(vertices: Graph): Graph {
  const order = vertices.filter(({ dependencies }) => dependencies.length === 0);
  const missing = new Map<Vertex, number>();
  for (const { successors } of order) {
    for (const next of successors) {
      const count = (missing.get(next) ?? next.dependencies.length) - 1;
      if (count === 0) order.push(next);
      else missing.set(next, count);
    }
  }
  return order;
}

/** Each step that could not be sorted depends on another such step. */
function findCycle(vertices: Map<string, Vertex>, sorted: Graph): GraphFault {
  for (const { definition } of sorted) vertices.delete(definition.id);
  const way = new Set<string>();
  let [id = ""] = vertices.keys();
  while (!way.has(id)) {
    way.add(id);
    id = vertices.get(id)?.dependencies.find((each) => vertices.has(each)) ?? id;
  }
  const path = [...way, id];
  return { reason: "cycle", path: path.slice(path.indexOf(id)) };
}

/** Critical path first (T. C. Hu, 1961); a step that goes depth first is ahead of the one that it follows. */
function rank(vertices: ReadonlyMap<string, Vertex>, order: Graph): Graph {
  for (const vertex of order.toReversed()) {
    const after = vertex.successors.reduce((longest, next) => Math.max(longest, next.rank), 0);
    vertex.rank = after + (vertex.definition.estimateMs ?? 1);
  }
  for (const vertex of order) {
    if (vertex.definition.map?.order === "depth") vertex.rank = (vertices.get(vertex.source ?? "")?.rank ?? 0) + 1;
  }
  return order;
}
