/** One actor in memory: its inbox, its uncommitted steps, and what follows their commit. */
import type { AnyEventObject } from "xstate";
import { handoffOf } from "../../../../machines/actors/progress.js";
import { boundToContext, runDetached } from "../../../base/async-context.js";
import { ActorError } from "../../../base/errors.js";
import { callUser } from "../../../base/mishaps.js";
import type { Meta } from "../../../tree/protocol/messages.js";
import type { Effect } from "../../statechart/durable-logic.js";
import type { InvocationSpec } from "../../statechart/invocation.js";
import { StepFailure } from "../../statechart/step-failure.js";
import { handoffSpecOf } from "../../kind/handoff-logic.js";
import type { StoredActor } from "../../state/state.js";
import { tooNewReason } from "./activation.js";
import { replyEntryIn } from "../answers/answer-entries.js";
import type { KeptAnswers } from "../answers/kept-answers.js";
import { type Callee, takeCall } from "../calls.js";
import { CatchUp } from "../steps/catch-up.js";
import type { ShardContext } from "../context.js";
import { takeFilteredCall } from "../filtered-calls.js";
import type { HandoffResult } from "../handoffs/handoff-port.js";
import { resumedHandoffs, takeHandoff } from "../handoffs/handoff-steps.js";
import type { Handoffs } from "../handoffs/handoffs.js";
import { logFailedAction } from "../../statechart/failed-actions.js";
import { Inbox } from "./inbox.js";
import { withoutOwnMarks, withRestartsMarked } from "../invocations/crash-marks.js";
import { holdsInvocations, withHolds, withStart } from "../invocations/held-invocations.js";
import { Invocations } from "../invocations/invocations.js";
import { bytesOfStep } from "./memory-budget.js";
import { createsReceiver, markUnchecked } from "../messages/messages.js";
import { Overflow } from "../messages/overflow.js";
import { waitForPosts } from "../messages/post-wait.js";
import { type ActorRecord, fromRow, type Handoff, isReadableFormat } from "../steps/record.js";
import { Revision } from "../steps/revision.js";
import { Stepper } from "../steps/stepper.js";
import {
  type Arrival,
  type Call,
  type Change,
  type Input,
  isCall,
  type OverflowPage,
  type Step,
  type StepOwner,
} from "../steps/steps.js";
import type { Stopwatch } from "../steps/stopwatch.js";
import { viewOf } from "../views.js";
import { WallAlarm } from "./wall-alarm.js";
import { warnOfUnknownChild } from "./unknown-children.js";
import { afterYield, mustYield } from "../../../base/time/yielding.js";
import { isReply } from "../../../tree/protocol/reply.js";

/** Only a machine that answers each of its own events with several more comes near this. */
const INBOX_SIZE_MAX = 1_000_000;

export interface ResidentPort {
  readonly callbackBytesMax: number;
  /** By actor id. */
  readonly overflows: Map<string, Overflow>;
  readonly handoffs: Handoffs;
  isClosing(): boolean;
  addStep(step: Step): void;
  readonly answers: KeptAnswers;
  hasOutboxCapacity(kind: string): boolean;
  messageBytesMax(kind: string): number;
  /** Gives an input to the actor with this id, and loads the actor if it sleeps. */
  post(id: string, input: Input): void;
  /** The inbox has grown or shrunk by this many calls. */
  countInputs(change: number): void;
  setWake(id: string, atMs: number | null): void;
  /** As `setWake`, for a time after the stored one. */
  postponeWake(id: string, atMs: number): void;
  publish(id: string, record: ActorRecord | null, emitted: readonly AnyEventObject[]): void;
  /** The actor may have become idle. */
  onSettled(resident: Resident): void;
}

