/**
 * The recent steps of a node's machine, and the callers that wait for the next one. The host calls `add`; the built-in
 * operations call `follow` and `detail`.
 *
 * MHI1. A watcher gets every change in order, unless it stops asking or falls behind by more than the backlog holds.
 * MHI2. Operators get contexts and event data only from a node with `revealPayloads`.
 */
import { whenAborted } from "../../../../base/async/abort.js";
import { InvalidOptionError, type MachineErrorCode, PayloadTooLargeError } from "../../../../base/errors.js";
import { LinkedMap } from "../../../../base/linked-map.js";
import { isThrownData, textOf } from "../../../../base/mishaps.js";
import { delayOrNone, list, record } from "../../../../base/option-checks.js";
import { redactSecrets } from "../../../../base/secrets.js";
import { EARLIER_STEPS_MAX } from "../../../crash/crash-report.js";
import { sendableText } from "../../../protocol/fields.js";
import { copyIfSmall } from "../../../protocol/payload-copy.js";
import { encodePayload } from "../../../protocol/payload.js";
import { toStoredError } from "../../../protocol/stored-error.js";
import type { CrashCause } from "../../../statechart/crash-cause.js";
import { describeMachine } from "../../../statechart/describe.js";
import type { PlainActor, PlainStep } from "../../../statechart/plain-actor.js";
import { asPlainData } from "../../../statechart/plain-context.js";
import { recordedRefusal } from "../../../statechart/refusing-guards.js";
import { revealedData, revealedFields } from "../../../statechart/revealed-data.js";
import { recordedMarks } from "../../../statechart/step-marks.js";
import { recordedType, type StepRecord } from "../../../statechart/step-record.js";
import { activeStates, innermostStates, type MachineView } from "../../../statechart/view.js";
import type { NodeCore } from "../../core/core.js";
import { fitting, fittingLast } from "../../operating/fitting.js";
import { HandlerError } from "../../options/handler-error.js";
import { Backlog } from "./backlog.js";
import { withCrashes } from "./crash-answers.js";
import {
  type CrashFields,
  EARLIER_DATA_BYTES_MAX,
  keptFields,
  recordCrash,
  type RecordedCrash,
} from "./crash-reports.js";
import { IgnoredSteps } from "./ignored-steps.js";
import { answerInner, type InnerAnswer, innerSourceOf } from "./inner-machines.js";
import type { DetailQuestion, FollowAnswer, FollowQuestion, MachineDetail, StepCursor } from "./operations.js";
import type { ResolvedMachine } from "../options.js";
import { RecentSteps, type Step } from "./recent-steps.js";

/** How long a watcher may take between an answer and its next question before it counts as gone, in milliseconds. */
const WATCHER_GAP_MS = 1_000;
/** Room for what surrounds the views in an answer. */
const ENVELOPE_BYTES = 128;
/** The caller passes a whole answer to its reader at once, so it must be well below what a reader may fall behind. */
const ANSWER_VIEWS_MAX = 256;
/** Plain JSON up to this size is known to be sendable without encoding it. */
const SMALL_VIEW_BYTES = 4_096;
const REVEALED_BYTES_MAX = 16_384;
const TIMERS_MAX = 100;
const REMEDY = "select what callers see with machineOptions.publicContext";

/** The open questions that wait for the same states, or for any change. */
interface Waiters {
  readonly isWanted: (step: Step) => boolean;
  readonly ends: Set<(step: Step) => void>;
}

/** The change that a question has waited for. If none came, it is null, and no change up to `seen` was wanted. */
interface Waited {
  readonly change: Step | null;
  readonly seen: number;
}

/** A watcher between an answer and its next question, which is expected until `untilMs`. */
interface ExpectedWatcher {
  readonly watcher: string;
  readonly untilMs: number;
}

/** Returns undefined for a node without a machine. */
export function historyOf(core: NodeCore): MachineHistory | undefined {
  return (core.machine as { readonly history?: MachineHistory } | null)?.history;
}

/** An error that `machineAt` turns into a `MachineError`. */
export function machineFailure(code: MachineErrorCode, problem: string): HandlerError {
  return new HandlerError(code, { message: problem, details: sendableText(problem) });
}

/** The failure of a call whose event has crashed the machine. The data of a thrown object reaches the caller in `details`. */
export function crashFailure(eventType: string, thrown: unknown): HandlerError {
  const problem = `it crashed on the event ${eventType}: ${redactSecrets(textOf(thrown))}`;
  if (!isThrownData(thrown)) return machineFailure("MACHINE_CRASHED", problem);
  const details = { problem: sendableText(problem), thrown: toStoredError(thrown).details };
  return new HandlerError("MACHINE_CRASHED", { message: problem, details });
}

