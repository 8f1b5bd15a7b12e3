/** The types of `workflow()`: each call adds a step, and later calls can name only the steps before them. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type {
  StepDefinition,
  StepMap,
  UndoDefinition,
  WorkflowDefinition,
} from "../../../machines/workflows/definition.js";
import type { FirstSignal } from "../../../machines/workflows/waits.js";
import type { Given, Signature } from "../../tree/node/options/operation.js";
import type { References, SelectWhole, Template, TypedReference } from "./typed-references.js";

/** What the compiler knows of a declared workflow. */
export interface WorkflowTypes {
  /** What a caller passes, and the variables that the input schema makes of it. */
  readonly input: unknown;
  readonly variables: unknown;
  /** What `returns` must give, and the output that the output schema makes of it. */
  readonly returned: unknown;
  readonly output: unknown;
  /** The details of each error code: the workflow's own and those of its step types. */
  readonly errors: unknown;
  /** The result of each step, by id. */
  readonly results: object;
  /** The value of each signal, by name. */
  readonly signals: object;
}

/** A finished declaration. `workflows(node).of(declaration)` starts and controls its runs. */
export interface DeclaredWorkflow<Types extends WorkflowTypes = WorkflowTypes> {
  /** The plain definition, which every untyped call accepts. */
  readonly definition: WorkflowDefinition & { readonly name: string };
  readonly input: StandardSchemaV1 | null;
  readonly output: StandardSchemaV1 | null;
  /** The schema of each signal that has one. */
  readonly signals: ReadonlyMap<string, StandardSchemaV1>;
  /** @internal The declared workflows that its steps run. */
  readonly children?: readonly DeclaredWorkflow[];
  /** For the compiler alone: undefined at run time. */
  readonly types?: Types;
}

/** The type of a signal's value, as `payload` declares it. */
export interface Payload<Value> {
  readonly schema: null;
  /** For the compiler alone: undefined at run time. */
  readonly types?: readonly [Value];
}

export type SignalType = Payload<unknown> | StandardSchemaV1;

type Sent<Type> = Type extends StandardSchemaV1
  ? StandardSchemaV1.InferInput<Type>
  : Type extends Payload<infer Value>
    ? Value
    : never;
type Received<Type> = Type extends StandardSchemaV1
  ? StandardSchemaV1.InferOutput<Type>
  : Sent<Type> extends void
    ? null
    : Sent<Type>;

type FirstOf<Signals> =
  | { [Name in keyof Signals & string]: FirstSignal<Name, Received<Signals[Name]>> }[keyof Signals & string]
  | FirstSignal<"timeout", null>;

/** A step type, as a workflow sees it. */
type Runnable<Input, Output, Errors> = Signature<Input, Output, unknown, never, Errors> & { readonly name: string };

/** A step type, or a declared workflow that runs as a child. */
export type StepRunner = Runnable<never, unknown, unknown> | DeclaredWorkflow;

type TypesOf<Runner> =
  Runner extends DeclaredWorkflow<infer Child>
    ? { input: Child["variables"]; output: Child["returned"]; errors: Child["errors"] }
    : Runner extends Runnable<infer Input, infer Output, infer Errors>
      ? { input: Input; output: Output; errors: Errors }
      : never;

type Added<Types extends WorkflowTypes, Id extends string, Result, Signals = unknown, Errors = unknown> = {
  readonly input: Types["input"];
  readonly variables: Types["variables"];
  readonly returned: Types["returned"];
  readonly output: Types["output"];
  readonly errors: Types["errors"] & Errors;
  readonly results: Types["results"] & Record<Id, Result>;
  readonly signals: Types["signals"] & Signals;
};

type NewId<Types extends WorkflowTypes, Id> = Id extends keyof Types["results"] ? never : Id;

type Conditions<Results> = {
  readonly [Id in keyof Results]?: [Results[Id]] extends [FirstSignal<infer Name>] ? Name | readonly Name[] : never;
};

/** The fields that every kind of declared step has. */
interface Ordering<Results> extends Pick<StepDefinition, "trigger" | "allowFailure" | "description" | "estimateMs"> {
  /** Earlier steps that must end first, besides those that its references and `when` name. */
  readonly dependencies?: readonly (keyof Results & string)[];
  /** Skips the step unless each named `firstOf` step ended with this signal, or one of these. */
  readonly when?: Conditions<Results>;
}

type Timeout = Pick<StepDefinition, "timeoutMs">;

type Execution<Output> = Pick<
  StepDefinition,
  "node" | "needs" | "priority" | "retry" | "timeoutMs" | "totalTimeoutMs" | "runOnCancel" | "agentId"
> & {
  /** The step type that undoes the step, with the step's result as its input. Use `.undo(…)` for anything else. */
  readonly undo?: Runnable<Output, unknown, unknown> | Runnable<void, unknown, unknown> | false;
};

/** `input` is required unless the step works with `Default`, which it gets without one. */
type InputField<Input, Default, MayLackResults = false> = [Default] extends [Input]
  ? { readonly input?: Template<Input, MayLackResults> }
  : [Input] extends [void]
    ? { readonly input?: undefined }
    : { readonly input: Template<Input, MayLackResults> };

