/** A definition is refused before anything is written: with its step, the field and the rule. */
import { STEPS_MAX } from "../../../machines/workflows/advance.js";
import {
  type FailurePolicy,
  signalsOf,
  type StepMap,
  type StepDefinition,
  type UndoDefinition,
  type Workflow,
  type WorkflowDefinition,
  type WorkflowName,
} from "../../../machines/workflows/definition.js";
import { graphOf } from "../../../machines/workflows/graph.js";
import { isName, NAME_RULE, type Values } from "../../../machines/workflows/records.js";
import { fillIn, isReference, namesIn, type Reference, referencesIn } from "../../../machines/workflows/references.js";
import { TRIGGER_RULES } from "../../../machines/workflows/trigger-rules.js";
import { SLEEP_RULE, TIMEOUT, wakeTimeOf } from "../../../machines/workflows/waits.js";
import { DependencyError, InvalidOptionError } from "../../base/errors.js";
import { atLeast, DURATION_MAX_MS, flag, list, positiveInteger, record } from "../../base/option-checks.js";
import { assertPath } from "../../tree/protocol/path.js";
import { isDate } from "../../base/realms.js";
import { text } from "../../coordination/client/request-checks.js";
import { toWish } from "../../tasks/task-options.js";
import { anything, between, type Check, duration, fields, listOf, rule, words } from "./fields.js";
import { rejectDeadSteps } from "./dead-step-check.js";
import { checkName, copyJson, copyTyped, type Path } from "./json.js";
import { checkSize } from "./size.js";

const SIGNALS_MAX = 32;

const checkPolicy = fields({
  severity: words("info", "warning", "error"),
  downstream: words("continue", "skip", "fail"),
});

const checkRetryFields = fields({
  maxAttempts: positiveInteger,
  initialDelayMs: duration,
  maxDelayMs: duration,
  exponentialBase: between(1, 1_000),
  jitter: between(0, 1),
  nonRetryable: listOf(text),
});

/** The fields that a step and its undo have in common. */
const ATTEMPT_FIELDS = {
  input: anything,
  node: assertPath,
  needs: checkNeeds,
  retry: checkRetry,
  timeoutMs: between(1, DURATION_MAX_MS),
  totalTimeoutMs: between(1, DURATION_MAX_MS),
} satisfies Record<Exclude<keyof UndoDefinition, "type">, Check>;

const checkUndoFields = fields({ type: checkName, ...ATTEMPT_FIELDS }, ["type"]);
const checkSleep = rule(SLEEP_RULE, (sleep: unknown) => wakeTimeOf(sleep, 0) !== null);

const checkFields = fields(
  {
    id: rule(
      `${NAME_RULE}, [ and ], and not __proto__`,
      (id: string) => isName(id) && !/[[\]]/.test(id) && id !== "__proto__",
    ),
    type: checkName,
    dependencies: listOf(text),
    ...ATTEMPT_FIELDS,
    signal: checkName,
    firstOf: listOf(
      rule(`${NAME_RULE}, other than "${TIMEOUT}"`, (name) => isName(name) && name !== TIMEOUT),
      SIGNALS_MAX,
    ),
    sleep: (option, sleep) => isReference(sleep) || checkSleep(option, sleep),
    when: record,
    undo: checkUndoShape,
    runOnCancel: flag,
    workflow: (option, workflow: Workflow) => check(option, toObject(workflow)),
    map: fields(
      {
        over: rule("a list, variable() or resultOf()", (over: unknown) => Array.isArray(over) || isReference(over)),
        nameBy: rule("the name of a property, or true", (by: unknown) => by === true || typeof by === "string"),
        order: words("breadth", "depth"),
        maxParallel: positiveInteger,
      } satisfies Record<keyof StepMap, Check>,
      ["over"],
    ),
    trigger: words(...TRIGGER_RULES),
    priority: rule("a number", Number.isFinite),
    estimateMs: duration,
    allowFailure: (option, policy: boolean | FailurePolicy) =>
      typeof policy === "boolean" || checkPolicy(option, policy),
    agentId: checkName,
    description: text,
  } satisfies Record<keyof StepDefinition, Check>,
  ["id"],
);

const checkNamed = fields({ name: checkName, version: positiveInteger }, ["name"]);
const checkWhole = fields(
  { name: checkName, version: positiveInteger, steps: list, maxParallel: positiveInteger, output: record },
  ["steps"],
);

const isKey = (key: unknown): boolean => typeof key === "string" || typeof key === "number";
const checkWay = fields({ $from: listOf(rule("a string or a number", isKey)) });

const PLACES = ["node", "needs", "signal", "firstOf", "sleep", "workflow"] as const;

/** Fields that mean nothing, or would be ambiguous, beside another field. */
const EXCLUDED: readonly (readonly [keyof StepDefinition, readonly (keyof StepDefinition)[]])[] = [
  ["signal", ["retry", "undo", "runOnCancel"]],
  ["firstOf", ["retry", "undo", "runOnCancel", "totalTimeoutMs", "input"]],
  ["sleep", ["retry", "undo", "runOnCancel", "totalTimeoutMs", "timeoutMs", "input"]],
  ["runOnCancel", ["undo"]],
];

