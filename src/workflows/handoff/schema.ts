/** What one agent gives the next. docs/handoff.schema.json is this schema; a test holds them equal. */
import type { Values } from "../../../machines/workflows/records.js";

export interface HandoffAgent {
  readonly agentId: string;
  readonly agentType: string;
}

/** How an earlier step has ended. */
export interface PreviousResult {
  readonly stepId: string;
  readonly status: string;
  readonly result?: unknown;
  readonly error?: { readonly name: string; readonly message: string; readonly code?: string } | undefined;
}

export interface HandoffContext {
  readonly taskDescription: string;
  readonly input?: unknown;
  readonly previousResults?: readonly PreviousResult[];
  readonly variables?: Values;
  /** Goes from agent to agent unchanged: the `context` of a run. */
  readonly shared?: Values;
}

export interface HandoffProgress {
  readonly completedSteps: number;
  readonly totalSteps: number;
}

export interface HandoffMessage {
  /** Of the protocol, `major.minor.patch`. */
  readonly version: string;
  readonly handoffId: string;
  /** RFC 3339. */
  readonly timestamp: string;
  readonly workflowId?: string;
  readonly source: HandoffAgent;
  readonly target: HandoffAgent;
  readonly context: HandoffContext;
  readonly progress?: HandoffProgress;
  readonly metadata?: Values;
}

const text = { type: "string", minLength: 1 };
const object = { type: "object" };
const count = { type: "integer", minimum: 0 };
const DATE = String.raw`\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])`;
const TIME = String.raw`([01]\d|2[0-3]):[0-5]\d:([0-5]\d|60)(\.\d+)?(Z|[+-]\d\d:\d\d)`;

export const HANDOFF_SCHEMA: Values = {
  $schema: "https://json-schema.org/draft/2020-12/schema",
  $id: "urn:fractal-tree:handoff:1",
  title: "Handoff message",
  description: "Work that one agent gives to another. Later minor versions add properties, which readers keep.",
  type: "object",
  required: ["version", "handoffId", "timestamp", "source", "target", "context"],
  properties: {
    version: { type: "string", pattern: String.raw`^1\.\d+\.\d+$` },
    handoffId: text,
    timestamp: { type: "string", pattern: `^${DATE}T${TIME}$` },
    workflowId: text,
    source: { $ref: "#/$defs/agent" },
    target: { $ref: "#/$defs/agent" },
    context: {
      type: "object",
      required: ["taskDescription"],
      properties: {
        taskDescription: text,
        input: true,
        previousResults: { type: "array", items: { $ref: "#/$defs/previousResult" } },
        variables: object,
        shared: object,
      },
    },
    progress: {
      type: "object",
      required: ["completedSteps", "totalSteps"],
      properties: { completedSteps: count, totalSteps: count },
    },
    metadata: object,
  },
  $defs: {
    agent: { type: "object", required: ["agentId", "agentType"], properties: { agentId: text, agentType: text } },
    previousResult: {
      type: "object",
      required: ["stepId", "status"],
      properties: {
        stepId: text,
        status: text,
        result: true,
        error: {
          type: "object",
          required: ["name", "message"],
          properties: { name: { type: "string" }, message: { type: "string" }, code: text },
        },
      },
    },
  },
};
