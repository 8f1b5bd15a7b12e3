/**
 * Carries pino's lines and the standard error of a supervised thread to the main thread, which writes them. A line that
 * was posted outlives its thread, even a killed one, and the main thread can fetch it while the process exits.
 *
 * Node's own way keeps a thread's output in the thread until the main thread asks for more. And a thread that wrote to
 * the file descriptor would have to wait for a slow reader.
 */
import { isMainThread, MessageChannel, MessagePort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { outputTo, type StreamName } from "./bounded-output.js";
import { beforeExitFlush } from "./exit-flush.js";

type Line = string | Uint8Array;
type Posted = readonly [name: StreamName, line: Line];

/** The key of the port in `workerData`. A thread that the user starts may have a `logPort` of its own. */
export const LOG_PORT = "fractal-tree.logPort";

export interface LineOutput {
  write(line: Line): void;
}

export interface LineRelay {
  /** To be transferred to the thread as `workerData[LOG_PORT]`. */
  readonly logPort: MessagePort;
  /** Writes the remaining lines of a thread that has ended. */
  readonly close: () => void;
}

/** Returns where this thread's lines go, or null in a thread that the user has started. */
export function openLines(name: StreamName): LineOutput | null {
  if (isMainThread) return outputTo(name);
  const port = (workerData as { readonly [LOG_PORT]?: unknown } | null | undefined)?.[LOG_PORT];
  if (!(port instanceof MessagePort)) return null;
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, no window
  return { write: (line) => port.postMessage([name, line] satisfies Posted) };
}

/** Call this in a supervised thread. Node prints the warnings of the default log to `process.stderr` by itself. */
export function relayStandardError(): void {
  const output = openLines("stderr");
  if (output === null) return;
  // oxlint-disable-next-line no-underscore-dangle -- Node's documented name
  process.stderr._writev = (writes: readonly { chunk: Line; encoding: BufferEncoding }[], done) => {
    for (const { chunk, encoding } of writes) output.write(toLine(chunk, encoding));
    done();
  };
}

/** A view is copied, because a post would carry all the memory behind it. */
function toLine(chunk: Line, encoding: BufferEncoding): Line {
  if (typeof chunk !== "string") return new Uint8Array(chunk);
  return encoding === "utf8" ? chunk : new Uint8Array(Buffer.from(chunk, encoding));
}

/** Passes on the lines of a thread that is about to start. Returns null if this thread has no way to the main thread. */
export function relayLines(): LineRelay | null {
  const outputs = { stdout: openLines("stdout"), stderr: openLines("stderr") };
  if (outputs.stdout === null) return null;
  const { port1: port, port2: logPort } = new MessageChannel();
  const write = ([name, line]: Posted): void => outputs[name]?.write(line);
  const writeRest = (): void => {
    for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) write(next.message as Posted);
  };
  const cancel = beforeExitFlush(writeRest);
  port.on("message", write).unref();
  const close = (): void => {
    writeRest();
    cancel();
    port.close();
  };
  return { logPort, close };
}
