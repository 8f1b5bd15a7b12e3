/** Builds the plain definition of a declared workflow. `builder-types.ts` has what the compiler checks. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type { StepDefinition, WorkflowDefinition } from "../../../machines/workflows/definition.js";
import { item, resultOf, variable } from "../../../machines/workflows/references.js";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { assertSchema } from "../../tree/node/options/commands.js";
import type { Signature } from "../../tree/node/options/operation.js";
import { callable, known, record } from "../../base/option-checks.js";
import { checkWorkflow } from "../definition/definition-checks.js";
import { checkName } from "../definition/json.js";
import type { DeclaredWorkflow, Payload, SignalType, StepRunner, WorkflowBuilder } from "./builder-types.js";
import { schemasOf } from "./validation.js";

/**
 * Declares a workflow by its name and by an `operation`: its input, which becomes the run's variables, its result and
 * its errors. The input and the result are objects or `void`. A wrong input, step id, `resultOf` path or signal name
 * does not compile.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const greet = stepType("greet", operation<string, string>());
 * const welcome = workflow("welcome", operation<{ name: string }, { text: string }>())
 *   .step("hello", greet, ({ variable }) => ({ input: variable("name") }))
 *   .returns(({ resultOf }) => ({ text: resultOf("hello") }));
 * const { output } = await workflows(node).of(welcome).run({ name: "Ada" });
 * ```
 */
export function workflow<Input extends object | void, Output extends object | void, Taken, Returned, Errors>(
  name: string,
  signature: Signature<Input, Output, Taken, Returned, Errors>,
  options: Pick<WorkflowDefinition, "version" | "maxParallel"> = {},
): WorkflowBuilder<{
  input: Input;
  variables: Taken;
  returned: Returned;
  output: Output;
  errors: Errors;
  results: object;
  signals: object;
}> {
  known("options", record("options", options), ["version", "maxParallel"]);
  const definition = { name: checkName("name", name), ...options, steps: [] };
  return new Builder({ definition, ...schemasOf(signature), signals: new Map() }) as never;
}

/**
 * Declares the type of a signal's value for `.signal(…)` and `.firstOf(…)`. Nothing is checked at run time; pass a
 * Standard Schema in its place for that. `payload()` is a signal without a value.
 */
export function payload<Value = void>(): Payload<Value> {
  return { schema: null };
}

export function isDeclaredWorkflow(value: unknown): value is DeclaredWorkflow {
  return propertyOf(value, "definition") !== undefined && propertyOf(value, "signals") !== undefined;
}

const REFERENCES = { variable, resultOf, item };

type Fields = Readonly<Record<string, unknown>>;

class Builder {
  readonly #draft: DeclaredWorkflow;

  constructor(draft: DeclaredWorkflow) {
    this.#draft = draft;
  }

  step(id: string, runner: StepRunner, fields?: unknown): Builder {
    return this.#withChild(runner).#add({ ...fieldsOf(fields), id, ...runnerFields(runner) });
  }

  map(id: string, runner: StepRunner, over: unknown, fields?: unknown): Builder {
    const given = fieldsOf(fields);
    return this.#withChild(runner).#add({
      ...given,
      id,
      ...runnerFields(runner),
      map: { ...(given["map"] as object), over: evaluate(over) },
    });
  }

  sleep(id: string, time: unknown, fields?: unknown): Builder {
    // Null is rejected with the rule for a sleep; undefined would make it an ordinary step.
    return this.#add({ ...fieldsOf(fields), id, sleep: evaluate(time) ?? null });
  }

  signal(id: string, name: string, type: SignalType, fields?: unknown): Builder {
    return this.#add({ ...fieldsOf(fields), id, signal: checkName("name", name) }, { [name]: type });
  }

  firstOf(id: string, signals: Readonly<Record<string, SignalType>>, fields?: unknown): Builder {
    return this.#add({ ...fieldsOf(fields), id, firstOf: Object.keys(record("signals", signals)) }, signals);
  }

  undo(type: StepRunner, fields?: unknown): Builder {
    const { steps } = this.#draft.definition;
    const last = steps.at(-1);
    if (last === undefined || last.undo !== undefined)
      throw new InvalidOptionError("undo", type, "given once for a step, directly after that step");
    const result = (...path: readonly (string | number)[]): unknown => resultOf(last.id, ...path);
    const undo = { ...fieldsOf(fields, { ...REFERENCES, result }), type: nameOf("undo", type) };
    return new Builder(withSteps(this.#draft, [...steps.slice(0, -1), { ...last, undo }]));
  }

  returns(output: (references: typeof REFERENCES) => unknown): DeclaredWorkflow {
    return this.#finish({ output: record("output", callable("output", output)(REFERENCES) as Fields) });
  }

  build(): DeclaredWorkflow {
    return this.#finish({});
  }

  #withChild(runner: StepRunner): Builder {
    if (!isDeclaredWorkflow(runner)) return this;
    return new Builder({ ...this.#draft, children: [...(this.#draft.children ?? []), runner] });
  }

  #finish(more: Pick<WorkflowDefinition, "output">): DeclaredWorkflow {
    const definition = checkWorkflow({ ...this.#draft.definition, ...more }) as DeclaredWorkflow["definition"];
    return { ...this.#draft, definition };
  }

  #add({ undo, ...fields }: Fields, types: Readonly<Record<string, SignalType>> = {}): Builder {
    const step = {
      ...fields,
      undo: undo === undefined || undo === false ? undo : nameOf("undo", undo),
    } as StepDefinition;
    const signals = new Map(this.#draft.signals);
    for (const [name, type] of Object.entries(types)) {
      if (propertyOf(type, "schema") === null) continue;
      assertSchema(`signals.${name}`, type);
      signals.set(name, type as StandardSchemaV1);
    }
    return new Builder({ ...withSteps(this.#draft, [...this.#draft.definition.steps, step]), signals });
  }
}

function withSteps(draft: DeclaredWorkflow, steps: readonly StepDefinition[]): DeclaredWorkflow {
  return { ...draft, definition: { ...draft.definition, steps } };
}

function evaluate(given: unknown, references: object = REFERENCES): unknown {
  return typeof given === "function" ? (given as (references: object) => unknown)(references) : given;
}

function fieldsOf(given: unknown, references?: object): Fields {
  return given === undefined ? {} : record("fields", evaluate(given, references) as Fields);
}

function runnerFields(runner: StepRunner): Pick<StepDefinition, "type" | "workflow"> {
  return isDeclaredWorkflow(runner) ? { workflow: runner.definition } : { type: nameOf("type", runner) };
}

function nameOf(option: string, type: unknown): string {
  const name = propertyOf(type, "name");
  if (typeof name === "string" && typeof type === "object") return name;
  throw new InvalidOptionError(option, type, "what stepType() returns");
}
