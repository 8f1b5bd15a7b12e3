/**
 * Writes to this process's standard output or error without blocking, however slow the reader is.
 *
 * Node makes a pipe non-blocking once, but all processes that inherit the pipe share that flag, and each spawn with
 * `stdio: "inherit"` clears it. The next write to a full pipe would then stop the event loop. So the flag is set again.
 */
import { writeSync } from "node:fs";
import type { Readable } from "node:stream";
import type { Worker } from "node:worker_threads";
import { setTimeout as sleep } from "node:timers/promises";
import { codeOf } from "../base/mishaps.js";
import { ignoreErrors, setBlocking, STALLED_MS, type StandardStream } from "../base/stream-handles.js";

const RETRY_MAX_MS = 20;

/** Call it after the start and after the exit of a process that inherits this one's output. */
export function keepOutputNonBlocking(): void {
  for (const stream of [process.stdout, process.stderr]) if (!stream.isTTY) setBlocking(stream, false);
}

const threadOutputs = new WeakSet<Readable>();

/**
 * Node pipes a thread's output into this process's. If that is closed, the pipe throws the error of any write, even of
 * a `console.log`, and then leaves the thread's output to pile up.
 */
export function tolerateClosedOutput(worker: Worker): void {
  for (const name of ["stdout", "stderr"] as const) {
    const stream = process[name];
    threadOutputs.add(worker[name]);
    ignoreErrors(stream);
    if (!stream.listeners("unpipe").includes(discardThreadOutput)) stream.on("unpipe", discardThreadOutput);
  }
}

function discardThreadOutput(source: Readable): void {
  if (threadOutputs.has(source)) process.nextTick(() => source.resume());
}

/** Resolves when the bytes are written, or lost because the output is closed. */
export async function writeWithoutBlocking(stream: StandardStream, bytes: Buffer): Promise<void> {
  const beganAtMs = performance.now();
  let written = tryWrite(stream, bytes);
  // A write that waits inside the stream could not be given up, and would keep this process alive.
  while (written === "full") {
    const waitedMs = performance.now() - beganAtMs;
    await sleep(Math.min(waitedMs, RETRY_MAX_MS), undefined, { ref: waitedMs < STALLED_MS });
    written = tryWrite(stream, bytes);
  }
  // The stream keeps this process's own lines behind the rest.
  if (written < bytes.length) await writeToStream(stream, bytes.subarray(written));
  if (stream.isTTY) setBlocking(stream, true);
}

/** Returns the number of bytes written, which is 0 if they have to go through the stream. */
function tryWrite(stream: StandardStream, bytes: Buffer): number | "full" {
  const isNonBlocking = setBlocking(stream, false);
  const isIntercepted = Object.hasOwn(stream, "write");
  if (!isNonBlocking || isIntercepted || stream.writableLength > 0) return 0;
  try {
    return writeSync(stream.fd, bytes);
  } catch (error) {
    return codeOf(error) === "EAGAIN" ? "full" : 0;
  }
}

function writeToStream(stream: StandardStream, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    stream.write(bytes, (error) => {
      // As with console.log, a closed output does not crash this process.
      if (error) ignoreErrors(stream);
      resolve();
    });
    // A replaced `write` may never call back.
    if (Object.hasOwn(stream, "write")) resolve(untilDrained(stream));
  });
}

async function untilDrained(stream: StandardStream): Promise<void> {
  while (stream.writableLength > 0) await sleep(1, undefined, { ref: false });
}