/** With any trigger rule but the default, a step can run although a step that it reads was skipped or has failed. */
type TriggeredInput<Input, Default> =
  | (InputField<Input, Default> & { readonly trigger?: "all_success" })
  | InputField<Input, Default, true>;

/** The fields of a step, or a function that makes them from references. Optional if every field is. */
type FieldsArgument<Fields, Available> = object extends Fields
  ? [fields?: Fields | ((references: Available) => Fields)]
  : [fields: Fields | ((references: Available) => Fields)];

type Refs<Types extends WorkflowTypes> = References<Types["variables"], Types["results"]>;

/** The result and the element of the step that was added last. */
interface LastStep {
  readonly result: unknown;
  readonly item: unknown;
}

/**
 * A workflow that is being declared. Each method returns a new builder. `returns` or `build` validates the declaration
 * and finishes it.
 */
export interface WorkflowBuilder<Types extends WorkflowTypes> {
  /** Adds a step that runs the executor of a step type, or a declared workflow as a child. */
  step<const Id extends string, Runner extends StepRunner>(
    id: NewId<Types, Id>,
    runner: Runner,
    ...fields: FieldsArgument<
      Ordering<Types["results"]> &
        Execution<TypesOf<Runner>["output"]> &
        TriggeredInput<TypesOf<Runner>["input"], undefined>,
      Refs<Types>
    >
  ): UndoableBuilder<
    Added<Types, Id, TypesOf<Runner>["output"], unknown, TypesOf<Runner>["errors"]>,
    { result: TypesOf<Runner>["output"]; item: never }
  >;

  /** Adds a step that runs once for each element of a list. Without `input`, the element is the input. */
  map<const Id extends string, Runner extends StepRunner, Item>(
    id: NewId<Types, Id>,
    runner: Runner,
    over: readonly Item[] | ((references: Refs<Types>) => TypedReference<readonly Item[]>),
    ...fields: FieldsArgument<
      Ordering<Types["results"]> &
        Execution<TypesOf<Runner>["output"]> &
        TriggeredInput<TypesOf<Runner>["input"], Given<Item>> & {
          readonly map?: Omit<StepMap, "over" | "nameBy"> & { readonly nameBy?: true | (keyof Given<Item> & string) };
        },
      Refs<Types> & { readonly item: SelectWhole<Given<Item>> }
    >
  ): UndoableBuilder<
    Added<Types, Id, readonly TypesOf<Runner>["output"][], unknown, TypesOf<Runner>["errors"]>,
    { result: TypesOf<Runner>["output"]; item: Item }
  >;

  /** Adds a step that waits for a number of milliseconds, or until a time. */
  sleep<const Id extends string>(
    id: NewId<Types, Id>,
    time: number | Date | string | ((references: Refs<Types>) => TypedReference<number | Date | string>),
    fields?: Ordering<Types["results"]>,
  ): WorkflowBuilder<Added<Types, Id, void>>;

  /** Adds a step that waits for one signal, whose value is its result. It fails after `timeoutMs`. */
  signal<const Id extends string, const Name extends string, Type extends SignalType>(
    id: NewId<Types, Id>,
    name: Name,
    type: Type,
    fields?: Ordering<Types["results"]> & Timeout,
  ): WorkflowBuilder<Added<Types, Id, Received<Type>, Record<Name, Sent<Type>>>>;

  /** Adds a step that completes with the first of these signals, or with `"timeout"` after `timeoutMs`. */
  firstOf<const Id extends string, Signals extends Readonly<Record<string, SignalType>>>(
    id: NewId<Types, Id>,
    signals: Signals,
    fields?: Ordering<Types["results"]> & Timeout,
  ): WorkflowBuilder<Added<Types, Id, FirstOf<Signals>, { [Name in keyof Signals]: Sent<Signals[Name]> }>>;

  /** Finishes the declaration with the run's output, which is an object. @throws InvalidOptionError, DependencyError */
  returns(output: (references: Refs<Types>) => Template<Types["returned"]> & object): DeclaredWorkflow<Types>;

  /** Finishes the declaration of a workflow that has no result. @throws InvalidOptionError, DependencyError */
  build(
    ...error: undefined extends Types["returned"] ? [] : [useReturnsToGiveTheResult: never]
  ): DeclaredWorkflow<Types>;
}

/** A builder whose last step can get an undo. */
export interface UndoableBuilder<Types extends WorkflowTypes, Last extends LastStep> extends WorkflowBuilder<Types> {
  /** Says how to undo the last step. Without `input`, that step's result is the input. */
  undo<Input>(
    type: Runnable<Input, unknown, unknown>,
    ...fields: FieldsArgument<
      Omit<UndoDefinition, "type" | "input"> & InputField<Given<Input>, Last["result"]>,
      Refs<Types> & {
        /** The result of the step, or of the element, that is undone. */
        readonly result: SelectWhole<Last["result"]>;
        readonly item: SelectWhole<Last["item"]>;
      }
    >
  ): WorkflowBuilder<Types>;
}
