/**
 * The standard output of an attached program, as user code reads it.
 *
 * A pipe ends in the same way after a crash as after a whole answer, so a handler would return half a line as its result.
 * After a crash, the stream therefore stays open until its owner has failed the calls in flight.
 */
import type { ChildProcess } from "node:child_process";
import type { Socket } from "node:net";
import { PassThrough, type Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { setImmediate as nextIteration, setTimeout as sleep } from "node:timers/promises";

/** A program that still runs this long after the end of its output has closed that on purpose. */
const EXIT_WAIT_MS = 1_000;

export class AttachedOutput {
  readonly stream: PassThrough;
  readonly #pipe: Socket;
  readonly #copied: Promise<void>;

  constructor(pipe: Socket, child: ChildProcess, bufferBytes?: number) {
    this.stream = new PassThrough(bufferBytes === undefined ? {} : { readableHighWaterMark: bufferBytes });
    this.#pipe = pipe;
    // The program's exit reports a broken pipe.
    pipe.on("error", () => {});
    this.stream.on("error", () => {});
    this.stream.once("close", () => pipe.destroy());
    this.#copied = this.#copy(child);
  }

  /** Resolves when the reader has got all output. A program may answer a call just before it exits. */
  readToEnd(): Promise<void> {
    this.stream.resume();
    return this.#copied;
  }

  /** Lets this process exit, although a descendant of the program may still hold the pipe. */
  release(): void {
    this.#pipe.unref();
  }

  async #copy(child: ChildProcess): Promise<void> {
    const exited = new Promise((resolve) => child.once("exit", resolve));
    this.#pipe.pipe(this.stream, { end: false });
    await untilRead(this.#pipe);
    await Promise.race([exited, sleep(EXIT_WAIT_MS, undefined, { ref: false })]);
    // After a stall of this process, the timer fires before the exit is reported.
    await nextIteration();
    const hasCrashed = child.signalCode !== null || (child.exitCode ?? 0) !== 0;
    if (hasCrashed) return;
    this.stream.end();
    await untilRead(this.stream);
  }
}

function untilRead(stream: Readable): Promise<void> {
  return finished(stream, { writable: false }).catch(() => {});
}
