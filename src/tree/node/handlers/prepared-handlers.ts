/** Declared handlers made ready for the executor: input validated, context added. */
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "@standard-schema/spec";
import { InvalidOptionError } from "../../../base/errors.js";
import { callable, record, knownKeys } from "../../../base/option-checks.js";
import { MACHINE_SEND } from "../../protocol/machine-events.js";
import { STREAM_HEADER } from "../../protocol/stream-names.js";
import type { Commands, Handler, ValidatedHandler } from "../options/commands.js";
import type { Contract, ServedOperation, ServiceHandlers } from "../options/contract.js";
import type { Operation } from "../options/operation.js";
import { describeIssues, quoteIssues, validate } from "../options/schema-issues.js";
import { contextOf } from "./call-context.js";
import {
  type Handlers,
  InvalidInput,
  InvalidResult,
  type Invocation,
  type PreparedHandler,
  Refusal,
} from "./executor.js";
import { type GeneratorHandler, isAsyncGenerator } from "./generator-handler.js";

type ChunkSchemas = Pick<Operation<never, unknown>, "output" | "received">;

const NO_SCHEMAS: ChunkSchemas = { output: null };
const NO_GENERATOR =
  "its handler is no async generator: use call, or write the handler as async function*, with yield* for a stream that it has";
const NO_STREAM = "its handler is an async generator: read it with streamCall";

const prepared = new WeakMap<Commands, Handlers>();
const preparedWithMachine = new WeakMap<Commands, Handlers>();

/** By which handlers' inputs and results are checked. */
const schemas = new WeakMap<PreparedHandler, Pick<Operation<never, unknown>, "input" | "output">>();

/** What handlers serve. */
export function describeHandlers(handlers: Handlers): readonly ServedOperation[] {
  return Array.from(handlers, ([command, handler]) => {
    const { input = null, output = null } = schemas.get(handler) ?? {};
    return { command, input: jsonSchemaOf(input, "input"), output: jsonSchemaOf(output, "output") };
  });
}

/** Null where the schema's library offers none, or cannot say this one in JSON Schema. */
function jsonSchemaOf(schema: StandardSchemaV1 | null, side: "input" | "output"): object | null {
  const { jsonSchema } = (schema as StandardJSONSchemaV1 | null)?.["~standard"] ?? {};
  try {
    return jsonSchema?.[side]({ target: "draft-2020-12" }) ?? null;
  } catch {
    return null;
  }
}

/** Handlers of resolved options, which nodes share that are made alike; own properties only, so that "constructor" is no command. */
export function handlersOf(commands: Commands): Handlers {
  const handlers = prepared.get(commands) ?? prepareAll(commands);
  prepared.set(commands, handlers);
  return handlers;
}

const sendToMachine: PreparedHandler = (input, invocation, environment) =>
  environment.core.machine?.receive(input, contextOf(invocation, environment));

/** What a node with a machine serves besides. */
export const MACHINE_HANDLERS: Handlers = new Map([[MACHINE_SEND, sendToMachine]]);

/** As `handlersOf`, for nodes that run a machine. */
export function handlersWithMachine(commands: Commands): Handlers {
  const handlers = preparedWithMachine.get(commands) ?? new Map([...handlersOf(commands), ...MACHINE_HANDLERS]);
  preparedWithMachine.set(commands, handlers);
  return handlers;
}

function prepareAll(commands: Commands): Handlers {
  return new Map(Object.keys(commands).map((name) => [name, prepare(commands[name] as Handler | ValidatedHandler)]));
}

function prepare(command: Handler | ValidatedHandler): PreparedHandler {
  if (typeof command === "function") return prepareRun(command, NO_SCHEMAS);
  return withInputCheck(prepareRun(command.run.bind(command), NO_SCHEMAS), command.input, null);
}

function prepareRun(run: Handler, { output, received = null }: ChunkSchemas): PreparedHandler {
  if (!isAsyncGenerator(run)) {
    return (input, invocation, environment) => {
      if (opensStream(invocation)) throw new Refusal("CONTRACT_MISMATCH", NO_GENERATOR);
      return run(input as never, contextOf(invocation, environment));
    };
  }
  const checkChunk = output && ((chunk: unknown) => checkOutput(output, chunk));
  const checkReceived = received && ((chunk: unknown) => validate(received, chunk, invalidChunk));
  return (input, invocation, environment) => {
    if (!opensStream(invocation)) throw new Refusal("CONTRACT_MISMATCH", NO_STREAM);
    const generate = ((context: never) => run(input as never, context)) as GeneratorHandler["run"];
    return environment.generatorCalled({ run: generate, checkChunk, checkReceived }, invocation);
  };
}

function invalidChunk(issues: string): Error {
  return new InvalidInput(`a chunk of send: ${issues}`);
}

function opensStream({ meta }: Invocation): boolean {
  return meta?.[STREAM_HEADER] !== undefined;
}

function withInputCheck(
  run: PreparedHandler,
  input: StandardSchemaV1,
  output: StandardSchemaV1 | null,
): PreparedHandler {
  const handler: PreparedHandler = async (given, invocation, environment) =>
    run(await validate(input, given, (issues) => new InvalidInput(issues)), invocation, environment);
  schemas.set(handler, { input, output });
  return handler;
}

async function checkOutput(schema: StandardSchemaV1, value: unknown): Promise<unknown> {
  const result = await schema["~standard"].validate(value);
  if (result.issues === undefined) return result.value;
  const [issues, quoted] = [describeIssues(result.issues), quoteIssues(result.issues)];
  throw new InvalidResult(issues, quoted === issues ? {} : { cause: quoted });
}

/**
 * Handlers of a contract, by the names under which its operations travel.
 *
 * @throws InvalidOptionError
 */
export function serviceOf<Operations extends Contract>(
  contract: Operations,
  handlers: ServiceHandlers<Operations>,
): Handlers {
  knownKeys("handlers", record("handlers", handlers), Object.keys(record("contract", contract)));
  return new Map(
    Object.entries(contract).map(([name, operation]) => {
      const run = callable(`handlers.${name}`, handlers[name]) as unknown as Handler;
      if (operation.received !== undefined && !isAsyncGenerator(run))
        throw new InvalidOptionError(`handlers.${name}`, run, "an async generator, because its operation streams");
      return [operation.command, prepareOperation(operation, run)];
    }),
  );
}

function prepareOperation(operation: Operation<never, unknown, unknown, never>, run: Handler): PreparedHandler {
  const { input, output } = operation;
  const unchecked = prepareRun(run, operation);
  const handler = input === null ? unchecked : withInputCheck(unchecked, input, output);
  if (output === null || isAsyncGenerator(run)) return handler;
  const checked: PreparedHandler = async (given, invocation, environment) =>
    checkOutput(output, await handler(given, invocation, environment));
  schemas.set(checked, { input, output });
  return checked;
}
