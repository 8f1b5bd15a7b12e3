/** Counts the states of each parallel region and the values of each field, so that an error can name what multiplies. */
import { InvalidOptionError } from "../../base/errors.js";
import { describeMachine } from "../../statechart/describe.js";
import { canonical } from "../actors/canonical.js";
import type { TestedMachine } from "./tested-machine.js";

const VALUES_MAX = 100;
/** A field with fewer values is a flag or a choice among samples. */
const GROWING_VALUES_MIN = 4;
const NAMES_MAX = 8;

type Variety = Map<string, Set<string>>;

export class StateVariety {
  readonly #regions: Variety = new Map();
  readonly #fields: Variety = new Map();

  add({ original, view, states }: TestedMachine): void {
    const chart = describeMachine(original);
    const parallels = new Set(chart.states.filter(({ type }) => type === "parallel").map(({ path }) => path));
    for (const { path, parent } of chart.states) {
      if (parent === null || !parallels.has(parent)) continue;
      const within = states.filter((state) => state.startsWith(`${path}.`));
      if (within.length > 0) note(this.#regions, path, () => within.join());
    }
    const context: unknown = view?.context;
    if (typeof context !== "object" || context === null) return;
    for (const [field, value] of Object.entries(context)) note(this.#fields, field, () => canonical(value));
  }

  tooMany(maxStates: number): InvalidOptionError {
    const causes = [this.#describeFields(), this.#describeRegions()].filter(Boolean).map((cause) => `, and ${cause}`);
    const remedy = "give fewer samples and documents, raise it, or bound the search with maxSteps";
    const problem = `but the test has found more than ${maxStates}${causes.join("")}; ${remedy}`;
    return new InvalidOptionError("maxStates", maxStates, "at least the number of situations", problem);
  }

  #describeRegions(): string {
    const regions = varying(this.#regions).map(([path, count]) => `${path} (${count} states)`);
    return regions.length < 2 ? "" : `the parallel regions ${regions.join(", ")} multiply them`;
  }

  #describeFields(): string {
    const fields = varying(this.#fields);
    const [most, count = 0] = fields[0] ?? [];
    if (count >= GROWING_VALUES_MIN) return `context.${most} grows (${count} values so far)`;
    return fields.length === 0 ? "" : `the values of ${fields.map(([field]) => `context.${field}`).join(", ")} vary`;
  }
}

function note(variety: Variety, name: string, valueOf: () => string): void {
  const values = variety.get(name) ?? new Set();
  if (values.size < VALUES_MAX) values.add(valueOf());
  variety.set(name, values);
}

/** The names with more than one value, each with its count, most first. */
function varying(variety: Variety): readonly (readonly [string, number])[] {
  const counts = Array.from(variety, ([name, { size }]) => [name, size] as const).filter(([, size]) => size > 1);
  return counts.toSorted(([, one], [, other]) => other - one).slice(0, NAMES_MAX);
}
