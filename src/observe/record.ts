/** Has the root record an action, with who took it and what came of it. */
import { CommandError } from "../errors.js";
import { textOf } from "../mishaps.js";
import { type NodeActionResult, nodeOperations } from "../node/operating/node-operations.js";
import { sendableText } from "../protocol/fields.js";
import type { Action, Effect, Source } from "./source.js";

interface Deed {
  readonly name: string;
  readonly params: Readonly<Record<string, unknown>>;
  readonly who: string;
}

/** The parameters that say what an action is for. Others may be payloads, which are never recorded. */
const NAMING = ["path", "id", "name", "step"];

/** An action that could not be recorded has happened all the same: its effect says both. */
export async function runRecorded(source: Source, action: Action, deed: Deed): Promise<Effect> {
  const { isRecordedByNode = false } = action;
  try {
    const done = await action.run(source, deed.params, deed.who);
    const problem = isRecordedByNode ? "" : await record(source, deed, { done: true, text: done.effect });
    return problem === "" ? done : { ...done, effect: `${done.effect}; it could not be recorded: ${problem}` };
  } catch (error) {
    // Nobody waits for this record: the root's absence may be the very reason.
    if (!isRecordedByNode || error instanceof CommandError)
      void record(source, deed, { done: false, text: reasonOf(error) });
    throw error;
  }
}

/** Resolves to why it failed; empty if it did not. */
async function record(
  { endpoint, root, within }: Source,
  { name, params, who }: Deed,
  { done, text }: NodeActionResult,
): Promise<string> {
  const textAt = (key: string): string => (typeof params[key] === "string" ? sendableText(params[key]) : "");
  const target = sendableText(NAMING.map(textAt).filter(Boolean).join(" "));
  const told = { action: name, target, by: who, reason: textAt("reason"), done, text: sendableText(text) };
  const options = { timeoutMs: Math.ceil(within.timeoutMs / 2) };
  return endpoint.call(root, nodeOperations.record, told, options).then(() => "", textOf);
}

/** What a handler or a schema says may quote the input. */
function reasonOf(error: unknown): string {
  const mayQuote = error instanceof CommandError && (error.status === "failed" || error.code === "INVALID_INPUT");
  return mayQuote ? error.handlerCode || error.code : textOf(error);
}
