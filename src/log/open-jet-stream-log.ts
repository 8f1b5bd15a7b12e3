/**
 * One log in JetStream, as one process reads and writes it.
 *
 * JS2. An acknowledgement decides nothing: servers have told several writers that each was first. It only shows that the stream
 *      is still the one that was read, which grows.
 * JS3. What is written while there is no connection is dropped: the client would send it late.
 */
import { LogDamagedError, LogUnavailableError, TransportClosedError } from "../errors.js";
import { propertyOf, surface, textOf, toError } from "../mishaps.js";
import { logSubject, streamOfLog } from "../protocol/subjects.js";
import { type Clock, type Random, randomId, type Timer } from "../time/clock.js";
import type { Subscription, Transport } from "../transport/transport.js";
import { JetStreamApi, type JetStreamConnection, PassingFailure, type StreamState } from "./jet-stream-api.js";
import { type ConsumerMessage, JetStreamReader } from "./jet-stream-reader.js";
import type { LogReader, OpenLog } from "./log.js";

export interface OpenJetStreamLogOptions {
  readonly name: string;
  readonly reader: LogReader;
  readonly transport: Transport;
  readonly connection: JetStreamConnection;
  readonly replicas: number;
  readonly silenceMs: number;
  readonly clock: Clock;
  readonly random: Random;
}

