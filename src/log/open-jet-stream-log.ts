/**
 * One log in JetStream, as one process reads and writes it.
 *
 * JS2. An acknowledgement decides nothing: servers have told several writers that each was first. It only shows that the stream
 *      is still the one that was read, which grows.
 * JS3. What is written while there is no connection is dropped: the client would send it late.
 */
import { LogDamagedError, LogUnavailableError, TransportClosedError } from "../base/errors.js";
import { propertyOf, surface, textOf, toError, withCode } from "../base/mishaps.js";
import { logSubject } from "../tree/protocol/subjects.js";
import { randomId, type Timer } from "../base/time/clock.js";
import type { Subscription, Transport } from "../tree/transport/transport.js";
import { type Consumer, JetStreamApi, type JetStreamApiOptions, type StreamState } from "./jet-stream-api.js";
import { BEGINNING, StreamCopies } from "./jet-stream-copies.js";
import { PassingFailure } from "./jet-stream-failures.js";
import { WriteHold } from "./jet-stream-hold.js";
import { type ConsumerMessage, JetStreamReader } from "./jet-stream-reader.js";
import { Truncation } from "./jet-stream-truncation.js";
import type { LogReader, OpenLog } from "./log.js";

export interface OpenJetStreamLogOptions extends JetStreamApiOptions {
  readonly reader: LogReader;
  readonly transport: Transport;
  readonly replicas: number | undefined;
  readonly streamBytesMax: number | undefined;
  readonly silenceMs: number;
}

/** Until a request that failed is made again, milliseconds. */
const RETRY_MS = 250;
/** What may pass is told after so many attempts: about ten seconds. */
const FAILURES_BORNE = 25;
/** So many consumers that fail at one position are replaced at once; later ones after a growing pause. */
const PROMPT_RETRIES = 8;
const PAUSE_MAX_MS = 2_000;
/** After so many looks, about two seconds, a stream that seems to be shorter is. */
const SHORTENED_BORNE = 5;
/** The consumer says so often at least that it is there, milliseconds: servers allow no less than 100. */
const HEARTBEAT_MAX_MS = 1_000;
/** An acknowledgement is asked for so often at most, milliseconds: each is one more message for server and holder. */
const ACK_EVERY_MS = 50;

const NOTHING = new Uint8Array(0);

export class OpenJetStreamLog implements OpenLog {
  readonly #options: OpenJetStreamLogOptions;
  readonly #api: JetStreamApi;
  readonly #copies = new StreamCopies();
  readonly #hold: WriteHold;
  readonly #heartbeatMs: number;
  readonly #connectionListener: Subscription;
  readonly #acks: { unsubscribe(): void };
  readonly #ackInbox: string;
  /** Where records go; empty until the stream is known. */
  #subject = "";
  #bytesMax = Infinity;
  #reading = new JetStreamReader(null, Infinity);
  #deliveries: { unsubscribe(): void } | null = null;
  #consumer: Consumer | null = null;
  /** The position after which the consumer did not deliver; null while it does. */
  #failedAt: number | null = null;
  /** Where a reader that begins again starts: after a hole that every copy has, or null for the first record. */
  #start: number | null = null;
  #truncation: Truncation | null = null;
  #heardMs = 0;
  /** The sequence after which a record was written whose acknowledgement is under way; null for none. */
  #writtenAfter: number | null = null;
  #nextAckMs = 0;
  /** Why the reader is to begin anew. */
  #resetReason: string | null = null;
  /** The stream was not what had been read: the holder of the old one may still be sure. */
  #isStrange = false;
  #isCaughtUp = false;
  /** Attempts to read on that have failed, one after the other. */
  #failures = 0;
  /** How often the stream has seemed to be shorter than what was read of it. */
  #shortened = 0;
  /** Why the server took no record lately; empty while it does. */
  #refusal = "";
  #isOpening = false;
  /** Something is wrong again with what is being opened. */
  #isAskedAgain = false;
  #isClosed = false;
  #timer: Timer | null = null;

