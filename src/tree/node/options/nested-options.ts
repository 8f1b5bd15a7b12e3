/** A node's options that are objects of numbers. Release 0.5.0 ignored unknown names in them, so those only warn. */
import type { Thresholds } from "../../../../machines/node/thresholds.js";
import { surface, textOf } from "../../../base/mishaps.js";
import { assertThreshold, delay, knownKeys } from "../../../base/option-checks.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { NODE_DEFAULTS } from "./defaults.js";
import type { NodeOptions } from "./options.js";

const WARNINGS_MAX = 100;

/** Many nodes, and each restart of a child, may have the same options. */
const warned = new Set<string>();

/** The names come from the type of `given`, so one without a default does not compile. @throws InvalidOptionError */
export function toDelays<Name extends string>(
  option: string,
  given: Partial<Record<Name, number>> | undefined,
  defaults: Record<NoInfer<Name>, number>,
): Record<Name, number> {
  const names = Object.keys(defaults) as Name[];
  warnOfIgnored(option, given, names);
  const delays = { ...defaults };
  for (const name of names) delays[name] = delay(`${option}.${name}`, given?.[name] ?? defaults[name]);
  return delays;
}

/** @throws InvalidOptionError */
export function toThresholds(option: string, given: NodeOptions["thresholds"]): Thresholds {
  const thresholds: Required<NonNullable<typeof given>> = {
    degraded: given?.degraded ?? NODE_DEFAULTS.thresholds.degraded,
    failed: given?.failed ?? NODE_DEFAULTS.thresholds.failed,
  };
  warnOfIgnored(option, given, Object.keys(thresholds));
  for (const [name, threshold] of Object.entries(thresholds)) {
    assertThreshold(`${option}.${name}`, threshold);
    warnOfIgnored(`${option}.${name}`, threshold, ["count", "fraction"]);
  }
  return thresholds;
}

function warnOfIgnored(option: string, given: unknown, names: readonly string[]): void {
  if (given === undefined || given === null) return;
  if (typeof given !== "object" || Array.isArray(given))
    return warnOnce(new InvalidOptionError(option, given, `an object with the options ${names.join(", ")}`));
  try {
    knownKeys(option, given, names);
  } catch (error) {
    warnOnce(error);
  }
}

/** Warns of an option that a node ignores, once for each message. */
export function warnOnce(error: unknown): void {
  const text = textOf(error);
  if (warned.has(text) || warned.size >= WARNINGS_MAX) return;
  warned.add(text);
  surface(error, "a node ignores an option");
}
