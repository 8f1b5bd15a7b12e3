/**
 * Reads the option `send`, and closes it. An iterator that waits for its next chunk would close only after that chunk, so
 * the streams of Node.js and of the web are closed by their own means.
 */
import { Duplex, finished, PassThrough, Readable, Transform } from "node:stream";
import { propertyOf } from "../base/mishaps.js";

/** It has no `return`, because the stream's end closes it, also while a loop waits for it. */
export interface SendSource extends AsyncIterable<unknown> {
  close(): unknown;
}

/** A Node.js stream that fails without a listener ends the process. Its iterator throws the error later all the same. */
export function guardSource(send: unknown): void {
  if (send instanceof Readable) send.on("error", () => {});
}

export function openSource(send: AsyncIterable<unknown>): SendSource {
  if (send instanceof ReadableStream) {
    const reader = send.getReader();
    return sourceOf({ next: () => reader.read() as Promise<IteratorResult<unknown>> }, () => reader.cancel());
  }
  if (send instanceof Readable && carriesAnswer(send)) return borrowed(send);
  const iterator = send[Symbol.asyncIterator]();
  return sourceOf(iterator, send instanceof Readable ? () => send.destroy() : () => iterator.return?.());
}

function sourceOf(iterator: AsyncIterator<unknown>, close: () => unknown): SendSource {
  return { [Symbol.asyncIterator]: () => ({ next: () => iterator.next() }), close };
}

/** A socket, or a server's request. To destroy it would cut off the answer that the caller is still writing. */
function carriesAnswer(send: Readable): boolean {
  if (send instanceof Duplex) return !(send instanceof Transform);
  return typeof propertyOf(send, "method") === "string" && propertyOf(send, "socket") !== undefined;
}

/** Reads a copy. What arrives after the close is discarded, so that the peer can finish and read its answer. */
function borrowed(send: Readable): SendSource {
  const copy = send.pipe(new PassThrough({ objectMode: true, highWaterMark: 1 }).on("error", () => {}));
  const forget = finished(send, { writable: false }, (error) => error && copy.destroy(error));
  return sourceOf(copy[Symbol.asyncIterator](), () => {
    forget();
    send.unpipe(copy).resume();
    copy.destroy();
  });
}