export class Resident implements StepOwner, Callee {
  readonly id: string;
  readonly stepper: Stepper;
  readonly keys = new Set<string>();
  /** Monotonic time of its last input. */
  usedAtMs = 0;
  /** Monotonic time at which it went to the end of the idle actors; null while it is not among them. */
  queuedAtMs: number | null = null;
  /** What it counts among the idle actors. */
  idleBytes = 0;
  /** While above 0, it stays in memory. */
  holds = 0;
  isLoaded = false;
  /** Why this host must leave the actor alone. */
  tooNew: string | null = null;
  readonly #context: ShardContext;
  readonly #port: ResidentPort;
  readonly #inbox: Inbox;
  #overflow: Overflow | undefined;
  #committed: ActorRecord | null = null;
  #uncommitted = 0;
  #uncommittedBytes = 0;
  #isDraining = false;
  #isYielding = false;
  #invocations: Invocations | undefined;
  /** For the timers of an actor whose stored wake time says only that it has an invocation. */
  #alarm: WallAlarm | undefined;
  #catchUp: CatchUp | undefined;
  /** This many inputs had arrived when the last finished catch-up began. They wait for no further one. */
  #caughtUpInputs = 0;
  #isFlushingPosts = false;
  /** This many inputs had arrived when the last flush of the shard's posts began. */
  #flushedInputs = 0;

