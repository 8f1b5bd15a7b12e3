/** Turns a caller's request into a step, whose `done` answers the caller. */
import type { AnyEventObject } from "xstate";
import { ActorError, type ActorErrorCode } from "../../base/errors.js";
import { shortened, surface } from "../../base/mishaps.js";
import { toFailure } from "../statechart/durable-actor.js";
import { StepFailure } from "../statechart/step-failure.js";
import type { Creation } from "../kind/create-option.js";
import type { ActorView } from "../kind/views.js";
import { ownReplyTo, replyEntryOf } from "./answers/answer-entries.js";
import type { KeptAnswers } from "./answers/kept-answers.js";
import { failureError, keyReusedBy, type Validated } from "./checks.js";
import { readStorage, type ShardContext, wholeNowMs } from "./context.js";
import { reportOnDemand } from "./steps/crash-report.js";
import { isGeneratedKey } from "./steps/generated-key.js";
import { deletionKey } from "./steps/deletion-key.js";
import { typeUnder, wasHandled } from "./steps/recent-events.js";
import { isUnknownAndIgnored } from "./steps/ignored-events.js";
import type { ActorRecord } from "./steps/record.js";
import type { Stepper } from "./steps/stepper.js";
import type { Call, Cause, Change, QuestionEntry } from "./steps/steps.js";
import { describePause } from "./steps/supervision.js";
import { type ExplainExtras, explanationOf, type ForTools, stepsOf, viewOf } from "./views.js";
import { addressOf, isReply, type Reply, unsendable } from "../../tree/protocol/reply.js";
import { contains } from "./messages/asks.js";
import { encodeMessage, peekMessage, sizeProblem } from "./messages/messages.js";

/** The actor that a call is for. */
export interface Callee {
  readonly id: string;
  readonly stepper: Stepper;
  /** The keys of its uncommitted steps. */
  readonly keys: Set<string>;
  readonly answers: KeptAnswers;
  /** Takes the call again, as the next input. */
  retake(call: Call): void;
}

export function takeCall(context: ShardContext, callee: Callee, call: Call): void {
  const { stepper, keys } = callee;
  const { key, question } = call;
  const isDuplicate = key !== undefined && (call.isDuplicate || keys.has(key));
  if (question !== undefined && !isDuplicate) callee.answers.expect(question);
  const change: Change | ActorError = isDuplicate ? {} : changeOrError(context, callee, call);
  // A duplicate is answered even after a failed event, but must not let the events behind it pass that one.
  call.hasFailed = change instanceof ActorError || call.after?.hasFailed === true;
  if (change instanceof ActorError)
    return stepper.add({ input: call, done: () => void fail(context, callee, call, change) });
  const record = change.record === undefined ? stepper.head : change.record;
  const isNew = change.record !== undefined;
  // A later state may take a repeat of the question, and a later version of the machine one of any event.
  const ignored = question && change.refusals?.find(({ refusal }) => refusal?.[0] === "ASK_IGNORED");
  const isKeyLeftUnused =
    ignored !== undefined || (key !== undefined && isUnknownAndIgnored(context.kind, stepper.head, change));
  const isQuestionKept = question !== undefined && !isDuplicate && !isKeyLeftUnused;
  const stored = isQuestionKept ? callee.answers.withQuestion(change, question) : change;
  const { cause, effects, messages, deadLetters, refusals, answer, isHandled, done: afterChange } = stored;
  const done = (): void => {
    afterChange?.();
    if (isDuplicate) context.observer.count?.("duplicate");
    if (call.type === "delete" && (isNew || key === undefined)) call.resolve(isNew);
    else if (call.type === "delete")
      guard(context, call, answerUnapplied(context, callee.id, call, key as string, record !== null));
    else if (record === null && call.type === "get") call.resolve(null);
    else if (record === null) call.reject(missing(context.kind.name, callee.id, call));
    else if (isDuplicate && question !== undefined)
      guard(context, call, answerRepeat(context, callee, call, question, answerOf(context, call, record, change)));
    else if (isDuplicate && call.type === "send") answerDuplicate(context, call, record);
    else if (isKeyLeftUnused)
      guard(context, call, answerIgnored(context, callee, call, answerOf(context, call, record, change), ignored));
    else call.resolve(answerOf(context, call, record, change));
  };
  const isKept = !isDuplicate && !isKeyLeftUnused && (isNew || call.type !== "delete");
  if (key !== undefined && isKept) keys.add(key);
  stepper.add({
    input: call,
    record: change.record,
    cause,
    key: isKept ? key : undefined,
    effects,
    messages,
    deadLetters,
    refusals: ignored === undefined ? refusals : undefined,
    answer,
    isHandled,
    done,
  });
}

