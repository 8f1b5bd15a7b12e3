/** Handoff messages are checked by whoever makes one and by whoever reads one. */
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import type { Ajv2020, ErrorObject, ValidateFunction } from "ajv/dist/2020.js";
import { HandoffValidationError, UnsupportedPayloadError } from "../../errors.js";
import { textOf } from "../../mishaps.js";
import { known, record } from "../../option-checks.js";
import { copyJson } from "../definition/json.js";
import { HANDOFF_SCHEMA, type HandoffContext, type HandoffMessage } from "./schema.js";

/** `handoffId` is a new UUID by default, `timestamp` the present time. */
export interface HandoffOptions extends Partial<
  Pick<HandoffMessage, "handoffId" | "timestamp" | "workflowId" | "progress" | "metadata">
> {
  readonly sourceAgentId: string;
  readonly sourceAgentType: string;
  readonly targetAgentId: string;
  readonly targetAgentType: string;
  readonly taskDescription: string;
  /** Such as the context of the message that you got: all but its description is passed on. */
  readonly context?: Partial<HandoffContext>;
}

const VERSION = "1.0.0";

/**
 * Messages by which agents give work to each other. All of its functions throw HandoffValidationError.
 *
 * @example
 * ```ts
 * const agents = { sourceAgentId: "a1", sourceAgentType: "parser", targetAgentId: "a2", targetAgentType: "analyzer" };
 * const message = HandoffProtocol.create({ ...agents, taskDescription: "Analyze code" });
 * const restored = HandoffProtocol.deserialize(HandoffProtocol.serialize(message));
 * ```
 */
export const HandoffProtocol = {
  /** Of the messages that it makes; it reads all of the same major version. */
  version: VERSION,
  /** JSON Schema 2020-12. */
  schema: HANDOFF_SCHEMA,
  create,
  /** Returns a copy of it, with its type. */
  validate,
  serialize: (message: HandoffMessage): string => JSON.stringify(validate(message)),
  deserialize,
} as const;

function create(options: HandoffOptions): HandoffMessage {
  const { sourceAgentId, sourceAgentType, targetAgentId, targetAgentType, taskDescription, context, ...rest } = record(
    "options",
    options,
  );
  known("options", rest, ["handoffId", "timestamp", "workflowId", "progress", "metadata"]);
  return validate({
    version: VERSION,
    ...rest,
    handoffId: rest.handoffId ?? randomUUID(),
    timestamp: rest.timestamp ?? new Date().toISOString(),
    source: { agentId: sourceAgentId, agentType: sourceAgentType },
    target: { agentId: targetAgentId, agentType: targetAgentType },
    context: { ...context, taskDescription },
  });
}

let validator: ValidateFunction<HandoffMessage> | undefined;

function validate(message: unknown): HandoffMessage {
  const copied = refusing(() => copyJson("message", message));
  validator ??= compile();
  if (validator(copied)) return copied;
  throw new HandoffValidationError((validator.errors ?? []).map(toIssue));
}

function deserialize(json: string): HandoffMessage {
  return validate(refusing((): unknown => JSON.parse(json)));
}

/** Whoever runs local steps alone never loads ajv. */
function compile(): ValidateFunction<HandoffMessage> {
  const ajv = loadAjv() as { readonly Ajv2020: typeof Ajv2020 };
  return new ajv.Ajv2020({ allErrors: true, verbose: true, validateSchema: false }).compile<HandoffMessage>(
    HANDOFF_SCHEMA,
  );
}

/** A bundler provides `require`, and follows only that. */
function loadAjv(): unknown {
  return typeof require === "function"
    ? require("ajv/dist/2020.js")
    : createRequire(import.meta.url)("ajv/dist/2020.js");
}

function refusing(read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    const { field, rule } =
      error instanceof UnsupportedPayloadError ? error : { field: "message", rule: `must be JSON: ${textOf(error)}` };
    throw new HandoffValidationError([{ field, rule }]);
  }
}

function toIssue({ instancePath, message = "is wrong", data }: ErrorObject) {
  const field = `message${instancePath.replaceAll("/", ".")}`;
  if (instancePath === "/version")
    return { field, rule: `must be 1.x.y, which this process reads, got ${JSON.stringify(data)}` };
  return { field, rule: instancePath === "/timestamp" ? "must be a time such as 2030-01-31T12:00:00Z" : message };
}
