/**
 * Writes what waits in `process.stdout` and `process.stderr` when the process exits. Node queues output while a pipe is
 * full, and drops that queue at `process.exit()` or an uncaught error, so a slow reader would miss the lines that say why.
 *
 * pino's own destination does not serve: it waits for a stalled reader for ever, and its lines overtake the program's
 * other output, or land in the middle of it.
 */
// oxlint-disable no-underscore-dangle -- `_write` and `_writev` are Node's documented names
import { writeSync } from "node:fs";
import { handleOf, setBlocking, STALLED_MS, type StandardStream } from "../stream-handles.js";

interface Write {
  readonly chunk: string | Uint8Array;
  readonly encoding: BufferEncoding;
}

const RETRY_MS = 2;
/** Two copies of this package share a stream's backlog, so that no line is written twice. */
const BACKLOG = Symbol.for("fractal-tree.backlog");

const backlogs = new Map<StandardStream, Backlog>();
const lastWriters = new Set<() => void>();
let isListening = false;
/** Set once the process exits. One limit covers both streams and all later lines. */
let giveUpAtMs: number | null = null;

/** Call this before the first write of a log line to the stream. */
export function flushAtExit(stream: StandardStream): void {
  if (backlogs.has(stream) || handleOf(stream) === undefined) return;
  const backlog = (Reflect.get(stream, BACKLOG) as Backlog | undefined) ?? new Backlog(stream);
  Object.defineProperty(stream, BACKLOG, { value: backlog });
  backlogs.set(stream, backlog);
  listen();
}

/** Calls `write` at the exit, before earlier such functions and the flush. Returns the function that cancels this. */
export function beforeExitFlush(write: () => void): () => void {
  lastWriters.add(write);
  listen();
  return () => void lastWriters.delete(write);
}

/** Call this after a write that may come from a later listener of `exit`. */
export function flushIfExiting(): void {
  if (giveUpAtMs === null) return;
  for (const backlog of backlogs.values()) backlog.flush(giveUpAtMs);
}

/** For listeners of `exit` only. */
export function flushNow(): void {
  giveUpAtMs ??= performance.now() + STALLED_MS;
  flushIfExiting();
}

function listen(): void {
  if (isListening) return;
  isListening = true;
  process.on("exit", () => {
    for (const write of [...lastWriters].toReversed()) write();
    flushNow();
  });
}

/** The unwritten output of one stream: the rest of the writes that are in flight, and those that wait behind them. */
class Backlog {
  readonly #stream: StandardStream;
  /** Null if they began before this object was made. */
  #inFlight: readonly Write[] | null = null;
  /** How many of the waiting writes `flush` has taken. They stay in the stream, whose event loop has ended. */
  #takenCount = 0;

  /** A stream does not show the writes that it has handed to the system, so they are noted on their way. */
  constructor(stream: StandardStream) {
    this.#stream = stream;
    const write = stream._write.bind(stream);
    const writeAll = stream._writev?.bind(stream);
    stream._write = (chunk: Write["chunk"], encoding, done) => {
      write(chunk, encoding, done);
      this.#began([{ chunk, encoding }]);
    };
    if (writeAll === undefined) return;
    stream._writev = (writes, done) => {
      // Node replaces the entries of the list.
      const copy = [...writes];
      writeAll(writes, done);
      this.#began(copy);
    };
  }

  flush(deadlineMs: number): void {
    const waiting = (Reflect.get(this.#stream, "writableBuffer") ?? []) as readonly Write[];
    const bytes = Buffer.concat([this.#restInFlight(), bytesOf(waiting.slice(this.#takenCount))]);
    this.#inFlight = [];
    this.#takenCount = waiting.length;
    if (bytes.length > 0) writeUntil(this.#stream, bytes, deadlineMs);
  }

  get #queuedBytes(): number {
    return handleOf(this.#stream)?.writeQueueSize ?? 0;
  }

  #began(writes: readonly Write[]): void {
    this.#inFlight = this.#queuedBytes > 0 ? writes : [];
  }

  #restInFlight(): Buffer {
    if (this.#queuedBytes === 0) return Buffer.alloc(0);
    // The line that was cut off must not swallow the next one.
    if (this.#inFlight === null) return Buffer.from("\n");
    return bytesOf(this.#inFlight).subarray(-this.#queuedBytes);
  }
}

function bytesOf(writes: readonly Write[]): Buffer {
  return Buffer.concat(
    writes.map(({ chunk, encoding }) => (typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk)),
  );
}

function writeUntil(stream: StandardStream, bytes: Buffer, deadlineMs: number): void {
  // Another process may have made the shared pipe blocking, and a blocked write cannot be given up.
  if (!setBlocking(stream, false)) return;
  const pause = new Int32Array(new SharedArrayBuffer(4));
  let written = 0;
  while (written < bytes.length && performance.now() < deadlineMs) {
    try {
      written += writeSync(stream.fd, bytes, written);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") return;
      Atomics.wait(pause, 0, 0, RETRY_MS);
    }
  }
}
