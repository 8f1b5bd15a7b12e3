/** Finds a crash report in what a user has saved, and checks its form. No error quotes a value, which may be a customer's. */
import { propertyOf } from "../../base/mishaps.js";
import { isPlainPrototype } from "../../base/realms.js";
import {
  type CrashedStep,
  type CrashReport,
  EARLIER_STEPS_MAX,
  REPORT_DEPTH_MAX,
} from "../../statechart/crash/crash-report.js";
import { badReport } from "../../statechart/crash/replay/bad-report.js";

/** About the most characters of a report with the user's stand-ins. */
const LENGTH_MAX = 1_000_000;

type Check = (value: unknown) => boolean;

const isString: Check = (value) => typeof value === "string";
const isTime: Check = (value) => typeof value === "number" && !Number.isNaN(new Date(value).getTime());
const isPresent: Check = (value) => value !== undefined;
const isStrings = listOf(isString);
const isIds: Check = (value) => isStrings(value) && propertyOf(value, "length") !== 0;
const isStep = recordOf({ atMs: isTime, sender: isString, event: isPresent });
const isRecord: Check = (value) => typeof value === "object" && value !== null;
const isProof = recordOf({
  outcome: oneOf("repeated", "untried", "missed"),
  randomNumbers: optional(listOf((value) => typeof value === "number")),
  env: optional(isRecord),
  clocks: optional(recordOf({ performanceMs: Number.isFinite, uptimeMs: Number.isFinite, hrtimeMs: Number.isFinite })),
});
const isEarlier = recordOf({
  states: isStrings,
  context: isPresent,
  steps: listOf(isStep, EARLIER_STEPS_MAX),
  proof: optional(isProof),
});

const STEP_FIELDS: Readonly<Record<keyof CrashedStep, Check>> = {
  machine: isString,
  thrownBy: oneOf("step", "action", "actor", "other"),
  atMs: isTime,
  systemId: optional(isString),
  states: (value) => value === null || isStrings(value),
  history: listOf(isIds),
  children: listOf(isIds),
  context: isPresent,
  event: isPresent,
  proof: optional(isProof),
};

const FIELDS: Readonly<Record<Exclude<keyof CrashReport, "version">, Check>> = {
  ...STEP_FIELDS,
  name: isString,
  runsAs: oneOf("child", "root", "actor"),
  error: recordOf({ message: isString }),
  eventMs: optional(isTime),
  sender: isString,
  maxIterations: (value) => Number.isSafeInteger(value) && (value as number) > 0,
  node: optional(isRecord),
  env: optional(isRecord),
  systemIds: optional(isStrings),
  inner: optional(listOf(recordOf({ ...STEP_FIELDS, proof: isProof, id: isString, sources: isStrings }))),
  earlier: (value) => value === null || isEarlier(value),
};

/** Accepts a report, the output of `explain --json` or a log line, each also as JSON text. @throws InvalidOptionError */
export function readReport(given: unknown): CrashReport {
  const report = reportIn(typeof given === "string" ? parsed(given) : given);
  const version = propertyOf(report, "version");
  if (typeof version === "number" && version > 2)
    throw badReport(`its version is ${version}, and this release reads versions 1 and 2; upgrade fractal-tree`);
  if (version !== 1 && version !== 2) throw badReport("it has no field version with the value 1 or 2");
  assertBounded(report);
  for (const [name, isValid] of Object.entries(FIELDS)) {
    if (!isValid(propertyOf(report, name))) throw badReport(`its field ${name} is missing or damaged`);
  }
  const { states, event, proof, earlier } = report as CrashReport;
  if (version === 2 && (proof === undefined || (earlier !== null && earlier.proof === undefined)))
    throw badReport("its field proof is missing or damaged");
  if (states === null && propertyOf(event, "type") !== "xstate.init")
    throw badReport("it has no states, although its event is not the start");
  return report as CrashReport;
}

function parsed(text: string): unknown {
  if (text.length > LENGTH_MAX * 10) throw badReport("it is too large");
  try {
    return JSON.parse(text.trim());
  } catch {
    throw badReport("this string is not valid JSON; pass the whole file, without anything around it");
  }
}

function reportIn(given: unknown): unknown {
  if (typeof given !== "object" || given === null)
    throw badReport(`it is ${given === null ? "null" : typeof given}; only a node with revealPayloads makes a report`);
  if ("version" in given && "thrownBy" in given) return given;
  const event = propertyOf(given, "event");
  if (typeof event === "string") return propertyOf(given, "report") ?? missingIn("this log line", "logCrashReports");
  const facts = propertyOf(given, "facts") ?? given;
  if ("revealsPayloads" in Object(facts)) return inPayload(propertyOf(facts, "crash") ?? missingIn("this output"));
  if ("parkedMessages" in Object(facts)) return inPayload(propertyOf(facts, "crash") ?? missingOfDurableActor());
  return "kind" in given ? inPayload(given) : given;
}

function missingIn(source: string, option?: string): never {
  const options = option === undefined ? "revealPayloads" : `revealPayloads and ${option}`;
  throw badReport(`${source} has none; the machine must have crashed in a node with ${options}`);
}

function missingOfDurableActor(): never {
  const rule =
    "a host with revealPayloads makes one if the step for a timer or a message has thrown and paused the actor";
  throw badReport(`this output has none; ${rule}. For an invocation, use logCrashReports and the line actor.paused`);
}

function inPayload(payload: unknown): unknown {
  const kind = propertyOf(payload, "kind");
  if (kind === "withheld") throw badReport("the tool has withheld it; let that tool show payloads");
  if (kind === "cut") throw badReport("the tool has cut it; take it from the log instead");
  return propertyOf(payload, "value");
}

/** Needs no recursion, and visits no more than the allowed length. The user's own instances are not looked into. */
function assertBounded(report: unknown): void {
  const seen = new Set<object>();
  const pending: [value: unknown, depth: number][] = [[report, 1]];
  let length = 0;
  for (const [value, depth] of pending) {
    if (typeof value === "string") length += value.length;
    if (length > LENGTH_MAX) throw badReport("it is too large");
    if (!isContainer(value) || seen.has(value)) continue;
    if (depth > REPORT_DEPTH_MAX) throw badReport(`it is nested more than ${REPORT_DEPTH_MAX} levels deep`);
    if (Array.isArray(value) && value.length > LENGTH_MAX) throw badReport("it is too large");
    seen.add(value);
    for (const [name, part] of Object.entries(value)) {
      length += Array.isArray(value) ? 2 : name.length + 4;
      pending.push([part, depth + 1]);
    }
  }
}

function isContainer(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  return Array.isArray(value) || isPlainPrototype(Object.getPrototypeOf(value) as object | null);
}

function optional(isValid: Check): Check {
  return (value) => value === undefined || isValid(value);
}

function oneOf(...values: readonly unknown[]): Check {
  return (value) => values.includes(value);
}

function listOf(isItem: Check, lengthMax = Infinity): Check {
  return (value) => Array.isArray(value) && value.length <= lengthMax && Array.from(value).every(isItem);
}

function recordOf(fields: Readonly<Record<string, Check>>): Check {
  return (value) => Object.entries(fields).every(([name, isValid]) => isValid(propertyOf(value, name)));
}
