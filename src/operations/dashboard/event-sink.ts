/** Server-sent events to one browser. Who awaits `send` writes no faster than the browser reads. */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { pipeline, type Writable } from "node:stream";
import { constants, createBrotliCompress, createGzip } from "node:zlib";
import { SharedListeners } from "../../base/shared-listeners.js";
import { readingRedactor } from "../observe/redaction.js";
import { chooseEncoding } from "./http.js";
import { PULSE_MS } from "./wire.js";

/** Each event is flushed. Brotli makes rows a third as large as gzip does, but browsers take it only over TLS and from localhost. */
const PACKERS = {
  br: () =>
    createBrotliCompress({ flush: constants.BROTLI_OPERATION_FLUSH, params: { [constants.BROTLI_PARAM_QUALITY]: 4 } }),
  gzip: () => createGzip({ flush: constants.Z_SYNC_FLUSH, level: 1 }),
};

export class EventSink {
  /** Aborts when the browser has gone, or the response was ended. */
  readonly closed: AbortSignal;
  readonly #out: Writable;

  constructor(response: ServerResponse) {
    this.#out = packedInto(response);
    this.closed = closeOf(response);
    // The last two keep compressing middleware and nginx from holding events back.
    response.writeHead(200, {
      "content-type": "text/event-stream",
      "cache-control": "no-store, no-transform",
      "x-accel-buffering": "no",
    });
    if (this.closed.aborted) return;
    const pulse = (): void => void (this.#out.writableNeedDrain || this.#write(":"));
    const timer = setInterval(pulse, PULSE_MS).unref();
    this.closed.addEventListener("abort", () => clearInterval(timer));
    pulse();
  }

  /** Never rejects. */
  async send(data: unknown): Promise<void> {
    if (this.#write(`data: ${JSON.stringify(data, readingRedactor())}`)) return;
    await once(this.#out, "drain", { signal: this.closed }).catch(() => {});
  }

  /** Ends the response after all that was sent. */
  end(): void {
    this.#out.end();
  }

  #write(line: string): boolean {
    return this.#out.writableEnded || this.#out.destroyed || this.#out.write(`${line}\n\n`);
  }
}

function packedInto(response: ServerResponse): Writable {
  const encoding = chooseEncoding(response, ["br", "gzip"]);
  if (encoding === undefined) return response;
  const packer = PACKERS[encoding]();
  pipeline(packer, response, () => {});
  return packer;
}

const closings = new SharedListeners<Socket>(new WeakMap(), (socket, listener) => {
  socket.once("close", listener);
  return () => socket.off("close", listener);
});

/** A response that waits behind another one on its connection is never told that the connection has closed. */
function closeOf(response: ServerResponse): AbortSignal {
  const { socket } = response.req;
  if (response.destroyed || socket.destroyed) return AbortSignal.abort();
  const closed = new AbortController();
  const close = (): void => closed.abort();
  response.once("close", close);
  if (response.socket === null) closed.signal.addEventListener("abort", closings.once(socket, close));
  return closed.signal;
}
