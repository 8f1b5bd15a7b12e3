// A mock model that needs no network or key. It reads the file in its prompt, and then calls two tools at once: one
// writes the file in capitals, and one notifies its owner.
import { randomUUID } from "node:crypto";
import { simulateReadableStream } from "ai";
import { MockLanguageModelV3 } from "ai/test";
import { z } from "zod";
import type { Model, StreamPart } from "./agent.js";

type Prompt = Parameters<Model["doStream"]>[0]["prompt"];

interface Reply {
  readonly text: string;
  /** The input of each tool to call. */
  readonly calls?: Readonly<Record<string, object>>;
}

const TOKEN_MS = 40;
const USAGE = {
  inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 0, text: 0, reasoning: 0 },
};
const Text = z.object({ content: z.tuple([z.object({ text: z.string() })]) });
const ToolResult = z.object({ output: z.object({ value: Text.extend({ isError: z.boolean().optional() }) }) });

export const mockModel: Model = new MockLanguageModelV3({
  doStream: async ({ prompt }) => {
    const reply = replyTo(prompt);
    console.log(`paid for: ${reply.text}`);
    return { stream: simulateReadableStream({ chunks: partsOf(reply), chunkDelayInMs: TOKEN_MS }) };
  },
});

function replyTo(prompt: Prompt): Reply {
  const path = Text.parse(prompt.find(({ role }) => role === "user")).content[0].text;
  const results = prompt
    .flatMap((message) => (message.role === "tool" ? message.content : []))
    .filter((part) => part.type === "tool-result" && part.toolName !== "notify")
    .map((part) => ToolResult.parse(part));
  const last = results.at(-1)?.output.value;
  if (last === undefined) return { text: `I will read ${path}`, calls: { read: { path } } };
  if (last.isError === true) return { text: `I cannot edit ${path}` };
  if (results.length > 1) return { text: `I have edited ${path}` };
  const write = { path, content: last.content[0].text.toUpperCase() };
  return { text: `I want to write ${path}`, calls: { notify: { text: `Please approve ${path}` }, write } };
}

function partsOf({ text, calls }: Reply): StreamPart[] {
  const id = randomUUID();
  return [
    { type: "text-start", id },
    ...text.split(/(?= )/).map((delta): StreamPart => ({ type: "text-delta", id, delta })),
    { type: "text-end", id },
    ...Object.entries(calls ?? {}).map(([toolName, input]): StreamPart => ({
      type: "tool-call",
      toolCallId: randomUUID(),
      toolName,
      input: JSON.stringify(input),
    })),
    { type: "finish", finishReason: { unified: calls ? "tool-calls" : "stop", raw: undefined }, usage: USAGE },
  ];
}
