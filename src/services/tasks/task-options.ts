/** What users say of tasks and workers, made complete. */
import type { Capabilities, Needs } from "../../../machines/tasks/fitting.js";
import type { TaskLimit, TaskWish } from "../../../machines/tasks/requests.js";
import { InvalidOptionError } from "../../errors.js";
import { delay, delayOrNone, known, positiveInteger, record } from "../../option-checks.js";
import { text } from "../client/request-checks.js";

export interface TaskOptions {
  /** Selects the worker's handler. */
  readonly type: string;
  /** What the handler gets: plain data. Of more than 64 KB hand over a name under which it is found. */
  readonly input?: unknown;
  /** Names it: another one with this id is the same task. @default a new one */
  readonly id?: string;
  /** As `id`, for keys that come from elsewhere: whoever creates it again gets the one that is there. */
  readonly idempotencyKey?: string;
  /** What its worker must have: labels, or values by label: `{ gpu: true, memory: { min: 8 }, region: ["eu", "us"] }`. @default nothing */
  readonly needs?: Needs | readonly string[];
  /** What its worker should have, if one with that is free. @default nothing */
  readonly prefers?: Needs | readonly string[];
  /** How many of its worker's slots it takes. @default 1 */
  readonly cost?: number;
  /** From 0 to 9; greater ones go first, but whoever has waited for a minute more counts as greater by 1. @default 0 */
  readonly priority?: number;
  /** At most `max` tasks with this key run at a time. @default no limit */
  readonly limit?: TaskLimit;
  /** How long until it is due, milliseconds. @default 0 */
  readonly delayMs?: number;
  /** How long it may wait for a worker once it is due, milliseconds; then it is expired. @default without limit */
  readonly waitMs?: number;
  /** How long an attempt may take, milliseconds; then its signal aborts, and it has failed. @default without limit */
  readonly runMs?: number;
  /** How often it is tried. Attempts that ended with their worker do not count. @default 3 */
  readonly attempts?: number;
  /** Until the second attempt, milliseconds; doubles from then on. @default 1_000 */
  readonly backoffMs?: number;
}

const NAMES =
  "type input id idempotencyKey needs prefers cost priority limit delayMs waitMs runMs attempts backoffMs".split(" ");

const PRIORITY_MAX = 9;

/** @throws InvalidOptionError */
export function toWish(options: TaskOptions, id: string, worker: string | null): TaskWish {
  known("options", record("options", options), NAMES);
  const { priority = 0, limit = null, waitMs = null, runMs = null, input } = options;
  if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX) {
    throw new InvalidOptionError("priority", priority, `an integer from 0 to ${PRIORITY_MAX}`);
  }
  if (limit !== null) positiveInteger("limit.max", record("limit", limit).max);
  return {
    id: text("id", options.id ?? id),
    type: text("type", options.type),
    ...(input !== undefined && { input }),
    needs: toNeeds("needs", options.needs),
    prefers: toNeeds("prefers", options.prefers),
    cost: positiveInteger("cost", options.cost ?? 1),
    priority,
    limit: limit === null ? null : { key: text("limit.key", limit.key), max: limit.max },
    delayMs: delayOrNone("delayMs", options.delayMs ?? 0),
    waitMs: waitMs === null ? null : delay("waitMs", waitMs),
    runMs: runMs === null ? null : delay("runMs", runMs),
    attemptsMax: positiveInteger("attempts", options.attempts ?? 3),
    backoffMs: delayOrNone("backoffMs", options.backoffMs ?? 1_000),
    worker,
    idempotencyKey: options.idempotencyKey === undefined ? null : text("idempotencyKey", options.idempotencyKey),
  };
}

/** Labels alone are those that are true. */
export function toNeeds(option: string, needs: Needs | readonly string[] = {}): Needs {
  return isList(needs) ? labelsOf(option, needs) : record(option, needs);
}

export function toCapabilities(capabilities: Capabilities | readonly string[] = {}): Capabilities {
  if (isList(capabilities)) return labelsOf("capabilities", capabilities);
  for (const [label, value] of Object.entries(record("capabilities", capabilities))) {
    const isValue = typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
    if (!isValue) throw new InvalidOptionError(`capabilities.${label}`, value, "text, a finite number, true or false");
  }
  return capabilities;
}

function labelsOf(option: string, labels: readonly string[]): Readonly<Record<string, true>> {
  return Object.fromEntries(labels.map((label, place) => [text(`${option}[${place}]`, label), true]));
}

function isList(value: object): value is readonly string[] {
  return Array.isArray(value);
}
