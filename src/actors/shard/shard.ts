/**
 * The runtime of one claimed shard. It wires the parts, admits calls, and ends with its claim.
 *
 * An input goes to its actor (`resident.ts`), which is loaded if it sleeps (`residents.ts`). The actor steps at once
 * (`stepper.ts`), and the steps of all actors are committed in groups (`committer.ts`). Effects and answers follow.
 */
import type { AnyEventObject } from "xstate";
import { unlessAborted } from "../../base/async/abort.js";
import { ActorError } from "../../base/errors.js";
import type { ChunkBatch } from "../../tasks/worker/chunk-sender.js";
import type { Meta } from "../../tree/protocol/messages.js";
import { eventProblem } from "../../statechart/view.js";
import type { ActorAnswer, ActorChange, ActorExplanation, ActorView } from "../kind/views.js";
import { refreshedRecord } from "../filters/current-fields.js";
import { definitionsOf } from "../filters/definitions.js";
import { FilterMarks } from "../filters/filter-marks.js";
import type { ActorRecord } from "./steps/record.js";
import { snapshotBytesMax } from "./residents/activation.js";
import { questionEntryOf } from "./answers/answer-entries.js";
import { KeptAnswers } from "./answers/kept-answers.js";
import { leftToNewerHost, unavailable } from "./calls.js";
import { checkEvent, checkId, checkKey, validateEvent } from "./checks.js";
import { Committer } from "./steps/committer.js";
import { readStorage, type ShardContext, wholeNowMs } from "./context.js";
import { Feed } from "./residents/feed.js";
import { withHandoffStatus } from "./handoffs/handoff-status.js";
import { ENQUEUES } from "./handoffs/handoff-commands.js";
import { Handoffs } from "./handoffs/handoffs.js";
import { readHistory } from "./history/history-reader.js";
import { HistoryRecorder } from "./history/history-recorder.js";
import { MemoryBudget } from "./residents/memory-budget.js";
import { invocationHost } from "./invocations/invocation-host.js";
import { guardObserver } from "./observer.js";
import type { OutboxPort } from "./messages/outbox-queue.js";
import { ShardMessageOutbox } from "./messages/outbox.js";
import { type Overflow, storedOverflows } from "./messages/overflow.js";
import type { HistoryPage, HistoryRequest, MessageBatch, ShardEnd, ShardOptions, ShardStats } from "./ports.js";
import { Receiver } from "./messages/receiver.js";
import type { Resident } from "./residents/resident.js";
import { Residents, type ResidentsPort } from "./residents/residents.js";
import {
  type Answered,
  Call,
  type CallType,
  type Input,
  isCall,
  PromisedAnswer,
  type SentEvent,
} from "./steps/steps.js";
import { TaskStreams } from "./streams/task-streams.js";
import { Streams } from "./streams/streams.js";
import { type ExplainExtras, withUndelivered } from "./views.js";
import { Waker } from "./residents/waker.js";
import { WindDown } from "./invocations/wind-down.js";
import { isReply } from "../../tree/protocol/reply.js";

/**
 * Runs the actors of one claimed shard. Calls for one actor are applied in the order in which they are made, and
 * settle after a commit. Inputs and events become the shard's own: pass copies.
 *
 * Calls reject with `ActorError`, or with `InvalidOptionError` for a malformed id or key. After `ACTOR_UNAVAILABLE`
 * the shard applies no later call: repeat the call at the next owner, with the same key.
 */
export class Shard {
  /** Resolves when the shard has stopped and its claim is released. Never rejects. */
  readonly ended: Promise<ShardEnd>;
  readonly #context: ShardContext;
  readonly #controller = new AbortController();
  readonly #maxPending: number;
  readonly #handoffs: Handoffs;
  readonly #outbox: ShardMessageOutbox;
  readonly #overflows: Map<string, Overflow>;
  readonly #committer: Committer;
  readonly #answers: KeptAnswers;
  readonly #residents: Residents;
  readonly #receiver: Receiver;
  readonly #waker: Waker;
  readonly #feed: Feed;
  readonly #taskStreams: TaskStreams;
  #resolveEnded: (end: ShardEnd) => void = () => {};
  /** Calls in the inboxes of all actors. */
  #inputs = 0;
  /** Why calls are rejected. */
  #closed: string | null = null;