  constructor(context: ShardContext, port: ResidentPort, id: string) {
    this.id = id;
    this.#context = context;
    this.#port = port;
    this.#inbox = new Inbox(port.callbackBytesMax);
    this.#overflow = port.overflows.get(id);
    const stepperPort = {
      add: (change: Change) => this.#add(change),
      hasOutboxCapacity: (kind: string) => port.hasOutboxCapacity(kind),
      messageBytesMax: (kind: string) => port.messageBytesMax(kind),
      hasOverflow: () => (this.#overflow?.size ?? 0) > 0,
    };
    this.stepper = new Stepper(context, stepperPort, id, null);
  }

  get answers(): KeptAnswers {
    return this.#port.answers;
  }

  get pending(): number {
    return this.#inbox.size + this.#uncommitted;
  }

  get invocations(): number {
    return this.#invocations?.size ?? 0;
  }

  get exists(): boolean {
    return this.#committed !== null && this.tooNew === null;
  }

  /** Whether it is missing, and a transaction may have committed its creation. */
  get mayHavePostedCreation(): boolean {
    return this.stepper.head === null && this.isLoaded && this.tooNew === null && this.#context.posts !== undefined;
  }

  get snapshotBytes(): number {
    return this.#committed?.snapshot.length ?? 0;
  }

  /** Whether further messages should wait for a commit. */
  get isBusy(): boolean {
    return this.#context.budget.isFull || (this.#inbox.size > 0 && this.#uncommitted > 0 && !this.#isBehind);
  }

  /** Its present search for earlier posts and results. */
  get catchUp(): CatchUp | undefined {
    return this.#catchUp;
  }

  /** Whether it can be dropped from memory. */
  get isIdle(): boolean {
    const isBusy = this.#isDraining || this.#isBehind;
    return this.isLoaded && this.pending === 0 && this.holds === 0 && this.invocations === 0 && !isBusy;
  }

  loaded(row: StoredActor | undefined): void {
    this.isLoaded = true;
    this.tooNew = row === undefined ? null : tooNewReason(this.#context.kind, row);
    if (row !== undefined && this.tooNew !== null) this.#holdTooNew(row);
    else if (row !== undefined) {
      this.#committed = fromRow(row);
      this.stepper.reset(this.#committed);
      this.#context.observer.count?.("activation");
      if (this.#committed.invocations.length > 0) this.#amend((head) => withRestartsMarked(this.#context, head));
    }
    this.drain();
  }

  post(input: Input): void {
    const own = isCall(input) ? input : undefined;
    const canPass = this.#inbox.size === 0 && this.#canDrain && !this.#mustWait(input, own);
    if (canPass || this.#overtakes(input)) return this.#drain(input, own);
    if (input.type === "local" && this.#inbox.ownEvents >= INBOX_SIZE_MAX) {
      return this.#complain(
        "send",
        `the machine has sent itself over ${INBOX_SIZE_MAX} events that still wait; check it for a loop`,
      );
    }
    // The steps of other callers delay this request as its own do, so all callers together keep to one share of the timeout.
    const isBehindOthers =
      this.#isYielding && this.#inbox.size > 0 && stopwatchOf(this.#inbox.first) !== own?.stopwatch;
    if (isBehindOthers) own?.stopwatch?.mark(this.#context.clock.now());
    this.#enqueue(input);
    this.drain();
  }

  retry(handoff: Handoff): void {
    void this.#port.handoffs.serviceOf(handoff.type).retry(handoff.id);
  }

  retake(call: Call): void {
    this.#port.post(this.id, call);
  }

  /** Takes the inputs in the inbox, up to the first one that must wait for its schema, a commit or a catch-up. */
  drain(): void {
    if (this.#canDrain) this.#drain(undefined);
  }

  /** As `drain`, in the context of the caller whose event has just passed an asynchronous schema. */
  validated(call: Call): void {
    if (this.#canDrain) this.#drain(undefined, call);
  }

  replay(input: Input | undefined): void {
    const { stepper } = this;
    const reply = input?.type === "message" && input.problem === null ? replyEntryIn(input.data) : undefined;
    if (reply !== undefined) return stepper.add({ ...this.answers.withReply(this.id, reply), input });
    if (this.tooNew !== null) return this.#standBack(input, this.tooNew);
    if (input?.type === "amend") return stepper.amend(input);
    if (isCall(input) && input.filter !== undefined) return takeFilteredCall(this.#context, this, input, input.filter);
    stepper.advance(resultIn(input));
    if (input === undefined || input.type === "wake") return;
    if (isCall(input)) takeCall(this.#context, this, input);
    else if (input.type === "report") stepper.report(input);
    else if (input.type === "local") this.#takeLocal(input);
    else if (input.type === "handoff") takeHandoff(this.#context, this, input);
    else if (input.type === "page") this.#takePage(input);
    else if (input.isCreation === true) stepper.createPosted(input);
    else if (stepper.head === null && createsReceiver(input.data)) stepper.createFor(input);
    else this.#park(input);
    const isMessage = input.type === "message" || (input.type === "send" && isReply(input.argument));
    if (isMessage || input.type === "page" || input.type === "resume") stepper.advance();
  }

  rollBack(): void {
    this.#count(-this.#uncommitted, -this.#uncommittedBytes);
    this.#overflow?.rollBack();
    this.keys.clear();
    this.stepper.reset(this.#committed);
  }

  committed(step: Step): void {
    const { record, key, effects = [], cause, overflow } = step;
    if (overflow !== undefined) this.#overflow?.committed(overflow);
    if (key !== undefined) this.keys.delete(key);
    if (record && record.handoffs.length > 0)
      for (const handoff of resumedHandoffs(this.#committed, record)) this.#port.handoffs.repeat(this.id, handoff);
    const previous = this.#committed;
    const wasPaused = Boolean(previous?.pause);
    if (record !== undefined) this.#committed = record;
    const current = this.#committed;
    this.stepper.timeline.committed(current);
    if (cause !== undefined && current !== null) {
      const { kind, observer } = this.#context;
      const { revision, updatedAtMs: atMs } = current;
      const { source, event, dueAtMs } = cause;
      observer.step?.({
        kind: kind.name,
        id: this.id,
        revision,
        source,
        event,
        key,
        atMs,
        dueAtMs,
        view: () => viewOf(current),
      });
    }
    const emitted: AnyEventObject[] = [];
    const { tracing, clock } = this.#context;
    const stopwatch = effects.length > 0 ? stopwatchOf(step.input) : undefined;
    const beganMs = stopwatch === undefined ? 0 : clock.now();
    if (tracing === undefined || cause === undefined || current === null) this.#runAll(effects, emitted, null);
    else tracing.step(current, cause, clock.wallNow(), (meta) => this.#runAll(effects, emitted, meta));
    stopwatch?.addActions(clock.now() - beganMs);
    if (record !== undefined) this.#invocations?.follow(record);
    if (holdsInvocations(this.#context)) this.#beginHolds(previous);
    const isNews = cause !== undefined || record === null || wasPaused !== Boolean(current?.pause);
    if (isNews) this.#port.publish(this.id, current, emitted);
    this.#count(-1, -bytesOfStep(step));
    if (record !== undefined && this.#uncommitted > 0) this.#schedule();
    if (this.#inbox.size > 0) this.drain();
    else this.#settle();
  }

  /** Takes the inputs that only yield, and stops its invocations and its alarm. */
  halt(): void {
    if (this.#isYielding) this.drain();
    this.stopInvocations();
    this.#alarm?.clear();
    if (this.#context.hasEnded) this.#catchUp?.stop();
  }

  /** Returns a check of whether the inputs that wait now have been taken. */
  backlogCheck(): () => boolean {
    const end = this.#inbox.taken + this.#inbox.size;
    return () => this.#inbox.taken >= end;
  }

  /** An invocation whose state an uncommitted step has left is stopped by that commit, and so learns the true reason. */
  stopInvocations(): void {
    if (this.#context.hasEnded) return this.#invocations?.interrupt(this.#committed);
    this.#invocations?.interrupt(this.stepper.head);
    if (!this.#context.windDown.isOver) return;
    this.#amend((head) => withoutOwnMarks(this.#context, head));
    this.#beginHolds(this.#committed);
  }

  /** Empties the inbox. */
  takeInputs(): readonly Input[] {
    return Array.from({ length: this.#inbox.size }, () => this.#inbox.shift() as Input);
  }

  get #canDrain(): boolean {
    return this.isLoaded && !this.#isDraining && !this.#context.hasEnded;
  }

  /** An actor without uncommitted steps never waits for a commit, since none would continue it. */
  #mustWait(input: Input, own: Call | undefined): boolean {
    return isValidating(input) || (this.#uncommitted > 0 && this.#context.budget.isFull) || this.#yields(input, own);
  }

  /** Returns true if the input must wait for a later event-loop iteration, and arranges for that. */
  #yields(input: Input, own: Call | undefined): boolean {
    if (input.type === "amend" || !mustYield(this.#context.clock) || this.#port.isClosing()) return false;
    if (this.#isYielding) return true;
    afterYield("event", input === own ? boundToContext(this.#resume.bind(this, own)) : this.#resume.bind(this));
    this.#isYielding = true;
    return true;
  }

  #resume(own?: Call): void {
    this.#isYielding = false;
    if (this.#canDrain) this.#drain(undefined, own);
  }

  get #isBehind(): boolean {
    return this.#catchUp !== undefined || this.stepper.gap !== null;
  }

  /** The inputs in the inbox may be waiting for this page, and an explanation shows what they wait for. */
  #overtakes(input: Input): boolean {
    if (input.type === "page") return this.#context.posts !== undefined && this.#canDrain;
    return input.type === "explain" && this.#catchUp !== undefined && this.#canDrain;
  }

  /** Does what is due before the input. Returns false if some of that has to wait for posts or results. */
  #advanceTo(input: Input): boolean {
    const { stepper } = this;
    const { head } = stepper;
    const { posts, clock } = this.#context;
    if (this.#awaitsPosts(input)) return false;
    if (head === null || this.tooNew !== null || (posts === undefined && head.handoffs.length === 0)) return true;
    if (isUnordered(input) || (input.type === "get" && this.#catchUp?.isSlow === true)) return true;
    // A filter is tested before the machine is loaded.
    if (isCall(input) && input.filter !== undefined && stepper.timeline.next(head, clock.wallNow()) === null)
      return true;
    stepper.advance(resultIn(input));
    return stepper.gap === null || (stepper.gap === "catchUp" && this.#inbox.taken < this.#caughtUpInputs);
  }

  /** A call finds the actor missing only after the posts that were committed before the call have been delivered. */
  #awaitsPosts(input: Input | undefined): boolean {
    const isUnchecked = this.mayHavePostedCreation && this.#inbox.taken >= this.#flushedInputs;
    return (isUnchecked || this.#isFlushingPosts) && isCall(input);
  }

  async #flushPosts(): Promise<void> {
    this.#isFlushingPosts = true;
    this.#flushedInputs = this.#inbox.taken + this.#inbox.size;
    await waitForPosts(this.#context, this.id, "call");
    this.#isFlushingPosts = false;
    this.drain();
  }

  #startCatchUp(): void {
    const inputs = this.#inbox.taken + this.#inbox.size;
    const done = (throughMs: number, results: readonly HandoffResult[]): void => {
      this.#catchUp = undefined;
      this.#caughtUpInputs = inputs;
      this.stepper.timeline.learn(throughMs, results);
      this.stepper.gap = null;
      if (this.#inbox.size > 0) this.drain();
      this.post({ type: "wake" });
    };
    const port = { handoffs: this.#port.handoffs, slow: () => this.drain(), done };
    this.#catchUp = new CatchUp(this.#context, port, this.stepper.head as ActorRecord, resultIn(this.#inbox.first));
  }

  #enqueue(input: Input): void {
    this.#inbox.push(input);
    if (isCall(input)) this.#port.countInputs(1);
  }

  /** The current asynchronous context belongs to the call `own`, so no other input may see it. */
  #drain(first: Input | undefined, own?: Call): void {
    this.#isDraining = true;
    if (first !== undefined && this.#advanceTo(first)) this.#take(first, own);
    else if (first !== undefined) this.#enqueue(first);
    for (let input = this.#inbox.first; input !== undefined && !this.#mustWait(input, own); input = this.#inbox.first) {
      if (!this.#advanceTo(input)) break;
      this.#inbox.shift();
      if (isCall(input)) this.#port.countInputs(-1);
      this.#take(input, own);
    }
    this.#isDraining = false;
    this.#settle();
  }

  #take(input: Input, own: Call | undefined): void {
    const stopwatch = stopwatchOf(input);
    stopwatch?.mark(this.#context.clock.now());
    if (input === own) this.replay(input);
    else runDetached(() => this.replay(input));
    stopwatch?.mark(this.#context.clock.now());
  }

  /** Adds a step at once, and only if the record changes. */
  #amend(amend: (head: ActorRecord) => ActorRecord): void {
    const { head } = this.stepper;
    if (head !== null && amend(head) !== head) this.stepper.amend({ type: "amend", amend });
  }

  /** Stores that promises wait for the deploy, and so does any invocation that is new since `previous` and does not run. */
  #beginHolds(previous: ActorRecord | null): void {
    const invocations = this.#committed?.invocations ?? [];
    if (invocations.length === 0 || this.tooNew !== null || this.#context.hasEnded) return;
    const earlier = new Set(previous?.invocations.map(({ serial }) => serial));
    const added = invocations.map(({ serial }) => serial).filter((serial) => !earlier.has(serial));
    const unstarted = added.filter((serial) => this.#invocations?.isRunning(serial) !== true);
    const serials = [...unstarted, ...(this.#invocations?.waitingPromises ?? [])];
    this.#amend((head) => withHolds(this.#context, head, serials));
  }

  #add(change: Change): void {
    this.#count(1, bytesOfStep(change));
    const overflow = change.record === null ? this.#overflow?.orphan() : undefined;
    this.#port.addStep(overflow === undefined ? { owner: this, ...change } : { owner: this, ...change, overflow });
  }

  #count(steps: number, bytes: number): void {
    this.#uncommitted += steps;
    this.#uncommittedBytes += bytes;
    this.#context.budget.countSteps(steps, bytes);
  }

  #park(input: Arrival): void {
    const { head } = this.stepper;
    const { bytesMax } = this.#context;
    const { data, problem } = input;
    const isKept = head !== null && !head.isDone && problem === null && data.length <= bytesMax;
    const hasOverflow = this.#overflow !== undefined && this.#overflow.size > 0; // OV1
    if (isKept && (hasOverflow || head.parked.reduce((sum, { length }) => sum + length, data.length) > bytesMax)) {
      this.#parkBeside(input, data);
    } else this.stepper.park(input);
  }

  #parkBeside(input: Arrival, data: Uint8Array): void {
    this.#overflow ??= new Overflow(this.#context, this.id);
    this.#port.overflows.set(this.id, this.#overflow);
    this.stepper.add({ input, overflow: this.#overflow.append(data) });
  }

  #takePage(page: OverflowPage): void {
    const change = this.#overflow?.take(page, this.stepper.head) ?? null;
    if (change !== null) this.stepper.add(change);
  }

  async #readOverflow(overflow: Overflow): Promise<void> {
    this.holds++;
    const page = await overflow.read();
    this.holds--;
    if (page !== null) this.post(page);
  }

  #settle(): void {
    const overflow = this.#overflow;
    if (overflow?.isReading === false && this.tooNew === null && overflow.isDue(this.stepper.head)) {
      if (!this.#port.isClosing()) void this.#readOverflow(overflow);
    }
    if (!this.#isFlushingPosts && this.#awaitsPosts(this.#inbox.first)) void this.#flushPosts();
    const needsCatchUp = this.stepper.gap === "catchUp" && this.stepper.head !== null && this.#catchUp === undefined;
    if (needsCatchUp && !this.#context.hasEnded) this.#startCatchUp();
    if (this.#uncommitted > 0 || this.#isYielding) return;
    this.#schedule();
    this.#port.onSettled(this);
  }

  #schedule(): void {
    // An actor that is behind goes on when it has caught up.
    const record = this.tooNew === null && !this.#isBehind ? this.#committed : null;
    const { doneMs } = this.#context.kind.settings;
    const atMs = record && Revision.nextWakeOf(record, doneMs);
    const isStored = record === null || atMs === Revision.storedWakeOf(record, doneMs);
    this.#port.setWake(this.id, isStored ? atMs : null);
    // Without an invocation the actor may sleep, which clears its alarm.
    const isPostponed = !isStored && atMs !== null && Revision.storedWakeOf(record, doneMs) !== 0;
    if (isPostponed) this.#port.postponeWake(this.id, atMs);
    if (isStored || isPostponed || atMs === null || this.#port.isClosing()) return this.#alarm?.clear();
    this.#alarm ??= new WallAlarm(this.#context.clock, () => this.#port.post(this.id, { type: "wake" }));
    this.#alarm.setBy(atMs);
  }

  /** The machine is never run. The record is kept only to park messages in it. */
  #holdTooNew(row: StoredActor): void {
    this.#context.observer.tooNew?.(row.version);
    const record = isReadableFormat(row.format) ? fromRow(row) : null;
    this.#committed = record?.incarnation === "" ? null : record;
    this.stepper.reset(this.#committed);
  }

  /** This host's schema is older than the actor, so it must neither reject a message nor change it. */
  #parkTooNew(input: Arrival): void {
    const { data, original, problem } = input;
    const isUnchanged =
      problem === null && data.length <= this.#context.bytesMax && Buffer.compare(data, original) === 0;
    if (isUnchanged && this.stepper.head !== null) this.#park(input);
    else this.#parkBeside(input, markUnchecked(original));
  }

  #standBack(input: Input | undefined, reason: string): void {
    if (input?.type === "message" && input.isCreation === true) return this.stepper.add({ input });
    if (input?.type === "message") return this.#parkTooNew(input);
    if (input?.type === "handoff") return takeHandoff(this.#context, this, input);
    if (input?.type === "amend") return input.done?.();
    if (!isCall(input)) return;
    input.reject(new ActorError({ code: "ACTOR_TOO_NEW", kind: this.#context.kind.name, id: this.id, reason }));
  }

  /** An event from the machine's own code has no caller to fail and is not stored, so its failure is only logged. */
  #takeLocal(input: Extract<Input, { type: "local" }>): void {
    const { stepper } = this;
    const { head } = stepper;
    const { event, path } = input;
    if (head?.incarnation !== input.incarnation || head.isDone) return stepper.add({ input });
    const rejected = (thrown: unknown): void => stepper.add({ input, done: () => this.#complain("send", thrown) });
    if (typeof event === "string") return rejected(event);
    if (head.pause !== null) return rejected("the actor is paused");
    const change = stepper.attempt({ type: "event", event, path }, { source: "action", event });
    if (change instanceof StepFailure) rejected(change.thrown ?? change);
    else stepper.add({ ...change, input });
  }

  #runAll(effects: readonly Effect[], emitted: AnyEventObject[], meta: Meta | null): void {
    for (const effect of effects) {
      try {
        if (effect.type !== "notify" || effect.handle.isObserved) this.#run(effect, emitted, meta);
      } catch (thrown) {
        this.#complain(effect.type, thrown);
      }
    }
  }

  #run(effect: Effect, emitted: AnyEventObject[], meta: Meta | null): void {
    if (effect.type === "action") callUser(effect.run, undefined, (thrown) => this.#complain(effect.name, thrown));
    else if (effect.type === "notify") this.#notify(effect);
    else if (effect.type === "emit") this.#emit(effect.event, emitted);
    else if (effect.type === "unknownChild") warnOfUnknownChild(this.#context, this.id, effect.id);
    else if (effect.type === "send") this.#invocations?.send(effect.serial, effect.event);
    else if (effect.type === "stop") this.#invocations?.stop(effect.serial, "STATE_EXITED");
    else if (this.#isHandoff(effect.spec)) this.#trace(effect.spec, meta);
    else if (!this.#port.isClosing()) {
      this.#invocations ??= new Invocations(this.#context, {
        post: (input) => this.post(input),
        complain: (name, thrown) => this.#complain(name, thrown),
        starting: (serial) => this.#amend((head) => withStart(this.#context, head, serial)),
      });
      this.#invocations.add(effect.spec, this.#committed as ActorRecord, meta);
    }
  }

  /** A hand-off stays one, even if a newer machine has other logic under its name. */
  #isHandoff({ logic, serial }: InvocationSpec): boolean {
    return handoffSpecOf(logic) !== undefined || handoffOf(this.#committed as ActorRecord, serial) !== undefined;
  }

  #trace({ serial }: InvocationSpec, meta: Meta | null): void {
    const handoff = handoffOf(this.#committed as ActorRecord, serial);
    if (handoff !== undefined && meta !== null) this.#port.handoffs.trace(handoff, meta);
  }

  #notify({ handle, snapshot }: Extract<Effect, { type: "notify" }>): void {
    callUser(handle.next.bind(handle), snapshot, (thrown) => this.#complain("subscribe", thrown));
  }

  #emit(event: AnyEventObject, emitted: AnyEventObject[]): void {
    const { name, settings } = this.#context.kind;
    const { onEmit } = settings;
    emitted.push(event);
    if (onEmit === undefined) return;
    callUser(
      () => onEmit(event, { kind: name, id: this.id }),
      undefined,
      (thrown) => this.#complain("onEmit", thrown),
    );
  }

  #complain(action: string, thrown: unknown): void {
    const { kind, logger } = this.#context;
    logFailedAction(logger, { kind: kind.name, id: this.id }, action, thrown);
  }
}

function stopwatchOf(input: Input | undefined): Stopwatch | undefined {
  return isCall(input) ? input.stopwatch : undefined;
}

function resultIn(input: Input | undefined): HandoffResult | undefined {
  return input?.type === "handoff" ? input.result : undefined;
}

/** Whether the input gives the machine no event, and so need not follow what is due. */
function isUnordered({ type }: Input): boolean {
  return type === "wake" || type === "amend" || type === "page" || type === "explain";
}

function isValidating(input: Input): boolean {
  return isCall(input) && input.isValidating;
}
