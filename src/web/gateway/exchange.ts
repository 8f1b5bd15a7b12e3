/** What the gateway needs from an HTTP server. Each adapter implements it. */

export interface Incoming {
  readonly request: Request;
  /** Reads the body as text, until the signal aborts. @throws Rejection */
  readBody(bytesMax: number, signal: AbortSignal): Promise<string>;
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** An adapter must call `open` on a stream, also if the browser has gone. */
  readonly body: string | ResponseStream | null;
}

export interface ResponseStream {
  /** Whether it ends as soon as it is up to date. */
  readonly isPoll: boolean;
  open(sink: Sink): void;
  /** The sink takes data again. */
  drained(): void;
  /** Ends the stream. The adapter calls it when the browser has gone. */
  close(): void;
}

export interface Sink {
  /** Whether the HTTP server has begun to close and waits for this response, or the connection is gone. */
  readonly mustEnd: boolean;
  /** Returns false if the caller should wait for `drained`. */
  write(text: string): boolean;
  /** Ends the response without waiting for a browser that does not read. */
  end(): void;
}
