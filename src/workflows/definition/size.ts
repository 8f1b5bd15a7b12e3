/**
 * Bounds a definition before anything copies it. Steps may share one list of dependencies, which is stored once for
 * each of them, so a definition that is small in memory can be far too large to store.
 */
import { STEPS_MAX } from "../../../machines/workflows/advance.js";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { between } from "./fields.js";

/** A definition is stored as one JSON string, and V8 has no longer strings. */
const DEPENDENCY_BYTES_MAX = 2 ** 29;
/** Deeper than any definition that can be copied. */
const NESTING_MAX = 100;

interface Measured {
  readonly outline: unknown;
  readonly dependencyBytes: number;
}

/** The least that a list of step ids takes as JSON. */
export function bytesOfIds(ids: readonly unknown[]): number {
  return ids.reduce<number>((sum, id) => sum + String(id).length + 3, 0);
}

/** @throws InvalidOptionError if dependencies of this size cannot be stored */
export function checkDependencyBytes(option: string, bytes: number): void {
  if (bytes <= DEPENDENCY_BYTES_MAX) return;
  const rule = `at most ${DEPENDENCY_BYTES_MAX} bytes as JSON (put one step between two wide stages, or use map)`;
  throw new InvalidOptionError(option, bytes, rule);
}

/**
 * Checks the number of steps and the size of the dependencies of an unvalidated workflow and its inline children.
 * Returns the workflow without those dependencies, which is the part that is left to measure.
 *
 * @throws InvalidOptionError
 */
export function checkSize(workflow: unknown): unknown {
  const { outline, dependencyBytes } = new Measurer().workflow("workflow", workflow, 0);
  checkDependencyBytes("the dependencies of the workflow", dependencyBytes);
  return outline;
}

/** Visits each distinct workflow and list once. */
class Measurer {
  readonly #workflows = new Map<unknown, Measured>();
  /** Null for a list that has something other than ids. */
  readonly #lists = new Map<unknown, number | null>();

  workflow(option: string, workflow: unknown, depth: number): Measured {
    const steps = Array.isArray(workflow) ? workflow : propertyOf(workflow, "steps");
    const unmeasured = { outline: workflow, dependencyBytes: 0 };
    const known = this.#workflows.get(workflow);
    if (known !== undefined || !Array.isArray(steps) || depth > NESTING_MAX) return known ?? unmeasured;
    if (steps.length > STEPS_MAX) between(1, STEPS_MAX)(`${option}.steps.length`, steps.length as never);
    // A workflow that contains itself is rejected when it is copied.
    this.#workflows.set(workflow, unmeasured);
    const parts = steps.map((step: unknown, index) => this.#step(`${option}.steps[${index}]`, step, depth));
    const outlines = parts.map(({ outline }) => outline);
    const measured = {
      outline: steps === workflow ? outlines : { ...(workflow as object), steps: outlines },
      dependencyBytes: parts.reduce((sum, part) => sum + part.dependencyBytes, 0),
    };
    this.#workflows.set(workflow, measured);
    return measured;
  }

  #step(option: string, step: unknown, depth: number): Measured {
    if (typeof step !== "object") return { outline: step, dependencyBytes: 0 };
    const bytes = this.#list(propertyOf(step, "dependencies"));
    const child = this.workflow(`${option}.workflow`, propertyOf(step, "workflow"), depth + 1);
    return {
      outline: { ...step, ...(bytes !== null && { dependencies: null }), workflow: child.outline },
      dependencyBytes: (bytes ?? 0) + child.dependencyBytes,
    };
  }

  #list(ids: unknown): number | null {
    if (Array.isArray(ids) && !this.#lists.has(ids))
      this.#lists.set(ids, ids.every((id) => typeof id === "string") ? bytesOfIds(ids) : null);
    return this.#lists.get(ids) ?? null;
  }
}
