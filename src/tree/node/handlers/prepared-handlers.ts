/** Declared handlers made ready for the executor: input validated, context added. */
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "@standard-schema/spec";
import { callable, record, knownKeys } from "../../../base/option-checks.js";
import { MACHINE_SEND } from "../../protocol/machine-events.js";
import type { Commands, Handler, ValidatedHandler } from "../options/commands.js";
import type { Contract, ServedOperation, ServiceHandlers } from "../options/contract.js";
import type { Operation } from "../options/operation.js";
import { describeIssues, quoteIssues, validate } from "../options/schema-issues.js";
import { contextOf } from "./call-context.js";
import { type Handlers, InvalidInput, InvalidResult, type PreparedHandler } from "./executor.js";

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
  if (typeof command === "function") {
    return (input, invocation, environment) => command(input as never, contextOf(invocation, environment));
  }
  const handler: PreparedHandler = async (input, invocation, environment) => {
    const value = await validate(command.input, input, (issues) => new InvalidInput(issues));
    return command.run(value as never, contextOf(invocation, environment));
  };
  schemas.set(handler, { input: command.input, output: null });
  return handler;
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
      return [operation.command, prepareOperation(operation, run)];
    }),
  );
}

function prepareOperation({ input, output }: Operation<never, unknown, unknown, never>, run: Handler): PreparedHandler {
  const handler = prepare(input === null ? run : { input, run });
  if (output === null) return handler;
  const checked: PreparedHandler = async (given, invocation, environment) => {
    const result = await output["~standard"].validate(await handler(given, invocation, environment));
    if (result.issues === undefined) return result.value;
    const [issues, quoted] = [describeIssues(result.issues), quoteIssues(result.issues)];
    throw new InvalidResult(issues, quoted === issues ? {} : { cause: quoted });
  };
  schemas.set(checked, { input, output });
  return checked;
}
