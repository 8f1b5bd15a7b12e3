// A mock model that needs no network or key. It reads the file in its prompt, writes it in capitals, and says so.
import { randomUUID } from "node:crypto";
import { simulateReadableStream } from "ai";
import { MockLanguageModelV3 } from "ai/test";
import { z } from "zod";
import type { Model, StreamPart } from "./agent.js";

type Prompt = Parameters<Model["doStream"]>[0]["prompt"];

interface Reply {
  readonly text: string;
  readonly call?: { readonly toolName: string; readonly input: string };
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
  const results = prompt.filter(({ role }) => role === "tool").map(({ content }) => ToolResult.parse(content[0]));
  const last = results.at(-1)?.output.value;
  if (last === undefined)
    return { text: `I will read ${path}`, call: { toolName: "read", input: JSON.stringify({ path }) } };
  if (last.isError === true) return { text: `I cannot edit ${path}` };
  if (results.length > 1) return { text: `I have edited ${path}` };
  const input = JSON.stringify({ path, content: last.content[0].text.toUpperCase() });
  return { text: `I want to write ${path}`, call: { toolName: "write", input } };
}

function partsOf({ text, call }: Reply): StreamPart[] {
  const id = randomUUID();
  return [
    { type: "text-start", id },
    ...text.split(/(?= )/).map((delta): StreamPart => ({ type: "text-delta", id, delta })),
    { type: "text-end", id },
    ...(call === undefined ? [] : [{ type: "tool-call" as const, toolCallId: id, ...call }]),
    { type: "finish", finishReason: { unified: call ? "tool-calls" : "stop", raw: undefined }, usage: USAGE },
  ];
}