export class MachineHistory {
  readonly #core: NodeCore;
  readonly #spec: ResolvedMachine;
  readonly #actor: () => PlainActor | null;
  readonly #steps: RecentSteps;
  /** By the awaited states, so that a change is tested once for all who wait for the same. */
  readonly #waiters = new Map<string, Waiters>();
  /** Null until it is needed, as is the next one, because a node may have thousands of machines. */
  #backlog: Backlog<Step> | null = null;
  /** In the order of `untilMs`. */
  #watchers: LinkedMap<string, ExpectedWatcher> | null = null;
  /** Kept apart from the steps, where ignored events may push it out. */
  #lastChange: Step | null = null;
  /** Null until an event is ignored. */
  #ignored: IgnoredSteps | null = null;

  constructor(core: NodeCore, spec: ResolvedMachine, actor: () => PlainActor | null) {
    this.#core = core;
    this.#spec = spec;
    this.#actor = actor;
    this.#steps = new RecentSteps(spec.historyMax, core.options.revealPayloads);
  }

  /** Undefined before the machine has started. */
  get latest(): PlainStep | undefined {
    return this.#steps.latest;
  }

  get innermostStates(): string[] {
    return innermostStates(activeStates(this.latest?.view.value ?? {}));
  }

  get hasNewState(): boolean {
    return this.#steps.hasNewState;
  }

  /** Whether no watcher is still expected to fetch the machine's last view. */
  get isDelivered(): boolean {
    this.#forgetWatchers();
    return this.#watchers?.first === undefined;
  }