  /** Starts to run the actors: it wakes those that are due, and delivers their stored messages. */
  constructor(options: ShardOptions) {
    const { store, messages, clock } = options;
    this.#maxPending = options.maxPending ?? 10_000;
    const context = (this.#context = this.#contextOf(options));
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve));
    this.#overflows = storedOverflows(context);
    this.#feed = new Feed(context);
    this.#taskStreams = new TaskStreams(context.streams, (id, input) => this.#post(id, input));
    this.#handoffs = new Handoffs(context, {
      open: options.handoffs,
      heldResultsMax: options.heldResultsMax ?? 10_000,
      scanWaiting: options.scanWaiting,
      outbox: () => this.#outbox,
      whenCommitted: () => this.#committer.barrier(),
      post: (id, input) => this.#post(id, input),
    });
    const outboxPort: OutboxPort = {
      shardOf: (...args) => messages.shardOf(...args),
      deliver: (...args) => messages.deliver(...args),
      add: (step) => this.#committer.add(step),
      onTrims: () => this.#committer.trimSoon(),
    };
    this.#outbox = new ShardMessageOutbox(context, outboxPort, this.#handoffs);
    this.#committer = new Committer(context, this.#outbox, options.valueBytesMax / 2);
    this.#answers = new KeptAnswers(context, (step) => this.#committer.add(step));
    this.#residents = new Residents(context, this.#residentPort(options), options.maxAwake ?? 1_000);
    this.#receiver = new Receiver(context, this.#residents, this.#committer);
    this.#waker = new Waker({
      clock,
      read: (query) => readStorage(context, () => store.wakeTimes(query)),
      wake: (ids) => ids.forEach((id) => this.#post(id, { type: "wake" })),
      settled: (ids) => this.#whenCommitted(ids),
    });
    void store.ended.then(() => this.#end("fenced", "the claim of the shard has ended"));
    this.#outbox.start();
    this.#handoffs.start();
    this.#waker.start();
    for (const [id, { size }] of this.#overflows) if (size > 0) this.#post(id, { type: "wake" });
  }

  create(id: string, input: unknown, key?: string, meta?: Meta): Promise<ActorAnswer> {
    return this.#ask(id, "create", { event: input, key, meta });
  }

  /** As `create`, from the result of `encodeImport`. */
  import(id: string, snapshot: Uint8Array, key?: string, meta?: Meta): Promise<ActorAnswer> {
    return this.#ask(id, "import", { event: snapshot, key, meta });
  }

  send(id: string, event: unknown, key?: string): Promise<ActorAnswer> {
    return this.#ask(id, "send", { event, key });
  }

  /** As `send`, without a promise. `caller` gets one outcome, which may come before this returns. */
  sendFor(caller: Answered, id: string, event: SentEvent): void {
    this.#submit(id, new Call("send", event, caller));
  }

  /**
   * Sends events that must not overtake each other. Once one has failed, the later ones are not applied, and reject with
   * `ACTOR_UNAVAILABLE`. So a repeat of the list, after a lost answer, cannot apply the failed event after them.
   */
  sendAll(id: string, events: readonly SentEvent[]): Promise<ActorAnswer>[] {
    let last: Call | undefined;
    return events.map((event) => {
      const answer = new PromisedAnswer<ActorAnswer>();
      this.#submit(id, (last = new Call("send", event, answer, last)));
      return answer.promise;
    });
  }

  /** Resolves with null if there is no such actor. */
  get(id: string): Promise<ActorView | null> {
    return this.#ask(id, "get", { event: undefined });
  }

  /** With `extras`, the answer has the fields of `ForTools`. */
  async explain(id: string, extras?: ExplainExtras): Promise<ActorExplanation> {
    const explanation = await this.#ask<ActorExplanation>(id, "explain", { event: extras });
    const parkedMessages = explanation.parkedMessages + (this.#overflows.get(id)?.size ?? 0);
    const stored = withUndelivered({ ...explanation, parkedMessages }, this.#outbox.undeliveredOf(id));
    const wait = this.#residents.catchUpOf(id)?.explanation;
    const described = await withHandoffStatus(this.#context, this.#handoffs, stored);
    return wait === undefined ? described : { ...described, summary: `${described.summary} ${wait}` };
  }

  async history(id: string, request: HistoryRequest): Promise<HistoryPage> {
    if (this.#closed !== null) throw unavailable(this.#context.kind.name, id, this.#closed, "notStarted");
    return await readHistory(this.#context, id, request, () => this.#committer.barrier());
  }

  /** Continues a paused actor. With `discard`, the timer or message that paused it is dropped first. */
  resume(id: string, options: { readonly discard?: boolean } = {}, key?: string, meta?: Meta): Promise<ActorView> {
    return this.#ask(id, "resume", { event: options.discard, key, meta });
  }

  /** Resolves with whether the actor existed. */
  delete(id: string, key?: string): Promise<boolean> {
    return this.#ask(id, "delete", { event: undefined, key });
  }

  /** Resumes or deletes the actor if it matches the call's `filter`. Resolves with false if it does not. */
  ifMatching(type: "resume" | "delete", id: string, call: SentEvent): Promise<ActorView | boolean> {
    return this.#ask(id, type, call);
  }

  /** Stores the wake time that `doneMs` gives a finished actor, and deletes the actor if that time has passed. */
  async applyRetention(id: string): Promise<void> {
    if (this.#closed !== null) return;
    this.#post(id, { type: "wake" });
    this.#post(id, { type: "amend", amend: (head) => (head.isDone ? { ...head } : head) });
    await this.#whenCommitted([id]);
  }

  get filterMarks(): FilterMarks {
    return this.#context.filterMarks;
  }

  /** Stores the states, tags and index fields that this release gives the actor. It also resolves if the shard ends. */
  async refreshFilters(id: string): Promise<void> {
    if (this.#closed !== null) return;
    const amend = (head: ActorRecord): ActorRecord => refreshedRecord(this.#context, head);
    const stored = new Promise<void>((done) => this.#post(id, { type: "amend", amend, done }));
    await unlessAborted(stored, this.#context.signal).catch(() => {});
  }

  /** Call it once every outdated actor has been refreshed. A shard that is closing may have skipped some. */
  async markFiltersCurrent(): Promise<void> {
    if (this.#closed === null)
      await this.filterMarks.markCurrent(wholeNowMs(this.#context), () => this.#committer.barrier());
  }

  /** Stores the first messages of a batch, at least one. Resolves with the highest number now stored from that source. */
  async receive(batch: MessageBatch): Promise<number> {
    if (this.#closed !== null) throw unavailable(this.#context.kind.name, null, this.#closed, "notStarted");
    return await this.#receiver.receive(batch);
  }

  /** Calls the listener with each committed revision, and with null for a deletion. Returns a function that ends this. */
  subscribe(id: string, listener: (change: ActorChange | null) => void): () => void {
    return this.#feed.subscribe(id, listener);
  }

  /** What the actors' invocations and machines emit. */
  get streams(): Pick<Streams, "read" | "coverage"> {
    return this.#context.streams;
  }

  /** Adds a task's chunks to its actor's stream, and resolves with whether more are wanted. Undefined if the shard ends. */
  async emit(batch: ChunkBatch): Promise<boolean | undefined> {
    if (this.#closed !== null) return undefined;
    const { signal } = this.#context;
    try {
      return await unlessAborted(this.#taskStreams.append(batch), signal);
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    }
  }

  /** Asks the storage whether the claim still holds. If it does not, the shard ends as `fenced`. */
  confirm(): void {
    if (this.#closed === null) void this.#committer.barrier();
  }

  stats(): ShardStats {
    let invocations = 0;
    for (const resident of this.#residents.values()) invocations += resident.invocations;
    const pending = this.#inputs + this.#committer.size;
    return { awake: this.#residents.size, pending, invocations, outbox: this.#outbox.size };
  }

  /** Calls `close` when a move would disturb no invocation, or after a bounded wait. */
  planMove(close: () => void): void {
    this.#context.windDown.planMove(this.#context.kind.settings.finishTimeoutMs, close);
  }

  cancelMove(): void {
    this.#context.windDown.cancelMove();
  }

  /** Starts no more promises, and resolves when the running ones have ended or `finishTimeoutMs` has passed. */
  finishPromises(): Promise<void> {
    return this.#context.windDown.finish(this.#context.kind.settings.finishTimeoutMs);
  }

  /** Stops the invocations for good, while calls go on. The next owner starts them again. */
  stopInvocations(): void {
    this.#context.windDown.isOver = true;
    for (const resident of this.#residents.values()) resident.stopInvocations();
  }

  /** Rejects new calls, commits what was accepted, stops the invocations and releases the claim once `lastWait` has resolved. */
  async close(lastWait?: () => Promise<void> | null): Promise<void> {
    if (this.#closed === null) {
      this.#halt("its shard is moving to another host");
      this.#committer.flushTrims();
      await this.#residents.whenLoaded();
      await this.#residents.whenCaughtUp();
      // The effects of a commit may add steps, which get one more commit.
      for (let round = 0; round < 2 && this.#committer.size > 0; round++) await this.#commitBacklog();
      const delivering = this.#answers.whenDelivered();
      if (delivering) await delivering;
      const waiting = lastWait?.();
      if (waiting) await waiting;
      this.#end("closed", "its shard has moved to another host");
    }
    await this.ended;
  }

  /** Stops at once. Waiting calls reject with `ACTOR_UNAVAILABLE`. */
  abort(reason: string): void {
    this.#end("aborted", reason);
  }

  #contextOf(options: ShardOptions): ShardContext {
    const { kind, store, clock, random, logger, node, observer = {}, tracing, valueBytesMax } = options;
    return {
      kind,
      store,
      clock,
      random,
      logger,
      node,
      revealPayloads: options.revealPayloads ?? false,
      logCrashReports: options.logCrashReports ?? false,
      observer: guardObserver(observer),
      host: options.host ?? invocationHost(kind, clock, { boot: `${store.token}`, isLeaving: false, isOver: false }),
      windDown: new WindDown(clock),
      streams: new Streams(options),
      filterMarks: new FilterMarks(definitionsOf(kind), store.counters),
      posts: options.posts,
      newerEvents: options.newerEvents,
      tracing,
      recorder: kind.settings.history && new HistoryRecorder(options, kind.settings.history),
      // Work that can wait leaves most of `maxPending` to callers.
      budget: new MemoryBudget(node, this.#maxPending / 4, options.awakeBytesMax ?? 134_217_728),
      bytesMax: snapshotBytesMax(kind, valueBytesMax),
      signal: this.#controller.signal,
      hasEnded: false,
      end: (cause, reason) => this.#end(cause, reason),
      firstAskerOf: (replyTo) => this.#answers.firstAskerOf(replyTo),
      sendLocal: (id, incarnation, path, event) =>
        this.#post(id, { type: "local", incarnation, path, event: eventProblem(event) ?? event }),
    };
  }

  #residentPort({ messages, maxOutbox = 10_000, callbackBytesMax = 33_554_432 }: ShardOptions): ResidentsPort {
    return {
      callbackBytesMax,
      overflows: this.#overflows,
      handoffs: this.#handoffs,
      answers: this.#answers,
      whenCommitted: () => this.#committer.barrier(),
      isClosing: () => this.#closed !== null,
      addStep: (step) => this.#committer.add(step),
      hasOutboxCapacity: (kind) => this.#outbox.sizeOf(kind) < maxOutbox,
      messageBytesMax: (kind) => (kind === ENQUEUES ? Infinity : (messages.bytesMax?.(kind) ?? Infinity)),
      post: (id, input) => this.#post(id, input),
      countInputs: (change) => (this.#inputs += change),
      setWake: (id, atMs) => this.#waker.set(id, atMs),
      postponeWake: (id, atMs) => this.#waker.postpone(id, atMs),
      publish: (id, record, emitted) => {
        this.#taskStreams.follow(id, record);
        this.#feed.publish(id, record, emitted);
      },
      onSettled: (resident) => this.#residents.settled(resident),
    };
  }

  #ask<Answer>(id: string, type: CallType, event: SentEvent): Promise<Answer> {
    const answer = new PromisedAnswer<Answer>();
    this.#submit(id, new Call(type, event, answer));
    return answer.promise;
  }

  #submit(id: string, call: Call): void {
    try {
      checkId(id);
      checkKey(call.key);
      const isEvent = call.type === "send" && !isReply(call.argument);
      if (isEvent) checkEvent(this.#context.kind.name, id, call.argument);
      const left = isEvent ? leftToNewerHost(this.#context, id, (call.argument as AnyEventObject).type) : null;
      if (left !== null) throw left;
      const resident = this.#admit(id);
      const question = questionEntryOf(id, call);
      if (question !== undefined) call.question = question;
      if (isEvent) this.#validate(call, resident);
      resident.post(call);
    } catch (error) {
      call.reject(error);
    }
  }

  #admit(id: string): Resident {
    const kind = this.#context.kind.name;
    if (this.#closed !== null) throw unavailable(kind, id, this.#closed, "notStarted");
    if (this.#inputs + this.#committer.size < this.#maxPending) {
      const resident = this.#residents.get(id);
      if (resident.pending < this.#maxPending / 2) return resident;
    }
    throw new ActorError({
      code: "ACTOR_OVERLOADED",
      kind,
      id,
      reason: "too many calls wait for a commit; try again later",
    });
  }

  #validate(call: Call, resident: Resident): void {
    const validated = validateEvent(this.#context.kind, call.argument as AnyEventObject, this.#context.clock);
    if (!(validated instanceof Promise)) return void (call.argument = validated);
    call.isValidating = true;
    void validated.then((event) => {
      call.argument = event;
      call.isValidating = false;
      return resident.validated(call);
    });
  }

  #post(id: string, input: Input): void {
    if (!this.#context.hasEnded) this.#residents.get(id).post(input);
    else if (isCall(input)) input.reject(unavailable(this.#context.kind.name, id, "its shard has ended", "notStarted"));
  }

  async #whenCommitted(ids: readonly string[]): Promise<void> {
    await this.#residents.whenLoaded(ids);
    await this.#residents.whenCaughtUp(ids);
    if (this.#committer.size > 0) await this.#committer.barrier();
  }

  /** Commits the steps that were taken, and those of the inputs that wait for a commit now. Later inputs may be left. */
  async #commitBacklog(): Promise<void> {
    let checks = Array.from(this.#residents.values(), (resident) => resident.backlogCheck());
    do {
      checks = checks.filter((isTaken) => !isTaken());
      await this.#committer.barrier();
    } while (checks.length > 0 && this.#committer.size > 0);
  }

  #halt(reason: string): void {
    this.#closed = reason;
    this.#context.windDown.isOver = true;
    this.#waker.stop();
    for (const resident of this.#residents.values()) resident.halt();
  }

  #end(cause: ShardEnd["cause"], reason: string): void {
    if (this.#context.hasEnded) return;
    this.#context.hasEnded = true;
    this.#controller.abort();
    this.#halt(reason);
    const reject = (id: string, input: Input | undefined, outcome: "notStarted" | "unknown"): void => {
      if (isCall(input)) input.reject(unavailable(this.#context.kind.name, id, reason, outcome));
    };
    const steps = this.#committer.stop();
    for (const outcome of ["unknown", "notStarted"] as const) {
      for (const { owner, input, abandoned } of steps[outcome]) {
        if (owner !== undefined) reject(owner.id, input, outcome);
        abandoned?.();
      }
    }
    for (const resident of this.#residents.values()) {
      for (const input of resident.takeInputs()) reject(resident.id, input, "notStarted");
    }
    this.#inputs = 0;
    this.#residents.stop();
    this.#answers.stop();
    this.#context.budget.release();
    this.#context.streams.stop();
    void this.#context.store.release().then(() => this.#resolveEnded({ cause, reason }));
  }
}
