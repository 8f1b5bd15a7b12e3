/** Places in a step's input that are filled when it runs. */
import { isTypedValue } from "./typed-values.js";

type Key = string | number;

/** Stands for a variable, a step's result or a mapped step's element, and a way into it. What is not there becomes null. */
export interface Reference {
  readonly $from: readonly ["variable" | "result" | "item", ...Key[]];
}

/** A variable of the run, or a part of it: `variable("order", "lines", 0)`. */
export function variable(name: string, ...path: readonly Key[]): Reference {
  return { $from: ["variable", name, ...path] };
}

/** The result of a step, or a part of it: `resultOf("list", "files")`. That step becomes a dependency. */
export function resultOf(step: string, ...path: readonly Key[]): Reference {
  return { $from: ["result", step, ...path] };
}

/** The element for which a mapped step runs, or a part of it: `item("url")`. */
export function item(...path: readonly Key[]): Reference {
  return { $from: ["item", ...path] };
}

export function isReference(value: unknown): value is Reference {
  return typeof value === "object" && value !== null && "$from" in value;
}

export function referencesIn(value: unknown): readonly Reference[] {
  if (typeof value !== "object" || value === null || isTypedValue(value)) return [];
  return isReference(value) ? [value] : Object.values(value).flatMap(referencesIn);
}

/** The variables, or the steps, that a step refers to. */
export function namesIn(
  { input, map, sleep }: { readonly input?: unknown; readonly map?: object; readonly sleep?: unknown },
  source: "variable" | "result",
): string[] {
  if (input === undefined && map === undefined && sleep === undefined) return [];
  return referencesIn([input, map, sleep]).flatMap(({ $from }) => ($from[0] === source ? [String($from[1])] : []));
}

export interface Sources {
  readonly variables: unknown;
  readonly item: unknown;
  result(step: string): unknown;
}

export function fillIn(value: unknown, sources: Sources): unknown {
  if (typeof value !== "object" || value === null || isTypedValue(value)) return value;
  if (isReference(value)) return lookUp(value, sources) ?? null;
  if (Array.isArray(value)) return value.map((each) => fillIn(each, sources));
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, fillIn(each, sources)]));
}

function lookUp({ $from: [source, ...path] }: Reference, sources: Sources): unknown {
  if (source === "result") return path.slice(1).reduce(partOf, sources.result(String(path[0])));
  return path.reduce(partOf, source === "item" ? sources.item : sources.variables);
}

export function partOf(value: unknown, key: Key): unknown {
  const isThere = typeof value === "object" && value !== null && Object.hasOwn(value, key);
  return isThere ? (value as Readonly<Record<Key, unknown>>)[key] : undefined;
}