/** What the check of one step needs to know of the others. */
interface Siblings {
  readonly byId: ReadonlyMap<string, StepDefinition>;
  /** The signals of the steps checked so far. */
  readonly signals: Set<string>;
}

/** A copy of it. @throws InvalidOptionError, InvalidPathError, UnsupportedPayloadError, DependencyError */
export function checkWorkflow(workflow: Workflow): WorkflowDefinition | WorkflowName {
  const checked = checkStoredWorkflow(workflow);
  rejectDeadSteps("workflow", checked);
  return checked;
}

/** As `checkWorkflow`, for the definition of a stored run or schedule, which goes on even with a step that can never run. */
export function checkStoredWorkflow(workflow: Workflow): WorkflowDefinition | WorkflowName {
  const copied = copyJson("workflow", toObject(workflow), copyLiteral, checkSize);
  check("workflow", copied);
  return copied;
}

/** Paths in a definition, also in an inline child. */
const SLEEP_PATH = /^workflow(\.steps\.\d+|\.workflow\.\d+|\.workflow)+\.sleep$/;
const DATA_PATH = /^workflow(\.steps\.\d+|\.workflow\.\d+|\.workflow)*\.((undo\.)?input(\.|$)|map\.over\.|output\.)/;

/** Keeps dates, bytes and bigints in the user's data. A `Date` as a `sleep` becomes a string, which needs no new format. */
function copyLiteral(value: unknown, path: Path): unknown {
  const place = path.join(".");
  if (DATA_PATH.test(place)) return copyTyped(value, path);
  return SLEEP_PATH.test(place) && isDate(value) ? (value.toJSON() ?? String(value)) : undefined;
}

export function toObject(workflow: Workflow): WorkflowDefinition | WorkflowName {
  if (typeof workflow === "string") return { name: workflow };
  return Array.isArray(workflow) ? { steps: workflow } : (workflow as WorkflowDefinition | WorkflowName);
}

/** @throws InvalidOptionError */
export function checkVariables({ steps, output }: WorkflowDefinition, variables: Values, allowMissing = false): void {
  const demand = (names: readonly string[], user: string): void => {
    const missing = names.find((name) => !Object.hasOwn(variables, name));
    if (missing !== undefined && !allowMissing)
      throw new InvalidOptionError(
        `variables.${missing}`,
        undefined,
        `given, even if only as null, because ${user} needs it`,
      );
  };
  for (const step of steps) {
    const { id, undo, sleep } = step;
    demand(namesIn(step, "variable"), `step ${id}`);
    if (typeof undo === "object") demand(namesIn(undo, "variable"), `the undo of step ${id}`);
    if (!isReference(sleep) || sleep.$from[0] !== "variable") continue;
    const value = fillIn(sleep, { variables, item: null, result: () => null });
    if (wakeTimeOf(value, 0) === null)
      throw new InvalidOptionError(
        `variables.${sleep.$from.slice(1).join(".")}`,
        value,
        `${SLEEP_RULE}, because step ${id} uses it for sleep`,
      );
  }
  demand(namesIn({ input: output }, "variable"), "the output");
}

function check(option: string, workflow: WorkflowDefinition | WorkflowName): void {
  if (Object.keys(record(option, workflow)).every((key) => key === "name" || key === "version"))
    return checkNamed(option, workflow as WorkflowName);
  checkWhole(option, workflow);
  const { steps, output } = workflow as WorkflowDefinition;
  between(1, STEPS_MAX)(`${option}.steps.length`, steps.length as never);
  const optionOf = (step: StepDefinition, place: number): string =>
    `${option}.steps[${isName(step?.id) ? step.id : place}]`;
  for (const [place, step] of steps.entries()) checkFields(optionOf(step, place), step);
  const siblings = { byId: new Map(steps.map((step) => [step.id, step])), signals: new Set<string>() };
  for (const [place, step] of steps.entries()) checkStep(optionOf(step, place), step, siblings);
  checkLateReferences(`${option}.output`, output, [], siblings);
  const graph = graphOf(workflow as WorkflowDefinition);
  if ("reason" in graph) throw new DependencyError(graph);
}

function checkStep(option: string, step: StepDefinition, siblings: Siblings): void {
  const { map, input, sleep, undo } = step;
  checkCombination(option, step);
  checkSignals(option, step, siblings);
  checkWhen(`${option}.when`, step, siblings);
  const more = map === undefined ? [] : ["item"];
  for (const reference of referencesIn(input)) checkReference(`${option}.input`, reference, more);
  for (const reference of referencesIn(sleep)) checkReference(`${option}.sleep`, reference, more);
  for (const reference of referencesIn(map?.over)) checkReference(`${option}.map.over`, reference, []);
  if (typeof undo === "object") checkLateReferences(`${option}.undo.input`, undo.input, more, siblings);
  if (map?.order === "depth") checkDepth(option, step, siblings);
}

