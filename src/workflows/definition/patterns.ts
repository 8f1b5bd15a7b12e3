/** The usual shapes of a workflow. They only write `dependencies`, and can be put into each other. */
import type { StepDefinition } from "../../../machines/workflows/definition.js";
import { bytesOfIds, checkDependencyBytes } from "./size.js";

/** A step, its id alone, or several. */
export type StepsLike = string | StepDefinition | readonly StepsLike[];

/** Side by side: `parallel("a", "b", "c")`. */
export function parallel(...parts: readonly StepsLike[]): StepDefinition[] {
  return parts.flatMap(toSteps);
}

/**
 * One after the other: the first steps of each part depend on the last ones of the part before.
 *
 * @throws InvalidOptionError if the dependencies would be too many to store
 * @example
 * ```ts
 * const steps = sequential("build", parallel("lint", "test"), { id: "deploy", timeoutMs: 60_000 });
 * ```
 */
export function sequential(...parts: readonly StepsLike[]): StepDefinition[] {
  const stages = parts.map(toSteps).filter((steps) => steps.length > 0);
  return stages.flatMap((steps, place) => (place === 0 ? steps : after(stages[place - 1] ?? [], steps)));
}

/** Fan-out and fan-in: `diamond("split", ["left", "right"], "join")`. */
export function diamond(first: StepsLike, middle: readonly StepsLike[], last: StepsLike): StepDefinition[] {
  return sequential(first, middle, last);
}

function toSteps(part: StepsLike): StepDefinition[] {
  if (typeof part === "string") return [{ id: part }];
  return Array.isArray(part) ? (part as readonly StepsLike[]).flatMap(toSteps) : [part as StepDefinition];
}

/** Steps with the same dependencies share one list, so two wide stages take linear memory. */
function after(before: readonly StepDefinition[], steps: readonly StepDefinition[]): StepDefinition[] {
  const needed = new Set<string>();
  for (const ids of listsOf(before)) for (const id of ids) needed.add(id);
  const last = before.map(({ id }) => id).filter((id) => !needed.has(id));
  const own = new Set(steps.map(({ id }) => id));
  const ofFirstSteps = listsOf(steps).filter((ids) => !ids.some((id) => own.has(id)));
  checkDependencyBytes("the dependencies of a stage", ofFirstSteps.length * bytesOfIds(last));
  const extended = new Map(ofFirstSteps.map((ids) => [ids, [...ids, ...last]]));
  return steps.map((step) => {
    const dependencies = extended.get(dependenciesOf(step));
    return dependencies === undefined ? step : { ...step, dependencies };
  });
}

const NONE: readonly string[] = [];

function dependenciesOf({ dependencies = NONE }: StepDefinition): readonly string[] {
  return dependencies.length === 0 ? NONE : dependencies;
}

/** The distinct lists of dependencies that the steps have. */
function listsOf(steps: readonly StepDefinition[]): (readonly string[])[] {
  return [...new Set(steps.map(dependenciesOf))];
}