/** An error in an answer that follows a lookup must still reach the caller. */
function guard({ kind }: ShardContext, call: Call, answering: Promise<void>): void {
  answering.catch((thrown: unknown) => {
    surface(thrown, `the answer to a call of the actor kind ${kind.name}`);
    call.reject(thrown);
  });
}

/** An error in the handling of the step's failure must still answer the caller. */
function changeOrError(context: ShardContext, callee: Callee, call: Call): Change | ActorError {
  const { head } = callee.stepper;
  try {
    return changeFor(context, callee, call);
  } catch (thrown) {
    callee.stepper.reset(head);
    return failureError(context.kind.name, callee.id, `the ${call.type}`, toFailure(thrown));
  }
}

function changeFor(context: ShardContext, callee: Callee, call: Call): Change | ActorError {
  const kind = context.kind.name;
  const { id, stepper } = callee;
  const { head } = stepper;
  const rejection = (code: ActorErrorCode, reason: string): ActorError => new ActorError({ code, kind, id, reason });
  const checked = (what: string, change: Change | StepFailure | ActorError): Change | ActorError =>
    change instanceof StepFailure ? failureError(kind, id, what, change) : change;
  if (call.after?.hasFailed === true)
    return unavailable(kind, id, "an earlier event of the same call failed", "notStarted");
  if (call.type === "get" || call.type === "explain") return {};
  if (call.type === "create" || call.type === "import")
    return head === null ? checked("its creation", creation(stepper, call, call.argument)) : {};
  if (call.type === "delete") return head === null ? {} : stepper.deletion();
  const reply = replyEntryOf(call.argument, false);
  if (reply !== undefined) return callee.answers.withReply(id, reply);
  if (head === null)
    return call.create === undefined || isReply(call.argument)
      ? notFound(kind, id)
      : createAndApply(kind, callee, call, call.create);
  if (call.type === "resume") {
    if (head.pause?.cause === "snapshot") return rejection("ACTOR_PAUSED", `it stays paused: ${head.pause.reason}`);
    return head.pause === null ? {} : checked("its resumption", stepper.resumption(call.argument === true, call.meta));
  }
  return isReply(call.argument) ? withReply(context, call, call.argument, head) : applyEvent(kind, stepper, call, head);
}

/**
 * Stores a reply as a message, so that a paused actor keeps it and a step that fails is tried again. An ask's id is in the
 * snapshot only while the ask waits, so a late, repeated or forged reply changes nothing.
 */
function withReply(context: ShardContext, { meta, sender }: Call, event: Reply, head: ActorRecord): Change {
  const askId = addressOf(event.to)?.askId;
  if (askId === undefined || head.isDone || !contains(head.snapshot, askId)) return {};
  if (head.parked.some((data) => contains(data, askId) && isReply(peekMessage(data)?.event))) return {};
  const own = { kind: context.kind.name, id: head.id };
  const envelope = {
    format: 1,
    from: own,
    to: own,
    sentAtMs: wholeNowMs(context),
    replier: sender?.name ?? "",
    meta,
  } as const;
  const data = encodeMessage({ ...envelope, event });
  const problem = sizeProblem(data, context.bytesMax);
  const stored = problem === null ? data : encodeMessage({ ...envelope, event: unsendable(event, problem) });
  return { record: { ...head, parked: [...head.parked, stored] } };
}

