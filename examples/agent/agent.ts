// One agent is one task that runs the AI SDK's own loop. Each call of the model or of a tool is a checkpoint,
// so an attempt after a crash or a snooze replays the conversation without paying for it again. The SDK runs the tools
// of one reply in parallel. When one of them snoozes inside its checkpoint, the others still finish and are stored.
import { setTimeout as wait } from "node:timers/promises";
import {
  type LanguageModelMiddleware,
  simulateReadableStream,
  stepCountIs,
  type StopCondition,
  streamText,
  tool,
  type ToolSet,
  wrapLanguageModel,
} from "ai";
import { type App, operation, snooze, task, type TaskContext } from "fractal-tree/app";
import { z } from "zod";
import { mcp } from "./files.js";

export type Model = ReturnType<typeof wrapLanguageModel>;
export type StreamPart =
  Awaited<ReturnType<Model["doStream"]>>["stream"] extends ReadableStream<infer Part> ? Part : never;

interface Assignment {
  readonly tenant: string;
  readonly file: string;
}

const DAY_MS = 86_400_000;
/** A task's progress takes at most 64 KiB, so a proposal shows only the start of a large file. */
const PREVIEW_LENGTH = 10_000;

export const agent = task("agent", operation<Assignment, string>(), { timeoutMs: 600_000 });

/** The SDK would show a tool's exception to the model and go on, even if it is a `snooze`. */
const toolHasThrown: StopCondition<ToolSet> = ({ steps }) =>
  steps.some(({ content }) => content.some(({ type }) => type === "tool-error"));

export async function runAgent(app: App, model: Model, context: TaskContext<Assignment>): Promise<string> {
  const result = streamText({
    model: wrapLanguageModel({ model, middleware: checkpointed(context) }),
    system: "Rewrite the file that the user names in capitals, and notify its owner of your proposal.",
    prompt: context.input.file,
    tools: toolsOf(app, context),
    stopWhen: [stepCountIs(50), toolHasThrown],
    abortSignal: context.signal,
    maxRetries: 0, // the task retries
    onError: () => {}, // thrown below
  });
  for await (const part of result.fullStream) if (part.type === "error" || part.type === "tool-error") throw part.error;
  context.signal.throwIfAborted();
  return await result.text;
}

/** Approves one call of a tool. The approval is stored first, so that the woken attempt finds it. */
export async function approve(app: App, taskId: string, toolCallId: string): Promise<void> {
  await app.store.put(approvalKey(taskId, toolCallId), true);
  await app.tasks.wake(taskId);
}

function approvalKey(taskId: string, toolCallId: string): string {
  return `approvals/${taskId}/${toolCallId}`;
}

function checkpointed({ checkpoint, emit }: TaskContext<Assignment>): LanguageModelMiddleware {
  return {
    specificationVersion: "v3",
    wrapStream: async ({ doStream, params }) => {
      const chunks = await checkpoint(`model ${params.prompt.length}`, async () => {
        const parts: StreamPart[] = [];
        for await (const part of (await doStream()).stream) {
          if (part.type === "error") throw part.error;
          if (part.type === "text-delta") emit({ type: "token", text: part.delta });
          parts.push(part);
        }
        return parts;
      });
      return { stream: simulateReadableStream({ chunks, initialDelayInMs: null, chunkDelayInMs: null }) };
    },
  };
}

function toolsOf({ node, store }: App, { id, checkpoint, progress, signal }: TaskContext<Assignment>): ToolSet {
  // MCP returns a tool's failure as a value, so that is stored too, and every attempt takes the same path.
  const call = (toolCallId: string, name: string, args: Record<string, unknown>): Promise<unknown> =>
    checkpoint(`tool ${toolCallId}`, () =>
      node.call(`${node.path}.files`, mcp.callTool, { name, arguments: args }, { signal }),
    );
  const requireApproval = async (toolCallId: string, proposal: object): Promise<void> => {
    const key = approvalKey(id, toolCallId);
    await checkpoint(`approval ${toolCallId}`, async () => {
      if ((await store.get(key)) !== null) return;
      await progress({ toolCallId, ...proposal });
      throw snooze(DAY_MS); // frees the slot, and the tenant's limit
    });
    await store.delete(key);
  };
  return {
    read: tool({
      inputSchema: z.object({ path: z.string() }),
      execute: (args, { toolCallId }) => call(toolCallId, "read_text_file", args),
    }),
    write: tool({
      inputSchema: z.object({ path: z.string(), content: z.string() }),
      execute: async ({ path, content }, { toolCallId }) => {
        await requireApproval(toolCallId, { path, length: content.length, preview: content.slice(0, PREVIEW_LENGTH) });
        return await call(toolCallId, "write_file", { path, content });
      },
    }),
    notify: tool({
      inputSchema: z.object({ text: z.string() }),
      execute: ({ text }, { toolCallId }) =>
        checkpoint(`tool ${toolCallId}`, async () => {
          await wait(200, null, { signal }); // stands for a mail service
          console.log(`mailed: ${text}`);
          return "sent";
        }),
    }),
  };
}