/** Until a request that failed is made again, milliseconds. */
const RETRY_MS = 250;
/** What may pass is told after so many attempts: about ten seconds. */
const FAILURES_BORNE = 25;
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
  readonly #stream: string;
  readonly #heartbeatMs: number;
  readonly #connectionListener: Subscription;
  readonly #acks: { unsubscribe(): void };
  readonly #ackInbox: string;
  /** Where records go; empty until the stream is known. */
  #subject = "";
  #reading = new JetStreamReader(null, Infinity);
  #consumer: { unsubscribe(): void } | null = null;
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
  /** How often the record after the last one was missing. */
  #gaps = 0;
  /** Why the server took no record lately; empty while it does. */
  #refusal = "";
  #isOpening = false;
  /** Something is wrong again with what is being opened. */
  #isAskedAgain = false;
  #isClosed = false;
  #timer: Timer | null = null;

  constructor(options: OpenJetStreamLogOptions) {
    this.#options = options;
    const { name, transport, connection, silenceMs, clock } = options;
    this.#api = new JetStreamApi(connection, name, () => clock.wallNow());
    this.#stream = streamOfLog(transport, name);
    this.#heartbeatMs = Math.min(HEARTBEAT_MAX_MS, Math.ceil(silenceMs / 3));
    this.#ackInbox = this.#newInbox();
    this.#acks = connection.subscribe(this.#ackInbox, {
      callback: (error, message) => (error === null ? this.#acknowledged(message) : this.#refused(error)),
    });
    this.#connectionListener = transport.onConnection((isConnected) => isConnected && this.#follow());
    this.#follow();
  }

  append(record: Uint8Array): void {
    const { transport, connection, clock } = this.#options;
    if (this.#isClosed || this.#subject === "" || !transport.connected) return; // JS3
    const nowMs = clock.now();
    if (this.#writtenAfter !== null || nowMs < this.#nextAckMs) return connection.publish(this.#subject, record);
    this.#nextAckMs = nowMs + ACK_EVERY_MS;
    this.#writtenAfter = this.#reading.last?.sequence ?? 0;
    connection.publish(this.#subject, record, { reply: this.#ackInbox }); // JS2
  }

  truncate(sequence: number): void {
    // If that fails, the next snapshot makes up for it.
    this.#truncate(sequence).catch(() => {});
  }

  /** A stream that was restored since it was read may have nothing but what would be removed. */
  async #truncate(sequence: number): Promise<void> {
    const { last } = this.#reading;
    const subject = this.#subject;
    const isSame = last !== null && (await this.#api.timeOf(this.#stream, last.sequence)) === last.time;
    if (isSame) await this.#api.purge(this.#stream, subject, sequence);
  }

  check(): void {
    this.#follow();
  }

  reread(reason: string): void {
    this.#resetReason = reason;
    this.#follow();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    this.#connectionListener.unsubscribe();
    this.#acks.unsubscribe();
    this.#consumer?.unsubscribe();
  }

  #newInbox(): string {
    const { connection, random } = this.#options;
    const prefix = propertyOf(propertyOf(connection, "options"), "inboxPrefix");
    return `${typeof prefix === "string" ? prefix : "_INBOX"}.${randomId(random, 22)}`;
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
    if (Number(propertyOf(answer, "seq") ?? 0) <= after) this.#follow(); // JS2
  }

  /** Each reason once, until a record is taken again. */
  #tellRefusal(reason: unknown): void {
    const before = this.#refusal;
    this.#refusal = typeof reason === "string" ? reason : "";
    if (this.#refusal === "" || this.#refusal === before) return;
    const error = new Error(`${this.#refusal}; look at the limits of ${this.#stream}, and at the server's storage`);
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
    this.#failures = this.#shortened = 0;
    if (this.#isAskedAgain) this.#follow();
    else this.#watch();
  }

  #notOpened(error: Error): void {
    this.#isOpening = false;
    if (this.#isClosed) return;
    const lasting = error instanceof PassingFailure ? this.#lasting(error) : error;
    if (this.#options.connection.isClosed()) this.#options.reader.failed(new TransportClosedError(error));
    else if (lasting !== null) this.#options.reader.failed(lasting);
    this.#wakeIn(RETRY_MS * (1 + this.#options.random()), () => this.#follow());
  }

  /** What is wrong, once that has gone on for long enough. */
  #lasting({ lasting }: PassingFailure): Error | null {
    return ++this.#failures > FAILURES_BORNE ? lasting : null;
  }

  async #open(): Promise<void> {
    const { replicas, random, name, transport } = this.#options;
    const subject = `${logSubject(transport, name)}.${randomId(random, 12)}`;
    const state = await this.#api.open({ stream: this.#stream, subject, replicas });
    if (this.#isClosed) return;
    this.#begin(state);
    const deliverTo = this.#newInbox();
    this.#listen(deliverTo);
    const from = this.#reading.last?.sequence ?? Math.max(1, state.first);
    await this.#api.consume({ stream: this.#stream, deliverTo, from, heartbeatMs: this.#heartbeatMs });
    if (!state.isEmpty || this.#isClosed) return;
    if (state.last > 0 && this.#reading.last === null) this.#options.reader.shortened?.();
    this.#caughtUp(state.ageMs);
  }

  /** Decides whether what was read is still what the stream has. */
  #begin({ subject, first, last }: StreamState): void {
    const { last: read } = this.#reading;
    if (subject === this.#subject && read !== null && last < read.sequence) this.#waitForRest();
    const isSame = subject === this.#subject || this.#subject === "";
    const hasIt = read === null || (first <= read.sequence && read.sequence <= last);
    if (read !== null && (!isSame || last < read.sequence)) this.#tellLoss();
    if (!isSame || !hasIt) this.#findStrange();
    this.#subject = subject;
    this.#writtenAfter = null;
    if (this.#resetReason === null) this.#reading = new JetStreamReader(read, last);
    else this.#beginAnew(this.#resetReason, last);
  }

  /** A server that has just taken over a stream may tell less than it has. */
  #waitForRest(): void {
    if (++this.#shortened > SHORTENED_BORNE) return;
    this.#consumer?.unsubscribe();
    throw new PassingFailure("the stream is shorter than what was read of it");
  }

  #tellLoss(): void {
    const what = `its stream ${this.#stream} was made anew, restored from a backup, or not on disk when power failed`;
    const lost = new Error(`${what}; it goes on from what is left, so check what was decided last`);
    surface(lost, `the log ${this.#options.name} has lost records`);
  }

  #findStrange(): void {
    this.#isStrange = true;
    this.#resetReason = "the stream was made anew, restored, or shortened before it was read";
  }

  #beginAnew(reason: string, last: number): void {
    this.#resetReason = null;
    this.#isCaughtUp = false;
    this.#reading = new JetStreamReader(null, last);
    this.#options.reader.reset(reason); // L8
  }

  #listen(inbox: string): void {
    this.#consumer?.unsubscribe();
    const reading = this.#reading;
    this.#heardMs = this.#options.clock.now();
    this.#consumer = this.#options.connection.subscribe(inbox, {
      callback: (error, message) => {
        if (error === null && reading === this.#reading && !this.#isClosed) this.#take(message);
      },
    });
  }

  #take(message: ConsumerMessage): void {
    this.#heardMs = this.#options.clock.now();
    const isFirst = this.#reading.last === null;
    const found = this.#reading.take(message);
    if (found === "gap" || found === "strange" || found === "replaced") return this.#misses(found);
    if (found === "known") return this.#lookForEnd();
    if ("answerTo" in found) return this.#answer(found.answerTo);
    this.#gaps = 0;
    if (isFirst && found.sequence > 1) this.#options.reader.shortened?.();
    this.#options.reader.record(found.bytes, found.sequence);
    this.#lookForEnd();
  }

  #misses(found: "gap" | "strange" | "replaced"): void {
    if (found === "replaced") this.#tellLoss();
    if (found !== "gap") this.#findStrange();
    this.#consumer?.unsubscribe();
    if (++this.#gaps > FAILURES_BORNE) this.#options.reader.failed(new LogDamagedError(this.#options.name));
    else this.#follow();
  }

  #answer(subject: string): void {
    if (subject !== "") this.#options.connection.publish(subject, NOTHING);
  }

  #lookForEnd(): void {
    if (this.#reading.isAtEnd) this.#caughtUp(Infinity);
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
