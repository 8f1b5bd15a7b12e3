/**
 * The crash report. Users keep reports as fixtures, so this is a stored format: `test/compat/frozen-crashes` has samples of
 * each version, which every later release must replay. Version 1 lacks the optional fields other than `eventMs`.
 *
 * The names of states and actors are values, not keys, so that hiding a field such as `password` leaves the state of that
 * name alone.
 */

/** A machine's crash as plain JSON, for `replayCrash`. Only a node with `revealPayloads` makes one. */
export interface CrashReport extends CrashedStep {
  readonly version: 1 | 2;
  /** A node's path, or an actor's `kind/id`. */
  readonly name: string;
  /** Whether the machine had a parent node, was a root's, or was an actor. */
  readonly runsAs: "child" | "root" | "actor";
  readonly error: { readonly name?: string; readonly message: string; readonly stack?: string };
  /** What `eventTimeMs` returned in the step of a durable actor, if its event has a time of its own. */
  readonly eventMs?: number;
  /** Who sent the event. Empty if that is the machine itself, or unknown. */
  readonly sender: string;
  /** The most microsteps that the node allowed for one step. */
  readonly maxIterations: number;
  /** The `path` and `state` of what `nodeOf` returned. Add a stand-in for any other member that the step uses. */
  node?: CrashReport["context"];
  /** Stand-ins for the environment variables that the step reads. No report has their values. */
  env?: Record<string, string | null>;
  /** Each `systemId` that was in use at the crash. */
  readonly systemIds?: readonly string[];
  /** The invoked or spawned machines whose error has reached this one, outermost first. */
  readonly inner?: readonly InnerCrash[];
  /** Up to 20 events before the crashing one, and the machine before them. Null if they are not kept or do not fit. */
  readonly earlier: {
    readonly states: readonly string[];
    context: CrashReport["context"];
    readonly steps: readonly { readonly atMs: number; readonly sender: string; event: CrashReport["event"] }[];
    readonly proof?: Proof;
  } | null;
}

/** The step in which one machine has failed. */
export interface CrashedStep {
  /** The machine's own `id`. */
  readonly machine: string;
  /**
   * `step` is a guard, an assign or another function that computes the step. `action` is one of the machine's own actions,
   * and `actor` an invoked or spawned actor. `other` is anything outside one step, such as an endless chain of events.
   */
  readonly thrownBy: "step" | "action" | "actor" | "other";
  /** When the crashing step was taken, in milliseconds since 1970. */
  readonly atMs: number;
  /** The machine's own `systemId`. */
  readonly systemId?: string;
  /** The paths of the innermost states before the step. Null for a crash at the start. */
  readonly states: readonly string[] | null;
  /** The id of each history state, followed by the ids of the states that it remembers. */
  readonly history: readonly (readonly string[])[];
  /** The id of each invoked or spawned actor, followed by its `systemId` if it has one. */
  readonly children: readonly (readonly string[])[];
  /** The context before the step. Put a stand-in in place of a part that is missing or hidden. */
  // oxlint-disable-next-line typescript/no-explicit-any -- a test assigns to any part of it
  context: any;
  /** The crashing event. At the start, its field `input` is the machine's input. */
  // oxlint-disable-next-line typescript/no-explicit-any -- as `context`
  event: any;
  readonly proof?: Proof;
}

/** The step in which an invoked or spawned machine has failed. */
export interface InnerCrash extends CrashedStep {
  /** The actor's `id`. */
  readonly id: string;
  /** The `src` of each actor from the outermost machine's child down to this one. Empty for logic that was spawned by value. */
  readonly sources: readonly string[];
}

/** What happened when the step was taken again at the crash, on the report's own copy and without its actions. */
export interface Proof {
  /** `untried` means that the step needs its actions or a stand-in. After `missed`, no replay passes. */
  readonly outcome: "repeated" | "untried" | "missed";
  /** An action has changed data before the step threw. */
  readonly needsActions?: true;
  /** The results of `Math.random()` with which the crash has repeated. */
  readonly randomNumbers?: readonly number[];
  /** The value of `NODE_ENV`, and for each other variable that the step has read, a marker that says whether it was set. */
  readonly env?: Readonly<Record<string, unknown>>;
  /** The times at which the crash has repeated. */
  readonly clocks?: ProcessClocks;
}

/** What `performance.now()`, `process.uptime()` and `process.hrtime()` return. Each process has other origins. */
export interface ProcessClocks {
  readonly performanceMs: number;
  readonly uptimeMs: number;
  readonly hrtimeMs: number;
}

/** The most characters of a report's JSON. */
export const REPORT_LENGTH_MAX = 65_536;
/** The most levels of a report's JSON. */
export const REPORT_DEPTH_MAX = 200;
/** The most events in `earlier`. */
export const EARLIER_STEPS_MAX = 20;

/** The only key of a _marker_: an object that stands for a value which JSON lacks. The key's value is a `Mark`. */
export const MARKER = "fractal$";

/**
 * A _place_ is the path of a value in the data, such as `context.lines.0`. Fields are a record of encoded values, and a
 * map's entry is either one such field or a pair.
 */
export type Mark =
  | readonly [type: "undefined"]
  | readonly [type: "number" | "bigint" | "Date" | "URL" | "Buffer" | "bytes", text: string]
  | readonly [type: "RegExp", source: string, flags: string]
  /** A string that only looks hidden, in pieces that do not. */
  | readonly [type: "text", pieces: readonly string[]]
  | readonly [type: "Set" | "Map", entries: readonly unknown[]]
  /** `bare` is an object without a prototype, and `object` one that has the marker's key. */
  | readonly [type: "bare" | "object", fields: object]
  /** An array with holes, or with named fields, as the match of a regular expression has. */
  | readonly [type: "array", fields: object, length: number]
  | readonly [type: "Error", className: string, fields: object]
  /** The object that is also at an earlier place. */
  | readonly [type: "same", place: string]
  /** An object or function of which only these fields are known. A replay notices its use. */
  | readonly [type: "missing", what: string, fields: object]
  /** Any other value that is not there. A replay cannot notice its use. */
  | readonly [type: "omitted", why: string];

/** The key in a context or an event of which `publicContext` or `history.redact` has left a part. Its value is `omitted`. */
export const REST = "…";

/** The errors that a report restores exactly, unless they have further fields. */
export const ERROR_CLASSES: ReadonlyMap<string, ErrorConstructor> = new Map<string, ErrorConstructor>(
  [Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError].map((type) => [type.name, type]),
);

/** Whether the log's rules or the option `hide` may have replaced a part of this string. */
export function looksHidden(text: string): boolean {
  return text.includes("***") || text === "[hidden]";
}

export function placeBelow(place: string, name: string | number): string {
  return `${place}.${String(name).replaceAll(/[.\\]/g, "\\$&")}`;
}