function applyEvent(kind: string, stepper: Stepper, call: Call, head: ActorRecord): Change | ActorError {
  const { id } = head;
  const rejection = (code: ActorErrorCode, reason: string): ActorError => new ActorError({ code, kind, id, reason });
  const given = call.argument as Validated;
  if (typeof given === "string") return rejection("ACTOR_INVALID_EVENT", given);
  if (head.isDone) return rejection("ACTOR_DONE", "it has reached a final state, and takes no more events");
  if (head.pause !== null) return rejection("ACTOR_PAUSED", `it is paused: ${describePause(head)}`);
  const { question } = call;
  const event = question === undefined ? given : { ...given, replyTo: ownReplyTo({ kind, id }, question) };
  const cause: Cause = { source: "caller", event, meta: call.meta, key: call.key, sender: call.sender };
  const change = stepper.attempt({ type: "event", event }, cause, head);
  return change instanceof StepFailure ? failureError(kind, id, `the event ${event.type}`, change) : change;
}

/** Adds the creation, and returns the event's change, which the caller must add next. If either fails, nothing changes. */
function createAndApply(kind: string, { id, stepper }: Callee, call: Call, { input }: Creation): Change | ActorError {
  const created = creation(stepper, call, input);
  if (created instanceof StepFailure) return failureError(kind, id, "its creation", created);
  if (created instanceof ActorError) return created;
  const change = applyEvent(kind, stepper, call, created.record as ActorRecord);
  if (change instanceof ActorError) stepper.reset(null);
  else stepper.add({ ...created, isJoined: true });
  return change;
}

function creation(stepper: Stepper, { type, meta }: Call, argument: unknown): Change | StepFailure | ActorError {
  try {
    return stepper.creation(argument, meta, type === "import" ? "import" : "call");
  } catch (thrown) {
    return type === "import" && thrown instanceof ActorError ? thrown : toFailure(thrown);
  }
}

/**
 * Answers a deletion with a key that has deleted nothing. A repeated one answers as the first did. If the actor exists,
 * the key is used: by a deletion, whose successor this actor is, or by another call.
 */
async function answerUnapplied(
  context: ShardContext,
  id: string,
  call: Call,
  key: string,
  exists: boolean,
): Promise<void> {
  const kind = context.kind.name;
  const keys = [{ id, key: exists ? deletionKey(key) : key }];
  const loaded = await readStorage(context, () => context.store.load([], keys));
  if (loaded === null) return call.reject(unavailable(kind, id, "its shard has ended", "notStarted"));
  if (loaded.keys.length > 0) return call.resolve(true);
  if (!exists) return call.resolve(false);
  const reason = "it was not deleted, because another call has used the idempotency key; give delete a key of its own";
  call.reject(new ActorError({ code: "ACTOR_KEY_REUSED", kind, id, reason }));
}

function explanationFor(context: ShardContext, call: Call, record: ActorRecord): ActorView | (ActorView & ForTools) {
  const explanation = explanationOf(context.kind, record);
  const extras = call.argument as ExplainExtras | null | undefined;
  if (extras === null || extras === undefined) return explanation;
  const crash = extras.withCrash === true ? reportOnDemand(context, record) : null;
  const hasHistory = context.kind.settings.history !== undefined;
  return { ...explanation, steps: stepsOf(context.kind, record), hasHistory, ...(crash !== null && { crash }) };
}

function answerOf(context: ShardContext, call: Call, record: ActorRecord, change: Change): ActorView {
  const { type, key } = call;
  if (type === "explain") return explanationFor(context, call, record);
  const view = viewOf(record, change.content);
  const isDuplicate = change.record === undefined;
  if (type === "create" || type === "import") return Object.assign(view, { isDuplicate });
  if (type !== "send") return view;
  const isHandled = isDuplicate ? wasHandled(record.recent, key as string) : change.isHandled;
  return Object.assign(view, isHandled === undefined ? { isDuplicate } : { isDuplicate, isHandled });
}

