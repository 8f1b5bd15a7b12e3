/** Runs an action, and has the root record who took it and what is known of its outcome. */
import { ActorError, CommandError, type ErrorCode } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { type ActionRecord, nodeOperations } from "../../inspection/operating/node-operations.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { inTime, watchProgress } from "./in-time.js";
import type { Action, Effect, Source } from "./source.js";
import { unconfirmed, UnknownOutcomeError } from "./unknown-outcome.js";

interface Deed {
  readonly name: string;
  readonly params: Readonly<Record<string, unknown>>;
  readonly who: string;
}

/** The parameters that say what an action is for. Others may be payloads, which are never recorded. */
const NAMING = [
  "path",
  "kind",
  "id",
  "name",
  "step",
  "state",
  "status",
  "type",
  "capability",
  "tag",
  "waitsFor",
  "parent",
];

/** The codes with which a service refuses a change. After any other error, it may have been made. */
const REFUSALS: ReadonlySet<string> = new Set<ErrorCode>([
  "INVALID_OPTION",
  "INVALID_PATH",
  "UNSUPPORTED_PAYLOAD",
  "PAYLOAD_TOO_LARGE",
  "WRONG_STATE",
  "NOT_HOSTED",
  "REQUEST_REFUSED",
  "WORKFLOW_NOT_FOUND",
  "WORKFLOW_REFUSED",
  "MACHINE_NOT_FOUND",
  "MACHINE_EVENT_INVALID",
  "MACHINE_NOT_RUNNING",
  "MACHINE_CRASHED",
  "ACTOR_ENDLESS_LOOP",
  "ACTOR_NOT_STORABLE",
  "ACTOR_TOO_LARGE",
]);

/** An action that could not be recorded has happened all the same: its effect says both. */
export async function runRecorded(source: Source, action: Action, deed: Deed): Promise<Effect> {
  await check(source, action, deed);
  const done = await run(source, action, deed);
  const problem = await recordEffect(source, action, deed, done);
  if (problem === "") return done;
  return { ...done, effect: `${done.effect}; it could not be recorded: ${problem}`, isRecorded: false };
}

/** A change that was sent cannot be called back, so none is sent to a service that does not answer. */
async function check(source: Source, action: Action, deed: Deed): Promise<void> {
  if (action.check === undefined) return;
  try {
    await inTime(source, `${deed.name}, which is dropped,`, action.check(source, deed.params));
  } catch (error) {
    // Nobody waits for the record of a failure: the root's absence may be the very reason.
    void record(source, deed, { done: false, text: reasonOf(error) });
    throw error;
  }
}

/** What is decided after the wait has ended gets a second record. */
async function run(source: Source, action: Action, deed: Deed): Promise<Effect> {
  const watch = watchProgress(source);
  const running = action.run(watch.source, deed.params, deed.who);
  const recordIfFailed = (error: unknown): void => {
    const isNews = action.isRecordedByNode !== true || error instanceof CommandError;
    if (hasFailed(error) && isNews) void record(source, deed, { done: false, text: reasonOf(error) });
  };
  running.catch(recordIfFailed);
  using _ = reportOverdue(source, action, deed);
  try {
    return await watch.inTime("its answer", running);
  } catch (error) {
    if (hasFailed(error)) throw error;
    void record(source, deed, { done: null, text: unconfirmed(reasonOf(error)) });
    running.then((done) => recordEffect(source, action, deed, done)).catch(() => {});
    throw new UnknownOutcomeError(deed.name, error);
  }
}

/** The record does not wait for the outcome, because this process may end before that. */
function reportOverdue(source: Source, action: Action, deed: Deed): Disposable | null {
  const { endpoint, within, onOverdue } = source;
  if (onOverdue === undefined) return null;
  const timer = endpoint.clock.setTimeout(() => {
    if (action.isRecordedByNode !== true) void record(source, deed, { done: null, text: "it is still running" });
    onOverdue();
  }, within.timeoutMs);
  return { [Symbol.dispose]: () => endpoint.clock.clearTimeout(timer) };
}

function hasFailed(error: unknown): boolean {
  if (error instanceof CommandError) return error.status === "notStarted" || error.status === "failed";
  if (error instanceof ActorError) return error.outcome === "notStarted";
  return REFUSALS.has(codeOf(error));
}

async function recordEffect(source: Source, action: Action, deed: Deed, { effect }: Effect): Promise<string> {
  return action.isRecordedByNode === true ? "" : record(source, deed, { done: true, text: effect });
}

/** Resolves to why it failed; empty if it did not. */
async function record(
  { endpoint, root, within }: Source,
  { name, params, who }: Deed,
  { done, text }: Pick<ActionRecord, "done" | "text">,
): Promise<string> {
  const textAt = (key: string): string => (typeof params[key] === "string" ? sendableText(params[key]) : "");
  const target = sendableText(NAMING.map(textAt).filter(Boolean).join(" "));
  const path = textAt("path") || root;
  const told = { action: name, target, path, by: who, reason: textAt("reason"), done, text: sendableText(text) };
  const options = { timeoutMs: Math.ceil(within.timeoutMs / 2) };
  return endpoint.call(root, nodeOperations.record, told, options).then(() => "", textOf);
}

/** What a handler, a schema or the encoder says may quote the input. */
function reasonOf(error: unknown): string {
  if (/^(?:UNSUPPORTED_PAYLOAD$|MACHINE_|ACTOR_)/.test(codeOf(error))) return codeOf(error);
  const mayQuote = error instanceof CommandError && (error.status === "failed" || error.code === "INVALID_INPUT");
  return mayQuote ? error.handlerCode || error.code : textOf(error);
}
