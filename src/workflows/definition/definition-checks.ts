/** A definition is refused before anything is written: with its step, the field and the rule. */
import { STEPS_MAX } from "../../../machines/workflows/advance.js";
import type {
  StepDefinition,
  Workflow,
  WorkflowDefinition,
  WorkflowName,
} from "../../../machines/workflows/definition.js";
import { graphOf } from "../../../machines/workflows/graph.js";
import { isName, NAME_RULE, type Values } from "../../../machines/workflows/records.js";
import { isReference, namesIn, type Reference, referencesIn } from "../../../machines/workflows/references.js";
import { TRIGGER_RULES } from "../../../machines/workflows/trigger-rules.js";
import { DependencyError, InvalidOptionError } from "../../errors.js";
import { atLeast, list, positiveInteger, record } from "../../option-checks.js";
import { assertPath } from "../../protocol/path.js";
import { text } from "../../services/client/request-checks.js";
import { toWish } from "../../services/tasks/task-options.js";
import { anything, between, duration, DURATION_MAX_MS, fields, listOf, rule, words } from "./fields.js";
import { checkName, copyJson } from "./json.js";

const checkPolicy = fields({
  severity: words("info", "warning", "error"),
  downstream: words("continue", "skip", "fail"),
});

const checkFields = fields(
  {
    id: rule(
      `${NAME_RULE}, [ and ], and not __proto__`,
      (id: string) => isName(id) && !/[[\]]/.test(id) && id !== "__proto__",
    ),
    type: checkName,
    dependencies: listOf(text),
    input: anything,
    node: assertPath,
    needs: checkNeeds,
    signal: checkName,
    workflow: (option, workflow: Workflow) => check(option, toObject(workflow)),
    map: fields(
      {
        over: rule("a list, variable() or resultOf()", (over: unknown) => Array.isArray(over) || isReference(over)),
        nameBy: rule("the name of a property, or true", (by: unknown) => by === true || typeof by === "string"),
        order: words("breadth", "depth"),
        maxParallel: positiveInteger,
      },
      ["over"],
    ),
    trigger: words(...TRIGGER_RULES),
    priority: rule("a number", Number.isFinite),
    estimateMs: duration,
    retry: fields({
      maxAttempts: positiveInteger,
      initialDelayMs: duration,
      maxDelayMs: duration,
      exponentialBase: between(1, 1_000),
      jitter: between(0, 1),
      nonRetryable: listOf(text),
    }),
    timeoutMs: between(1, DURATION_MAX_MS),
    totalTimeoutMs: between(1, DURATION_MAX_MS),
    allowFailure: (option, policy: boolean | object) => typeof policy === "boolean" || checkPolicy(option, policy),
    agentId: checkName,
    description: text,
  } satisfies Record<keyof StepDefinition, Parameters<typeof listOf>[0]>,
  ["id"],
);

const checkNamed = fields({ name: checkName, version: positiveInteger }, ["name"]);
const checkWhole = fields({ name: checkName, version: positiveInteger, steps: list, maxParallel: positiveInteger }, [
  "steps",
]);

const isKey = (key: unknown): boolean => typeof key === "string" || typeof key === "number";
const checkWay = fields({ $from: listOf(rule("a text or a number", isKey)) });

const PLACES = ["node", "needs", "signal", "workflow"] as const;

/** A copy of it. @throws InvalidOptionError, InvalidPathError, UnsupportedPayloadError, DependencyError */
export function checkWorkflow(workflow: Workflow): WorkflowDefinition | WorkflowName {
  const copied = copyJson("workflow", toObject(workflow));
  check("workflow", copied);
  return copied;
}

export function toObject(workflow: Workflow): WorkflowDefinition | WorkflowName {
  if (typeof workflow === "string") return { name: workflow };
  return Array.isArray(workflow) ? { steps: workflow } : (workflow as WorkflowDefinition | WorkflowName);
}

/** @throws InvalidOptionError */
export function checkVariables({ steps }: WorkflowDefinition, variables: Values): void {
  for (const step of steps) {
    const missing = namesIn(step, "variable").find((name) => !Object.hasOwn(variables, name));
    if (missing !== undefined)
      throw new InvalidOptionError(`variables.${missing}`, undefined, `given (null will do): step ${step.id} needs it`);
  }
}

function check(option: string, workflow: WorkflowDefinition | WorkflowName): void {
  if (Object.keys(record(option, workflow)).every((key) => key === "name" || key === "version"))
    return checkNamed(option, workflow);
  checkWhole(option, workflow);
  const { steps } = workflow as WorkflowDefinition;
  between(1, STEPS_MAX)(`${option}.steps.length`, steps.length as never);
  for (const [place, step] of steps.entries())
    checkStep(`${option}.steps[${isName(step?.id) ? step.id : place}]`, step, steps);
  const graph = graphOf(workflow as WorkflowDefinition);
  if ("reason" in graph) throw new DependencyError(graph);
}

function checkStep(option: string, step: StepDefinition, all: readonly StepDefinition[]): void {
  checkFields(option, step);
  const { retry, signal, map, input } = step;
  const [place, other] = PLACES.filter((each) => step[each] !== undefined);
  if (other !== undefined) throw new InvalidOptionError(`${option}.${other}`, step[other], `left out beside ${place}`);
  if (retry?.maxDelayMs !== undefined)
    atLeast(`${option}.retry.maxDelayMs`, retry.maxDelayMs, "initialDelayMs", retry.initialDelayMs ?? 0);
  if (signal !== undefined && retry !== undefined)
    throw new InvalidOptionError(`${option}.retry`, retry, "left out beside signal");
  if (signal !== undefined && all.find((each) => each.signal === signal) !== step) {
    throw new InvalidOptionError(`${option}.signal`, signal, "a name for which no other step waits");
  }
  for (const reference of referencesIn(input))
    checkReference(`${option}.input`, reference, map === undefined ? [] : ["item"]);
  for (const reference of referencesIn(map?.over)) checkReference(`${option}.map.over`, reference, []);
  if (map?.order === "depth") checkDepth(option, step, all);
}

function checkReference(option: string, reference: Reference, more: readonly string[]): void {
  checkWay(option, reference);
  const [source, name] = reference.$from;
  words("variable", "result", ...more)(`${option}.$from[0]`, source as never);
  if (source !== "item") text(`${option}.$from[1]`, name as string);
}

function checkDepth(
  option: string,
  { map, trigger = "all_success", input }: StepDefinition,
  all: readonly StepDefinition[],
): void {
  const [source, id, ...path] = isReference(map?.over) ? map.over.$from : [];
  if (source !== "result" || path.length > 0 || all.find((each) => each?.id === id)?.map === undefined) {
    throw new InvalidOptionError(
      `${option}.map.over`,
      map?.over,
      "the whole result of a mapped step, to go depth first",
    );
  }
  if (trigger !== "all_success")
    throw new InvalidOptionError(`${option}.trigger`, trigger, "all_success, to go depth first");
  if (map?.nameBy !== undefined)
    throw new InvalidOptionError(`${option}.map.nameBy`, map.nameBy, `left out: the names are those of ${id}`);
  if (namesIn({ input }, "result").includes(String(id))) {
    throw new InvalidOptionError(
      `${option}.input`,
      input,
      `without resultOf("${id}"), which is not whole yet: use item()`,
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