  add(plain: PlainStep): void {
    const oldest = this.#backlog?.isAwaited === true ? this.#steps.leaving : undefined;
    const step = this.#steps.add(plain, Math.floor(this.#core.options.clock.wallNow()));
    if (oldest?.isChange === true) this.#backlog?.offer(oldest); // MHI1
    if (step.isIgnored) (this.#ignored ??= new IgnoredSteps()).add(step);
    if (!step.isChange) return;
    this.#lastChange = step;
    for (const { isWanted, ends } of this.#waiters.values()) {
      if (isWanted(step)) for (const end of ends) end(step);
    }
  }

  /** The view as callers get it. `note` begins the error's message. @throws HandlerError MACHINE_VIEW_NOT_SENDABLE */
  sendable({ view }: PlainStep, note = ""): MachineView {
    const copy = this.#copy(view);
    if (!(copy instanceof Error)) return copy;
    throw machineFailure("MACHINE_VIEW_NOT_SENDABLE", `${note}its view cannot be sent (${copy.message}); ${REMEDY}`);
  }

  /** Returns the error for an event that makes the view unsendable. If it was unsendable before, the event is not the cause. */
  rejectionOf(type: string, after: MachineView, before: MachineView): HandlerError | null {
    if (after.context === before.context && after.status === "active") return null;
    const problem = this.#copy(after);
    if (!(problem instanceof Error) || this.#copy(before) instanceof Error) return null;
    return machineFailure(
      problem instanceof PayloadTooLargeError ? "ACTOR_TOO_LARGE" : "ACTOR_NOT_STORABLE",
      `the event ${type} was rejected, because the view after it cannot be sent (${problem.message}); ${REMEDY}`,
    );
  }

  /** Answers with the changes after the cursor, and waits for one if there is none. @throws InvalidOptionError */
  async follow(question: FollowQuestion, signal: AbortSignal): Promise<FollowAnswer> {
    const { watcher, states, waitMs } = checked(question);
    this.#assertStates(states ?? []);
    const after = this.#positionOf(question);
    this.#forgetWatchers();
    this.#watchers?.delete(watcher);
    const backlog = (this.#backlog ??= new Backlog<Step>(this.#core, ({ view }) => this.#bytesOf(view)));
    const isWatch = states === undefined && watcher !== "";
    const found = this.#changesAfter(after).find(testFor(states));
    // A wait for a state sees each change as it happens.
    if (isWatch) backlog.expect(watcher, after, waitMs);
    else backlog.forget(watcher);
    const { change: first, seen } =
      found === undefined ? await this.#nextChange(states, waitMs, signal) : { change: found, seen: after };
    const answer =
      first === null
        ? { boot: this.#core.boot, after: Math.max(after, seen), views: [] }
        : this.#answer(first, isWatch);
    const asksAgain = first === null ? watcher !== "" : isWatch && answer.views.at(-1)?.status === "active";
    if (asksAgain && !signal.aborted) this.#expectQuestion(watcher);
    // The answer may be lost, so its changes stay until the next question.
    if (asksAgain && !signal.aborted) backlog.expect(watcher, first === null ? answer.after : after, 0);
    else backlog.forget(watcher);
    return answer;
  }

  /** @throws InvalidOptionError */
  detail(question: DetailQuestion): MachineDetail {
    const { boot, options } = this.#core;
    const { machine } = this.#spec;
    const isKnown = record("input", question).boot === boot;
    const { latest } = this.#steps;
    const brief = {
      id: machine.id,
      boot,
      atMs: Math.floor(options.clock.wallNow()),
      revealsPayloads: options.revealPayloads,
      current: latest === undefined ? null : this.#record(latest),
    };
    if (question.isBrief === true) return { ...brief, chart: null, steps: [], timers: [] };
    const steps = this.#steps.after(isKnown ? question.after : 0);
    const records = steps.map((step) => this.#record(step));
    const listed = fittingLast(records, this.#roomBytes / 4);
    const earlierIgnored = isKnown ? [] : this.#ignoredBefore(listed[0]?.number ?? Infinity);
    const inner = question.inner === true && this.#answerInner(isKnown ? question.innerAfter : undefined);
    const detail = {
      ...brief,
      chart: isKnown ? null : describeMachine(machine, this.#spec.routes),
      steps: listed,
      ...(earlierIgnored.length > 0 && { earlierIgnored }),
      timers: fitting(this.#actor()?.timers.pending.slice(0, TIMERS_MAX) ?? [], this.#roomBytes / 8),
      ...inner,
    };
    return withCrashes(this.#core, this.#core.path, detail, question);
  }

  #ignoredBefore(number: number): StepRecord[] {
    const records = this.#ignored?.before(number).map((step) => this.#recordWithoutContext(step, () => undefined));
    return fittingLast(records ?? [], this.#roomBytes / 16);
  }

  #answerInner(cursor: unknown): InnerAnswer {
    return answerInner(this, {
      core: this.#core,
      actor: this.#actor(),
      hasPublicContext: this.#spec.publicContext !== null,
      countSteps: () => this.#steps.latest?.number ?? 0,
      cursor,
    });
  }

  /** Keeps the evidence of the crash that has just been added, and returns the fields for its log line. */
  recordCrash(cause: CrashCause, thrown: unknown): CrashFields | null {
    return recordCrash(this.#core, () => this.#describeCrash(cause, thrown));
  }

  #describeCrash(cause: CrashCause, thrown: unknown): RecordedCrash {
    const { path, parentPath, boot } = this.#core;
    const { machine, input, publicContext, maxIterations, routes } = this.#spec;
    const crashing = this.#steps.latest as Step;
    const recent = this.#steps.after(crashing.number - EARLIER_STEPS_MAX - 2);
    const before = cause.isLate ? [] : recent.slice(0, -1);
    const ofThisRun = before.slice(before.findLastIndex(({ view }) => view.status !== "active") + 1);
    return {
      name: path,
      runsAs: parentPath === null ? "root" : "child",
      machine,
      input,
      publicContext,
      maxIterations,
      cause,
      thrown,
      earlier: ofThisRun.map((step) => ({ ...step, sender: step.sender?.name ?? "" })),
      chart: describeMachine(machine, routes),
      boot,
      steps: recent.map((step) =>
        this.#recordWithoutContext(step, () => keptFields(step.event, EARLIER_DATA_BYTES_MAX)),
      ),
      readContext: () => this.#publicContext(crashing.view),
    };
  }

  get #roomBytes(): number {
    return this.#core.maxBodyBytes() - ENVELOPE_BYTES;
  }

  /** Returns the view as callers get it, or why it cannot be sent. */
  #copy(view: MachineView): MachineView | Error {
    try {
      const shown = this.#spec.publicContext === null ? view : { ...view, context: this.#publicContext(view) };
      const small = copyIfSmall(shown, Math.min(SMALL_VIEW_BYTES, this.#roomBytes));
      if (small !== undefined) return small;
      const copy = asPlainData(shown) as MachineView;
      const { length } = encodePayload(copy, "view");
      return length > this.#roomBytes ? new PayloadTooLargeError(length, this.#roomBytes) : copy;
    } catch (error) {
      return error instanceof Error ? error : new Error(textOf(error));
    }
  }

  /** A view that cannot be sent counts as one that fills a message. */
  #bytesOf(view: MachineView): number {
    const copy = this.#copy(view);
    return copy instanceof Error ? this.#roomBytes : encodePayload(copy, "view").length;
  }

  /** A wait for a misspelled state would never end. */
  #assertStates(paths: readonly string[]): void {
    const { states } = describeMachine(this.#spec.machine);
    const unknown = paths.find((path) => !states.some((state) => state.path === path));
    if (unknown !== undefined)
      throw machineFailure("MACHINE_STATE_UNKNOWN", `it has no state ${JSON.stringify(unknown)}`);
  }

  /** A new caller begins with the current view. One that followed an earlier incarnation gets all of this one. */
  #positionOf({ boot, after }: StepCursor): number {
    if (boot === this.#core.boot) return after;
    return boot === "" ? (this.#lastChange?.number ?? 1) - 1 : 0;
  }

  #changesAfter(after: number): Step[] {
    const changes = [...(this.#backlog?.after(after) ?? []), ...this.#steps.after(after)].filter(
      ({ number, isChange }) => isChange && number > after,
    );
    const last = this.#lastChange;
    return changes.length === 0 && last !== null && last.number > after ? [last] : changes;
  }

  /** Resolves without a change when the time is over, the caller has gone or the node has ended. */
  #nextChange(states: FollowQuestion["states"], waitMs: number, signal: AbortSignal): Promise<Waited> {
    if (signal.aborted) return Promise.resolve({ change: null, seen: this.#lastChange?.number ?? 0 });
    const key = JSON.stringify(states ?? null);
    const waiters = this.#waiters.get(key) ?? { isWanted: testFor(states), ends: new Set() };
    this.#waiters.set(key, waiters);
    return new Promise((resolve) => {
      const end = (change: Step | null): void => {
        waiters.ends.delete(end);
        if (waiters.ends.size === 0) this.#waiters.delete(key);
        cancelTimer();
        unsubscribe();
        resolve({ change, seen: this.#lastChange?.number ?? 0 });
      };
      const cancelTimer = this.#core.wait(() => end(null), waitMs);
      const unsubscribe = whenAborted(signal, () => end(null));
      waiters.ends.add(end);
    });
  }

  /** With `hasFollowing`, later changes are added while they fit into one message (MHI1). */
  #answer(first: Step, hasFollowing: boolean): FollowAnswer {
    const { boot } = this.#core;
    const views: MachineView[] = [];
    let after = first.number;
    let roomBytes = this.#roomBytes;
    for (const step of [first, ...(hasFollowing ? this.#changesAfter(first.number) : [])]) {
      const view = this.sendable(step);
      roomBytes -= encodePayload(view, "view").length;
      if (roomBytes < 0 || views.length === ANSWER_VIEWS_MAX) break;
      views.push(view);
      after = step.number;
    }
    return { boot, after, views };
  }

  #expectQuestion(watcher: string): void {
    this.#watchers ??= new LinkedMap();
    this.#watchers.delete(watcher);
    this.#watchers.set(watcher, { watcher, untilMs: this.#core.now() + WATCHER_GAP_MS });
  }

  #forgetWatchers(): void {
    const nowMs = this.#core.now();
    for (const { watcher, untilMs } of this.#watchers ?? []) {
      if (untilMs > nowMs) return;
      this.#watchers?.delete(watcher);
    }
  }

  #publicContext({ context }: MachineView): unknown {
    const { publicContext } = this.#spec;
    return publicContext === null ? context : publicContext(context);
  }

  #record(step: Step): StepRecord {
    const maxBytes = Math.min(REVEALED_BYTES_MAX, this.#roomBytes / 16);
    const shown = this.#recordWithoutContext(step, () => revealedFields(step.event, maxBytes));
    if (!this.#core.options.revealPayloads) return shown; // MHI2
    return { ...shown, context: revealedData(() => this.#publicContext(step.view), maxBytes) };
  }

  #recordWithoutContext(step: Step, readData: () => unknown): StepRecord {
    const { number, atMs, event, view } = step;
    const { value, status, error } = view;
    const shown = {
      number,
      atMs,
      type: recordedType(event.type),
      value,
      status,
      ...(error && { error: sendableText(error) }),
      ...recordedMarks(step),
      ...innerSourceOf(this, number),
      ...(step.isIgnored && recordedRefusal(this.#spec.machine, value, event.type)),
    };
    if (!this.#core.options.revealPayloads) return shown; // MHI2
    const data = readData();
    return data === undefined ? shown : { ...shown, data };
  }
}

function testFor(states: FollowQuestion["states"]): (step: Step) => boolean {
  return ({ view }) => states === undefined || view.status === "done" || isIn(view, states);
}

function isIn({ value, status }: MachineView, states: readonly string[]): boolean {
  const active = activeStates(value);
  return status === "active" && states.every((path) => active.includes(path));
}

function checked(question: FollowQuestion): FollowQuestion {
  const { boot, after, watcher, states = [], waitMs } = record("input", question);
  const hasStrings = [boot, watcher, ...list("states", states)].every((each) => typeof each === "string");
  if (!hasStrings || !Number.isSafeInteger(after)) {
    throw new InvalidOptionError("input", question, "{ boot, after, watcher, waitMs }");
  }
  delayOrNone("waitMs", waitMs);
  return question;
}
