/** The engine by which one simulated process uses the logs of a simulated server. */
import type { Log, LogReader, OpenLog } from "../../../src/index.js";
import type { SimulatedHost } from "../../../src/testing/index.js";
import type { SimulatedServer, StreamReader } from "./simulated-server.js";

const SILENCE_MS = 3_000;

/** What is on the way to and from one process. */
export interface Connection {
  /** Until when nothing gets through, milliseconds. */
  cutUntilMs: number;
}

export function simulatedLog(server: SimulatedServer, host: SimulatedHost, connection: Connection): Log {
  return {
    silenceMs: SILENCE_MS,
    leaseMs: 30_000,
    recordBytesMax: 8_000,
    open: (_, reader) => new OpenSimulatedLog(server, host, connection, reader),
  };
}

/** Longest until a reader notices that its stream is another one: it misses its consumer's beats, then asks. */
const NOTICE_MS = 4_000;
const TURNAROUND_MS = 6;

class OpenSimulatedLog implements OpenLog, StreamReader {
  readonly #server: SimulatedServer;
  readonly #host: SimulatedHost;
  readonly #connection: Connection;
  readonly #reader: LogReader;
  #stream: number;
  #next: number;
  /** Last arrivals, so that what follows is not earlier. */
  #sentMs = 0;
  #readMs = 0;
  readonly #arriving: (() => void)[] = [];
  /** The appends that wait for this writer's slow commit; null while none is in flight. */
  #batch: (() => void)[] | null = null;
  /** Counts how often it began anew. */
  #round = 0;
  /** It gets nothing more before it begins anew. */
  #isBroken = false;
  #isStrange = false;
  #isCaughtUp = false;

  constructor(server: SimulatedServer, host: SimulatedHost, connection: Connection, reader: LogReader) {
    this.#server = server;
    this.#host = host;
    this.#connection = connection;
    this.#reader = reader;
    this.#stream = server.stream;
    this.#next = server.first;
    server.readers.add(this);
    this.#readOn();
  }

  append(bytes: Uint8Array): void {
    const { clock, random } = this.#server;
    const nowMs = clock.now();
    if (!this.#host.isAlive || nowMs < this.#connection.cutUntilMs) return;
    const stream = this.#stream;
    if (this.#batch !== null) return void this.#batch.push(() => this.#server.add(stream, bytes));
    if (this.#server.commitMs > 0) return this.#commit([() => this.#server.add(stream, bytes)]);
    if (this.#server.isCalm) return void clock.setTimeout(() => this.#server.add(stream, bytes), 1);
    if (random() < 0.003) return;
    this.#sentMs = Math.max(this.#sentMs, nowMs + delayOf(random(), random()));
    clock.setTimeout(() => this.#server.add(stream, bytes), this.#sentMs - nowMs);
    if (random() < 0.01) clock.setTimeout(() => this.#server.add(stream, bytes), random() * 25_000);
  }

  #commit(appends: readonly (() => void)[]): void {
    const next: (() => void)[] = [];
    this.#batch = next;
    this.#server.commit(() => {
      for (const append of appends) append();
      // The writer reads its records first, and what it writes in response joins the next commit.
      this.#server.clock.setTimeout(() => {
        this.#batch = null;
        if (next.length > 0 && this.#host.isAlive) this.#commit(next);
      }, TURNAROUND_MS);
    });
  }

  /** Of a stream that is not what was read, nothing is removed. */
  truncate(sequence: number): void {
    if (!this.#isStrange && this.#stream === this.#server.stream) this.#server.truncate(sequence);
  }

  check(): void {
    // It never skips anything.
  }

  reread(reason: string): void {
    this.#isBroken = true;
    this.#beginAnewAfter(this.#server.random() * 50, reason);
  }

  async close(): Promise<void> {
    this.#round++;
    this.#server.readers.delete(this);
  }

  added(): void {
    this.#readOn();
  }

  changed(kept: number): void {
    if (this.#stream === this.#server.stream && this.#next <= kept + 1) return;
    this.#isBroken = this.#isStrange = true;
    this.#beginAnewAfter(this.#server.random() * NOTICE_MS, "the stream is another one");
  }

  /** Has whatever is there arrive, each record a little later. */
  #readOn(): void {
    const { clock, random } = this.#server;
    if (this.#isBroken) return;
    if (this.#next < this.#server.first) return this.reread("it was shortened");
    const round = this.#round;
    for (; this.#next <= this.#server.last; this.#next++) {
      const { bytes, sequence } = this.#server.at(this.#next);
      const lateMs = random() < 0.97 || this.#server.commitMs > 0 ? 1 + random() * 3 : random() * 2_000;
      const atMs = clock.now() + lateMs;
      this.#readMs = this.#server.isCalm ? atMs : Math.max(this.#readMs, this.#connection.cutUntilMs, atMs);
      this.#arrive(round, () => this.#reader.record(bytes, sequence));
    }
    if (!this.#isCaughtUp) this.#catchUp(round);
  }

  #catchUp(round: number): void {
    this.#isCaughtUp = true;
    const isEmpty = this.#server.last < this.#server.first;
    const youngMs = isEmpty ? Math.max(0, SILENCE_MS - this.#server.ageMs) : 0;
    const doubtMs = this.#isStrange ? SILENCE_MS : youngMs;
    this.#isStrange = false;
    this.#arrive(round, () => this.#reader.caughtUp(doubtMs));
  }

  /** As the process sees it: while it stands still, it reads nothing. Whatever arrives when, the order stays. */
  #arrive(round: number, act: () => void): void {
    const { clock } = this.#server;
    this.#arriving.push(() => round === this.#round && act());
    const read = (): void => {
      do this.#arriving.shift()?.();
      while (this.#server.isCalm && this.#arriving.length > 0);
    };
    clock.setTimeout(() => this.#host.clock.setTimeout(read, 0), Math.max(0, this.#readMs - clock.now()));
  }

  #beginAnewAfter(delayMs: number, reason: string): void {
    this.#host.clock.setTimeout(() => {
      if (!this.#isBroken || !this.#server.readers.has(this)) return;
      this.#round++;
      this.#isBroken = this.#isCaughtUp = false;
      this.#stream = this.#server.stream;
      this.#next = this.#server.first;
      this.#reader.reset(reason);
      this.#readOn();
    }, delayMs);
  }
}

function delayOf(kind: number, size: number): number {
  if (kind < 0.995) return 1 + size * 3;
  return size * (kind < 0.9995 ? 1_500 : 25_000);
}
