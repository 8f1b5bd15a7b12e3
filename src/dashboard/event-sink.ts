/** Server-sent events to one browser. Who awaits `send` writes no faster than the browser reads. */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { pipeline, type Writable } from "node:stream";
import { constants, createBrotliCompress, createGzip } from "node:zlib";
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
    response.once("close", () => clearInterval(timer));
    pulse();
  }

  /** Never rejects. */
  async send(data: unknown): Promise<void> {
    if (this.#write(`data: ${JSON.stringify(data)}`)) return;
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

function closeOf(response: ServerResponse): AbortSignal {
  const closed = new AbortController();
  if (response.destroyed) closed.abort();
  else response.once("close", () => closed.abort());
  return closed.signal;
}
