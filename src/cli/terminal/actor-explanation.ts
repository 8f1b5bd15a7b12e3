/** `fractal-tree explain actor`: what the actor's page in the dashboard says, as lines. */
import type { ActorHandoff } from "../../actors/kind/views.js";
import { textOf } from "../../base/mishaps.js";
import type { Explanation } from "../../operations/observe/explanations.js";
import type { Read } from "../../operations/observe/model.js";
import { counted } from "../../operations/observe/words.js";
import { ignoredNote } from "../../operations/observe/actors/actor-summary.js";
import { commandText, withCommands } from "./advice.js";
import { read, timeOf } from "./list-page.js";
import { historyLines, inState, thrownAtLines } from "./machine-text.js";
import { payloadLines } from "./text.js";
import type { Visit } from "./visit.js";

type Actor = Read<"actor">;

interface HandledFailure {
  readonly failure: Read<"actorFailure">;
  readonly lines: readonly string[];
}

const SENDERS_NOTE = "some senders are not known: they are not stored, so they are lost when the actor sleeps or moves";
const FAILED_STATES: ReadonlySet<string> = new Set(["dead", "expired", "cancelled", "failed"]);

export async function explainActor(here: Visit, kind: string, id: string): Promise<Explanation> {
  const actor = await read(here, "actor", { kind, id, withCrash: true });
  const { chart: _, ...found } = actor;
  const { status, state, host, shard, revision } = found;
  const handled = await readHandledFailure(here, actor);
  const summary = summaryOf(actor);
  const events = found.events.map((event) => ({ ...event, from: event.source }));
  const resume = commandText("actor", "resume", kind, id);
  const lines = [
    `${kind} ${id} is ${status}${inState(state)}, at revision ${revision}, on ${host} (shard ${shard})`,
    summary + ignoredNote(found),
    ...thrownAtLines(found.pause?.error),
    ...found.invocations.map((invocation) => invocationLine(invocation, summary)),
    ...(found.pause === null ? [] : [`to continue: fix the cause, then use ${resume}`]),
    ...(found.crash === null ? [] : ["to repeat it in a test: give the output of --json to replayCrash"]),
    ...handled.lines,
    ...payloadLines("context", found.context),
    ...payloadLines("output", found.output),
    ...(found.parkedMessages === 0 ? [] : [`parked: ${counted(found.parkedMessages, "message")} from other actors`]),
    ...found.undelivered.map(
      (each) => `undelivered: ${counted(each.count, "message")} to ${each.kind}: ${each.reason}`,
    ),
    ...historyLines({ ...found, handled: status === "paused" ? [] : found.handled, events }),
    ...(found.events.some(lacksSender) ? [SENDERS_NOTE] : []),
  ];
  return { lines, facts: { ...found, failure: handled.failure } };
}

function lacksSender({ cause, source }: Actor["events"][number]): boolean {
  return source === undefined && (cause === "caller" || cause === "message");
}

/** Leaves out what the line of a task or run says: its id, its state and its error. */
function summaryOf({ shortSummary: own, invocations, pause }: Actor): string {
  const work = invocations.flatMap(({ handoff }) => handoff ?? []);
  const message = pause?.error?.message ?? "";
  return work.some((handoff) => explainsError(handoff, message)) ? own.replace(`: ${message}`, "") : own;
}

function invocationLine({ src, path, handoff, retry }: Actor["invocations"][number], summary: string): string {
  const name = path.join("/");
  const line = `invokes: ${src}${name === src ? "" : ` as ${name}`}${handoff ? handoffText(handoff) : ""}`;
  if (retry === null) return line;
  if (retry.failures === 0) return `${line}, snoozed`;
  const { message } = retry.error;
  if (handoff !== undefined && explainsError(handoff, message)) return line;
  // A retry keeps only the beginning of its error.
  const isInSummary = summary.includes(message.replace(/…$/, ""));
  return `${line}, failed ${counted(retry.failures, "time")}${isInSummary ? "" : `: ${message}`}`;
}

/** Whether the error only reports the failure that the task or run itself still explains. */
function explainsError({ id, state }: ActorHandoff, message: string): boolean {
  return FAILED_STATES.has(state ?? "") && message.includes(id);
}

function handoffText({ type, id, state, attempts = 0, explanation = "", remedy }: ActorHandoff): string {
  const place = `, in the ${nounOf(type)} ${id}`;
  if (state === undefined) return place;
  return `${place} (${state}, ${counted(attempts, "failed attempt")}: ${withCommands(explanation, id, remedy)})`;
}

/** The rest of the explanation is worth printing even if the task queue or the runs cannot be read. */
async function readHandledFailure(here: Visit, { kind, id, createdAtMs, failedAtMs }: Actor): Promise<HandledFailure> {
  if (failedAtMs === null) return { failure: null, lines: [] };
  const handled = `It handled a failure at ${timeOf({ atMs: failedAtMs })}`;
  try {
    const times = { fromMs: Math.floor(createdAtMs), untilMs: Math.ceil(failedAtMs) };
    const failure = await read(here, "actorFailure", { kind, id, ...times });
    if (failure === null)
      return { failure, lines: [`${handled}. No task or run of it is among the latest failures that are kept.`] };
    const work = `${nounOf(failure.type)} ${failure.name} (${failure.id})`;
    return {
      failure,
      lines: [`${handled}, of the ${work}: ${withCommands(failure.explanation, failure.id, failure.remedy)}`],
    };
  } catch (error) {
    here.within.signal.throwIfAborted();
    return { failure: null, lines: [`${handled}. Its cause cannot be read: ${textOf(error)}`] };
  }
}

function nounOf(type: ActorHandoff["type"]): string {
  return type === "task" ? "task" : "run";
}