async function fail(context: ShardContext, callee: Callee, call: Call, error: ActorError): Promise<void> {
  if (call.key !== undefined && !(await hasUnusedKey(context, callee, call, call.key))) return;
  if (call.question !== undefined) callee.answers.forget(call.question);
  if (error.code !== "ACTOR_UNAVAILABLE") context.observer.count?.("failure");
  call.reject(error);
}

/** The call ends only when its asker is answered or stored, so that the caller repeats it if the shard ends first. */
async function answerRepeat(
  { kind }: ShardContext,
  { id, answers }: Callee,
  call: Call,
  question: QuestionEntry,
  answer: ActorView,
): Promise<void> {
  if (await answers.repeat(id, question)) call.resolve(answer);
  else call.reject(unavailable(kind.name, id, "its shard has ended", "unknown"));
}

async function answerIgnored(
  context: ShardContext,
  callee: Callee,
  call: Call,
  answer: ActorView,
  refusal: Reply | undefined,
): Promise<void> {
  const { key, question } = call;
  if (!(await hasUnusedKey(context, callee, call, key as string))) return;
  if (question !== undefined) callee.answers.forget(question);
  if (question !== undefined && refusal !== undefined) callee.answers.send(callee.id, [question.asker], refusal);
  call.resolve(answer);
}

/** A key is stored without its event's type, so only the actor's recent events can show that another type has used it. */
function answerDuplicate(context: ShardContext, call: Call, record: ActorRecord): void {
  const key = call.key as string;
  const event = call.argument as Validated;
  const type = typeof event === "string" || isGeneratedKey(key) ? undefined : typeUnder(record.recent, key);
  if (type === undefined || type === shortened((event as AnyEventObject).type, 100))
    return call.resolve(answerOf(context, call, record, {}));
  const kind = context.kind.name;
  call.reject(new ActorError({ code: "ACTOR_KEY_REUSED", kind, id: record.id, reason: keyReusedBy(type) }));
}

/**
 * Looks up the key of a call whose commit has not checked it. If this resolves with false, the call gets its outcome from
 * here: an event that was applied earlier under the same key gets a duplicate's answer.
 */
async function hasUnusedKey(context: ShardContext, callee: Callee, call: Call, key: string): Promise<boolean> {
  const loaded = await readStorage(context, () => context.store.load([], [{ id: callee.id, key }]));
  if (loaded === null) {
    call.reject(unavailable(context.kind.name, callee.id, "its shard has ended", "notStarted"));
    return false;
  }
  call.isDuplicate = loaded.keys.length > 0;
  if (call.isDuplicate) callee.retake(call);
  return !call.isDuplicate;
}

/** A call other than `explain` comes here only with a used key, so it was applied before its actor was deleted. */
function missing(kind: string, id: string, { type }: Call): ActorError {
  if (type === "explain") return notFound(kind, id);
  const reason = "it was deleted after a call with this idempotency key had been applied";
  return new ActorError({ code: "ACTOR_NOT_FOUND", kind, id, reason, outcome: "unknown" });
}

function notFound(kind: string, id: string): ActorError {
  return new ActorError({
    code: "ACTOR_NOT_FOUND",
    kind,
    id,
    reason: "it does not exist; check the id, create the actor first, or pass the option create",
  });
}

/** Returns the error for an event that this shard leaves to a newer host, and otherwise null. */
export function leftToNewerHost({ kind, newerEvents }: ShardContext, id: string, type: string): ActorError | null {
  if (newerEvents?.leave(type) !== true) return null;
  return unavailable(
    kind.name,
    id,
    `the event ${shortened(type, 100)} waits for a newer host, which declares it`,
    "notStarted",
  );
}

export function unavailable(
  kind: string,
  id: string | null,
  reason: string,
  outcome: "notStarted" | "unknown",
): ActorError {
  return new ActorError({ code: "ACTOR_UNAVAILABLE", kind, id, reason, outcome });
}
