/**
 * The handler's side of one stream. It is the sequel of the opening call (`Executor.runSequel`), so it counts, is measured and
 * is waited for as a running handler is. The generator starts only when the caller has shown that it has the ticket.
 */
import { whenAborted } from "../base/async/abort.js";
import { PayloadTooLargeError, UnsupportedPayloadError } from "../base/errors.js";
import { toError } from "../base/mishaps.js";
import type { Outcome } from "../tree/calls/call.js";
import { contextOf } from "../tree/node/handlers/call-context.js";
import { type HandlerEnvironment, type Invocation, UnsendableResult } from "../tree/node/handlers/executor.js";
import type { GeneratorHandler } from "../tree/node/handlers/generator-handler.js";
import type { Meta } from "../tree/protocol/messages.js";
import { STREAM_HEADER } from "../tree/protocol/stream-names.js";
import { encodeFailure, lost } from "./failure.js";
import { Inflow } from "./inflow.js";
import type { Multiplexer, StreamEnd } from "./multiplexer.js";
import { Outflow } from "./outflow.js";

export interface ServedStreamPort {
  readonly windowBytes: number;
  /** Ends the handler's work with this outcome or error, and aborts its signal. */
  endSequel(sequel: Invocation, end: Outcome | Error): void;
}

export class ServedStream implements StreamEnd {
  number = 0;
  readonly outflow = new Outflow(this);
  readonly inflow = new Inflow(this);
  readonly #port: ServedStreamPort;
  #multiplexer: Multiplexer | null = null;
  /** Null unless the handler runs or waits for its start. */
  #sequel: Invocation | null = null;
  #start: () => void = () => {};

  constructor(port: ServedStreamPort) {
    this.#port = port;
  }

  get windowBytes(): number {
    return this.#port.windowBytes;
  }

  get chunkBytesMax(): number {
    return this.#multiplexer?.chunkBytesMax ?? 0;
  }

  hasNews(): void {
    this.#multiplexer?.noteNews(this);
  }

  async run(call: GeneratorHandler, opening: Invocation, sequel: Invocation, node: HandlerEnvironment): Promise<void> {
    this.#sequel = sequel;
    const { signal } = sequel;
    const started = new Promise<void>((resolve) => (this.#start = resolve));
    whenAborted(signal, () => {
      this.inflow.abort({ error: signal.reason });
      this.#start();
    });
    await started;
    if (signal.aborted) return;
    this.inflow.check = call.checkReceived;
    const context = contextOf({ ...invocationOf(opening, sequel), received: this.inflow }, node);
    await this.outflow.read(call.run(context), call.checkChunk, (error) => {
      const isUnsendable = error instanceof UnsupportedPayloadError || error instanceof PayloadTooLargeError;
      this.#port.endSequel(sequel, isUnsendable ? new UnsendableResult(error.message) : toError(error));
    });
  }

  open(multiplexer: Multiplexer, number: number): void {
    this.#multiplexer = multiplexer;
    this.number = number;
    this.#start();
    if (this.outflow.end !== undefined) this.hasNews();
  }

  /** Takes the outcome of the handler. */
  settle(outcome: Outcome): void {
    this.#sequel = null;
    this.outflow.finish(outcome.status === "completed" ? undefined : encodeFailure(outcome, this.chunkBytesMax));
    if (!this.inflow.hasEnded) this.inflow.finish({ error: new DOMException("the stream has ended", "AbortError") });
  }

  /** Ends the handler, and tells the caller. */
  fail(outcome: Outcome): void {
    if (this.#sequel !== null) this.#port.endSequel(this.#sequel, outcome);
  }

  /** Ends the handler, whose caller needs nothing more. */
  close(outcome: Outcome): void {
    this.outflow.stop();
    this.fail(outcome);
  }

  ended(): void {
    this.inflow.finish({});
  }

  overrun(): void {
    this.fail(lost("the caller has sent more than the stream's window allows"));
  }
}

/** The handler sees the id and the origin of the opening call. The calls that it makes must not inherit the stream's header. */
function invocationOf({ id, name, origin }: Invocation, sequel: Invocation): Invocation {
  const { signal, meta } = sequel;
  return { id, name, origin, signal, meta: withoutStreamHeader(meta), remainingMs: () => Infinity, progress: () => {} };
}

function withoutStreamHeader(meta: Meta | null): Meta | null {
  const others = Object.entries(meta ?? {}).filter(([name]) => name !== STREAM_HEADER);
  return others.length === 0 ? null : Object.fromEntries(others);
}