  constructor(options: OpenJetStreamLogOptions) {
    this.#options = options;
    const { transport, connection, silenceMs } = options;
    this.#api = new JetStreamApi(options);
    this.#hold = new WriteHold(options.clock, silenceMs, (record) => this.append(record));
    this.#heartbeatMs = Math.min(HEARTBEAT_MAX_MS, Math.ceil(silenceMs / 3));
    this.#ackInbox = this.#api.newInbox();
    this.#acks = connection.subscribe(this.#ackInbox, {
      callback: (error, message) => (error === null ? this.#acknowledged(message) : this.#refused(error)),
    });
    this.#connectionListener = transport.onConnection((isConnected) => isConnected && this.#follow());
    this.#follow();
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  append(record: Uint8Array): void {
    const { transport, connection, clock } = this.#options;
    if (this.#isClosed || this.#subject === "" || !transport.connected) return; // JS3
    if (this.#hold.keeps(record)) return;
    const nowMs = clock.now();
    if (this.#writtenAfter !== null || nowMs < this.#nextAckMs) return connection.publish(this.#subject, record);
    this.#nextAckMs = nowMs + ACK_EVERY_MS;
    this.#writtenAfter = this.#reading.last?.sequence ?? 0;
    connection.publish(this.#subject, record, { reply: this.#ackInbox }); // JS2
  }

  /** A NATS server syncs its files every two minutes by default. */
  get syncMs(): number {
    return 150_000;
  }

  truncate(before: number): void {
    const { last } = this.#reading;
    this.#truncation?.cancel();
    if (last !== null) this.#truncation = new Truncation(this.#api, { subject: this.#subject, before, last });
  }

  incomplete(): void {
    this.#resetReason = "the copy that was read lacks its beginning";
    this.#replaceConsumer(BEGINNING);
  }

  check(): void {
    this.#follow();
  }

  reread(reason: string): void {
    this.#resetReason = reason;
    this.#follow();
  }

  async close(): Promise<void> {
    // The last record may be a resignation.
    if (!this.#options.connection.isClosed()) this.#hold.release();
    this.#isClosed = true;
    this.#stopTimer();
    this.#connectionListener.unsubscribe();
    this.#acks.unsubscribe();
    this.#truncation?.cancel();
    this.#dropConsumer();
  }

  #dropConsumer(): void {
    this.#deliveries?.unsubscribe();
    if (this.#consumer !== null) this.#api.discard(this.#consumer);
    this.#consumer = null;
  }

  /** The user may not hear answers. */
  #refused(error: Error): void {
    const remedy = "name this log in `logs` of natsPermissions(), with the `inboxPrefix` of connectNats()";
    this.#options.reader.failed(new LogUnavailableError(this.#options.name, textOf(error), remedy, error));
  }

  #acknowledged({ data }: { readonly data: Uint8Array }): void {
    const after = this.#writtenAfter ?? 0;
    this.#writtenAfter = null;
    // Without a stream the server answers with nothing.
    const answer = parse(data);
    this.#tellRefusal(propertyOf(propertyOf(answer, "error"), "description"));
    const sequence = Number(propertyOf(answer, "seq") ?? 0);
    if (sequence <= after) return this.#follow(); // JS2
    this.#options.policy?.progressed();
    this.#reading.expect(sequence);
  }

  /** Each reason once, until a record is taken again. */
  #tellRefusal(reason: unknown): void {
    const before = this.#refusal;
    this.#refusal = typeof reason === "string" ? reason : "";
    if (this.#refusal === "" || this.#refusal === before) return;
    const error = new Error(`${this.#refusal}; check the limits of ${this.#api.stream}, and the server's storage`);
    surface(error, `the log ${this.#options.name} waits for JetStream to take its records`);
  }

  /** Reads on through a new consumer, from where it was if the stream is still the same. */
  #follow(): void {
    this.#isAskedAgain = this.#isOpening;
    if (this.#isOpening || this.#isClosed || !this.#options.transport.connected) return;
    this.#isOpening = true;
    this.#stopTimer();
    void this.#open().then(
      () => this.#opened(),
      (error: unknown) => this.#notOpened(toError(error)),
    );
  }

  #opened(): void {
    this.#isOpening = false;
    this.#failures = 0;
    if (this.#failedAt !== null) this.#judgeCopy(this.#failedAt);
    else if (this.#isAskedAgain) this.#follow();
    else this.#watch();
  }

  #notOpened(error: Error): void {
    this.#isOpening = false;
    this.#failedAt = null;
    if (this.#isClosed) return;
    const lasting = error instanceof PassingFailure ? this.#lasting(error) : error;
    if (this.#options.connection.isClosed()) this.#options.reader.failed(new TransportClosedError(error));
    else if (lasting !== null) this.#options.reader.failed(lasting);
    this.#wakeIn(RETRY_MS * (1 + this.#options.random()), () => this.#follow());
  }

  /** Returns the error to report once a failure has persisted. One that may still pass becomes a warning instead. */
  #lasting(failure: PassingFailure): Error | null {
    this.#options.policy?.unanswered();
    if (++this.#failures <= FAILURES_BORNE) return null;
    if (failure.lasting === null && this.#failures === FAILURES_BORNE + 1) {
      surface(failure, `the log ${this.#options.name} waits for JetStream`);
    }
    return failure.lasting;
  }

  async #open(): Promise<void> {
    const { replicas, streamBytesMax: bytesMax, random, name, transport } = this.#options;
    const subject = `${logSubject(transport, name)}.${randomId(random, 12)}`;
    const state = await this.#api.open({ subject, replicas, bytesMax }, this.#reading.last !== null);
    if (this.#isClosed) return;
    this.#begin(state);
    await this.#consume();
    // Of several copies, the leader's may be the only one that has lost all its records.
    if (!state.isEmpty || this.#isClosed || (state.last > 0 && state.replicas > 1)) return;
    if (state.last > 0 && this.#reading.last === null) this.#options.reader.shortened?.();
    this.#caughtUp(state.ageMs);
  }

  async #consume(): Promise<void> {
    this.#dropConsumer();
    this.#failedAt = null;
    const deliverTo = this.#api.newInbox();
    this.#listen(deliverTo);
    const from = this.#reading.last?.sequence ?? this.#start;
    const { replicas, lagging } = this.#copies;
    const plan = { deliverTo, from, heartbeatMs: this.#heartbeatMs, replicas, isDegraded: lagging.length > 0 };
    this.#consumer = await this.#api.consume(plan);
    if (this.#isClosed) this.#dropConsumer();
  }

  /** Decides whether what was read is still what the stream has. */
  #begin({ subject, first, last, replicas, lagging, bytesMax }: StreamState): void {
    const { last: read } = this.#reading;
    if (subject === this.#subject && read !== null && last < read.sequence) this.#waitForRest();
    this.#shortened = 0;
    const isSame = subject === this.#subject || this.#subject === "";
    const hasIt = read === null || (first <= read.sequence && read.sequence <= last);
    if (read !== null && (!isSame || last < read.sequence)) this.#tellLoss();
    if (!isSame || !hasIt) this.#findStrange();
    this.#subject = subject;
    this.#copies.replicas = replicas;
    this.#copies.lagging = lagging;
    this.#bytesMax = bytesMax;
    this.#writtenAfter = null;
    if (this.#resetReason === null) this.#reading = new JetStreamReader(read, last);
    else this.#beginAnew(this.#resetReason, last);
  }

  /** A server that has just taken over a stream may tell less than it has. */
  #waitForRest(): void {
    if (++this.#shortened > SHORTENED_BORNE) return;
    this.#deliveries?.unsubscribe();
    throw new PassingFailure("the stream is shorter than what was read of it");
  }

  #tellLoss(): void {
    const what = `its stream ${this.#api.stream} was recreated, restored from a backup, or not on disk when power failed`;
    const lost = new Error(`${what}; the log continues from what is left, so check what was decided last`);
    surface(withCode(lost, "LOG_RECORDS_LOST"), `the log ${this.#options.name} has lost records`);
  }

  #findStrange(): void {
    this.#isStrange = true;
    this.#start = null;
    this.#resetReason = "the stream was recreated, restored, or shortened before it was read";
  }

  #beginAnew(reason: string, last: number): void {
    this.#resetReason = null;
    this.#isCaughtUp = false;
    this.#truncation?.cancel();
    this.#reading = new JetStreamReader(null, last);
    this.#options.reader.reset(reason); // L8
  }

  #listen(inbox: string): void {
    const reading = this.#reading;
    this.#heardMs = this.#options.clock.now();
    this.#deliveries = this.#options.connection.subscribe(inbox, {
      callback: (error, message) => {
        if (error === null && reading === this.#reading && !this.#isClosed) this.#take(message);
      },
    });
  }

  #take(message: ConsumerMessage): void {
    this.#heardMs = this.#options.clock.now();
    const isFirst = this.#reading.last === null;
    const found = this.#reading.take(message);
    if (found === "strange" || found === "replaced") return this.#differs(found);
    if (found === "gap" || found === "stalled") return this.#replaceConsumer();
    if (found === "known") return this.#lookForEnd();
    if ("answerTo" in found) return this.#answer(found.answerTo);
    this.#options.policy?.progressed();
    this.#truncation?.read(found);
    if (this.#isCaughtUp) this.#hold.read(found.bytes);
    if (isFirst && found.sequence > 1) this.#options.reader.shortened?.();
    this.#options.reader.record(found.bytes, found.sequence);
    this.#lookForEnd();
  }

  /** The consumer did not begin with the record that was read last. */
  #differs(found: "strange" | "replaced"): void {
    // One of several copies may lack that record.
    if (found === "strange" && this.#copies.replicas > 1) return this.#replaceConsumer();
    if (found === "replaced") this.#tellLoss();
    this.#findStrange();
    this.#deliveries?.unsubscribe();
    this.#follow();
  }

  #replaceConsumer(position = this.#reading.last?.sequence ?? BEGINNING): void {
    this.#deliveries?.unsubscribe();
    // Records can arrive before the answer that names the consumer's server.
    if (this.#isOpening) this.#failedAt = position;
    else this.#judgeCopy(position);
  }

  /** Counts a failure against the consumer's copy, and tries another consumer. */
  #judgeCopy(position: number): void {
    const { name, reader } = this.#options;
    this.#failedAt = null;
    const { failures, servers } = this.#copies.failed(this.#consumer?.server ?? "", position);
    const where = `from ${this.#describe(servers)}`;
    this.#dropConsumer();
    if (servers.length >= this.#copies.replicas) {
      // The log is still whole if a snapshot follows the hole.
      this.#start = position === BEGINNING ? null : position + 1;
      this.#resetReason = "every copy lacks a record";
      if (position === BEGINNING) reader.failed(new LogDamagedError(name, where)); // JS5
    } else if (failures === FAILURES_BORNE) {
      const error = new Error(
        `records are missing ${where}; start the other servers that store it, and delete nothing`,
      );
      surface(withCode(error, "LOG_COPY_DAMAGED"), `the log ${name} waits for a complete copy`);
    }
    if (failures <= PROMPT_RETRIES) this.#follow();
    else this.#wakeIn(Math.min(PAUSE_MAX_MS, 50 * (failures - PROMPT_RETRIES)), () => this.#follow());
  }

  #answer(subject: string): void {
    if (subject !== "") this.#options.connection.publish(subject, NOTHING);
  }

  #lookForEnd(): void {
    if (!this.#reading.isAtEnd) return;
    this.#caughtUp(Infinity);
    if (!this.#copies.isEmpty && this.#resetReason === null) this.#reportCopies(this.#copies.recovered());
  }

  #reportCopies(damaged: readonly string[]): void {
    if (damaged.length === 0) return;
    const what = `records are missing from ${this.#describe(damaged)}, but another copy or a snapshot has their content`;
    const error = new Error(`${what}; see "A damaged replica" in docs/reference/nats.md`);
    surface(withCode(error, "LOG_COPY_DAMAGED"), `the log ${this.#options.name} has a damaged replica`);
  }

  #describe(servers: readonly string[]): string {
    return `the stream ${this.#api.stream}${this.#copies.replicas > 1 ? ` on ${servers.join(", ")}` : ""}`;
  }

  #caughtUp(ageMs: number): void {
    if (this.#isCaughtUp || this.#resetReason !== null) return;
    this.#isCaughtUp = true;
    const { silenceMs, reader } = this.#options;
    const doubtMs = this.#isStrange ? silenceMs : Math.min(silenceMs, Math.max(0, silenceMs - ageMs));
    this.#isStrange = false;
    reader.caughtUp(doubtMs);
  }

  /** A consumer that says nothing is gone. */
  #watch(): void {
    this.#wakeIn(this.#heartbeatMs, () => {
      if (this.#writtenAfter !== null) this.#options.policy?.unanswered();
      this.#writtenAfter = null;
      const silentMs = this.#options.clock.now() - this.#heardMs;
      if (silentMs > 2.5 * this.#heartbeatMs) this.#follow();
      else this.#watch();
    });
  }

  #wakeIn(delayMs: number, wake: () => void): void {
    this.#stopTimer();
    if (!this.#isClosed) this.#timer = this.#options.clock.setTimeout(wake, delayMs);
  }

  #stopTimer(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}

function parse(data: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(data).toString());
  } catch {
    return null;
  }
}