function checkCombination(option: string, step: Partial<StepDefinition>): void {
  const has = (field: keyof StepDefinition): boolean => step[field] !== undefined && step[field] !== false;
  const reject = (field: keyof StepDefinition | undefined, beside: string | undefined): void => {
    if (field !== undefined)
      throw new InvalidOptionError(`${option}.${field}`, step[field], `left out when ${beside} is set`);
  };
  const [place, other] = PLACES.filter(has);
  reject(other, place);
  for (const [field, excluded] of EXCLUDED) if (has(field)) reject(excluded.find(has), field);
}

function checkRetry(option: string, retry: NonNullable<StepDefinition["retry"]>): void {
  checkRetryFields(option, retry);
  if (retry.maxDelayMs !== undefined)
    atLeast(`${option}.maxDelayMs`, retry.maxDelayMs, "initialDelayMs", retry.initialDelayMs ?? 0);
}

function checkUndoShape(option: string, undo: unknown): void {
  if (typeof undo === "string") checkName(option, undo);
  else if (typeof undo === "object" && undo !== null && !Array.isArray(undo)) {
    checkUndoFields(option, undo as UndoDefinition);
    checkCombination(option, undo);
  } else if (undo !== false)
    throw new InvalidOptionError(option, undo, "the type of an executor, an object with such a type, or false");
}

function checkSignals(option: string, step: StepDefinition, { signals }: Siblings): void {
  if (step.firstOf?.length === 0) throw new InvalidOptionError(`${option}.firstOf.length`, 0, "at least 1");
  for (const name of signalsOf(step)) {
    const field = step.firstOf === undefined ? "signal" : "firstOf";
    if (signals.has(name))
      throw new InvalidOptionError(`${option}.${field}`, name, "a name for which no other step waits");
    signals.add(name);
  }
}

function checkWhen(option: string, { when }: StepDefinition, { byId }: Siblings): void {
  for (const [id, wanted] of when === undefined ? [] : Object.entries(when)) {
    const { firstOf, timeoutMs, map } = byId.get(id) ?? {};
    if (firstOf === undefined || map !== undefined)
      throw new InvalidOptionError(option, id, "keyed by the id of a firstOf step that is not mapped");
    const names = [wanted].flat();
    if (names.length === 0) throw new InvalidOptionError(`${option}.${id}.length`, 0, "at least 1");
    for (const name of names)
      words(...firstOf, ...(timeoutMs === undefined ? [] : [TIMEOUT]))(`${option}.${id}`, name as never);
  }
}

/** Checks references that are filled in after every step has ended, and so add no dependency for the graph to check. */
function checkLateReferences(option: string, value: unknown, more: readonly string[], { byId }: Siblings): void {
  for (const reference of referencesIn(value)) checkReference(option, reference, more);
  const unknown = namesIn({ input: value }, "result").find((id) => !byId.has(id));
  if (unknown === undefined) return;
  const problem = `but it uses resultOf(${JSON.stringify(unknown)}), and the workflow has no such step`;
  throw new InvalidOptionError(option, unknown, "free of references to unknown steps", problem);
}

function checkReference(option: string, reference: Reference, more: readonly string[]): void {
  checkWay(option, reference);
  const [source, name] = reference.$from;
  words("variable", "result", ...more)(`${option}.$from[0]`, source as never);
  if (source !== "item") text(`${option}.$from[1]`, name as string);
}

function checkDepth(option: string, step: StepDefinition, { byId }: Siblings): void {
  const { map, trigger = "all_success", input, sleep, runOnCancel } = step;
  if (runOnCancel === true)
    throw new InvalidOptionError(`${option}.runOnCancel`, true, 'left out when map.order is "depth"');
  const [source, id, ...path] = isReference(map?.over) ? map.over.$from : [];
  if (source !== "result" || path.length > 0 || byId.get(String(id))?.map === undefined) {
    throw new InvalidOptionError(
      `${option}.map.over`,
      map?.over,
      'the whole result of a mapped step when map.order is "depth"',
    );
  }
  if (trigger !== "all_success")
    throw new InvalidOptionError(`${option}.trigger`, trigger, 'all_success when map.order is "depth"');
  if (map?.nameBy !== undefined)
    throw new InvalidOptionError(`${option}.map.nameBy`, map.nameBy, `left out: the names are those of ${id}`);
  if (namesIn({ input, sleep }, "result").includes(String(id))) {
    throw new InvalidOptionError(
      `${option}.input`,
      input,
      `free of resultOf("${id}"), which is still incomplete when map.order is "depth" (use item() instead)`,
    );
  }
}

/** By the board's own rules. */
function checkNeeds(option: string, needs: NonNullable<StepDefinition["needs"]>): void {
  try {
    toWish({ type: "step", needs });
  } catch (error) {
    if (!(error instanceof InvalidOptionError)) throw error;
    throw new InvalidOptionError(option + error.option.slice("needs".length), error.value, error.rule);
  }
}
