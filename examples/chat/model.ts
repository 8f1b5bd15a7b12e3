/** A stand-in for a language model. To use a real one, replace `complete` with a call that streams. */
import { setTimeout as sleep } from "node:timers/promises";

export interface Message {
  /** Counts from 1 in each conversation. */
  readonly id: number;
  readonly role: "user" | "assistant" | "tool" | "notice";
  readonly text: string;
}

export interface ToolCall {
  readonly name: "weather" | "email";
  readonly argument: string;
}

const WORD_MS = 45;

/** Yields the answer word by word, and then the tool that the model wants to call, if any. */
export async function* complete(messages: readonly Message[], signal: AbortSignal): AsyncGenerator<string | ToolCall> {
  const { text, call } = replyTo(messages.at(-1));
  for (const word of text.split(/(?<= )/)) {
    await sleep(WORD_MS, undefined, { signal });
    yield word;
  }
  if (call !== undefined) yield call;
}

function replyTo(last: Message | undefined): { readonly text: string; readonly call?: ToolCall } {
  const said = last?.text ?? "";
  if (last?.role === "tool") return { text: `${said} Is there anything else?` };
  const city = /weather in ([\p{L} ]{1,40})/iu.exec(said)?.[1]?.trim();
  if (city) return { text: "Let me look that up.", call: { name: "weather", argument: city } };
  const address = /[\w.+-]{1,64}@[\w.-]{1,64}\w/.exec(said)?.[0];
  if (address)
    return { text: "I can send that email once you approve it.", call: { name: "email", argument: address } };
  return {
    text:
      `You wrote “${said.slice(0, 80)}”. I am only a stand-in for a model, but this conversation is a durable actor. ` +
      "Each word reaches you as it is produced, and only the finished answer is stored. Reload the page or open it in " +
      "a second tab while I am writing, and you will see the same text. Restart the server, and I will begin this " +
      "answer again.",
  };
}
