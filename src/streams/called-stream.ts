/** The caller's side of one stream, from its opening call to the end that frees its handler. */
import { captureContext } from "../base/async-context.js";
import { whenAborted } from "../base/async/abort.js";
import { CommandError } from "../base/errors.js";
import { CANCELLED } from "../tree/calls/call-entry.js";
import { completed, type Outcome, uncompleted } from "../tree/calls/call.js";
import type { Dispatch, DispatchTaker } from "../tree/node/caller/dispatch.js";
import { beginCall, endCall, withHeaders } from "../tree/node/caller/measured-calls.js";
import type { PreparedCall, Uncompleted } from "../tree/node/caller/prepared-call.js";
import type { RoutableCall } from "../tree/node/caller/shortcuts.js";
import type { OwnCalls } from "../tree/node/core/own-calls.js";
import type { Measured } from "../tree/node/options/instruments.js";
import { decodeOrNull, UNDEFINED_PAYLOAD } from "../tree/protocol/payloads/payload.js";
import type { CallerEnd, CallerLink } from "./caller-link.js";
import type { CallerLinks } from "./caller-links.js";
import { decodeFailure, lost } from "./failure.js";
import { Inflow } from "./inflow.js";
import { Outflow } from "./outflow.js";
import { isTicket, type Part, type Ticket } from "./packet.js";
import { openSource, type SendSource } from "./send-source.js";

export interface StreamRequest {
  readonly path: string;
  readonly call: PreparedCall;
  readonly send: AsyncIterable<unknown> | undefined;
  readonly signal: AbortSignal | undefined;
}

const NO_TICKET = uncompleted(
  "failed",
  "CONTRACT_MISMATCH",
  "its handler is no async generator, and has run as a call",
);

export class CalledStream implements CallerEnd, DispatchTaker {
  number = 0;
  readonly outflow = new Outflow(this);
  readonly inflow = new Inflow(this);
  /** The user's `send` runs in the asynchronous context of the user's loop. */
  readonly #asCaller = captureContext();
  readonly #links: CallerLinks;
  readonly #request: StreamRequest;
  readonly #ownCalls: OwnCalls;
  readonly #measured: Measured | undefined;
  #forgetSignal: () => void = () => {};
  /** Null unless the opening call is in flight. */
  #opening: Dispatch | null = null;
  #commandId = "";
  #route: RoutableCall["route"] = null;
  #link: CallerLink | null = null;
  #notice: Pick<Part, "open" | "close"> = {};
  #source: SendSource | null = null;
  #isOver = false;

  /** Makes the opening call. @throws as `call` does for a node that does not run */
  constructor(links: CallerLinks, request: StreamRequest) {
    const { core, caller } = links.node;
    const { path, call, signal } = request;
    this.#links = links;
    this.#request = request;
    caller.requireStarted();
    this.#measured = beginCall(core, "call", call, path);
    this.#ownCalls = core.ownCalls;
    this.#count(1);
    const dispatch = caller.dispatchTo(
      path,
      { ...withHeaders(core, call, path, this.#measured), isMeasured: true },
      this,
    );
    this.#opening = dispatch;
    this.#commandId = dispatch.id;
    if (signal !== undefined) this.#forgetSignal = whenAborted(signal, () => this.abort({ error: signal.reason }));
    caller.start(dispatch, signal);
  }

  get windowBytes(): number {
    return this.#links.windowBytes;
  }

  get chunkBytesMax(): number {
    return this.#link?.multiplexer.chunkBytesMax ?? 0;
  }

  hasNews(): void {
    this.#link?.multiplexer.noteNews(this);
  }

  takeNotice(): Pick<Part, "open" | "close"> {
    const notice = this.#notice;
    this.#notice = {};
    return notice;
  }

  completed(value: unknown, { route }: Dispatch): void {
    this.#opening = null;
    this.#route = route;
    if (!isTicket(value)) return this.fail(NO_TICKET);
    this.#join(value);
    void this.#asCaller(() => this.#send());
  }

  uncompleted(status: Uncompleted, error: CommandError, { content, route }: Dispatch): void {
    this.#opening = null;
    this.#route = route;
    this.#links.node.caller.tellUndelivered(content.name, status, error);
    this.inflow.finish({ error });
    this.#end(uncompleted(status, error.code, error.message));
  }

  /** A ticket has crossed the cancellation. Its stream would keep a slot until the handler's node has missed the caller. */
  answeredLate({ output }: Outcome): void {
    const ticket = decodeOrNull(output);
    if (!isTicket(ticket) || this.#link !== null || this.#links.node.core.isOver) return;
    this.#join(ticket);
    this.#leave();
  }

  ended(failure: Uint8Array | undefined): void {
    if (failure !== undefined) return this.fail(decodeFailure(failure));
    this.inflow.finish({});
    this.#end(completed(UNDEFINED_PAYLOAD));
  }

  overrun(): void {
    this.fail(lost("the handler has sent more than the stream's window allows"));
  }

  /** The loop throws after the chunks that have arrived. */
  fail(outcome: Outcome): void {
    const { path, call } = this.#request;
    const { status, code, message, handlerCode, retryable, details } = outcome;
    const told = { message, handlerCode, retryable, details: decodeOrNull(details) };
    const about = { path, name: call.name, commandId: this.#commandId };
    const error = new CommandError({
      status: status as Uncompleted,
      code: code || "HANDLER_FAILED",
      ...about,
      ...told,
    });
    this.inflow.finish({ error });
    this.#end(outcome);
  }

  /** The loop ends at once, with the error if there is one. */
  abort(end: { readonly error?: unknown }): void {
    this.inflow.abort(end);
    this.#end(CANCELLED);
    this.#opening?.abort();
  }

  #join(ticket: Ticket): void {
    this.#link = this.#links.linkFor(ticket);
    this.number = this.#link.add(this);
    this.#notice = { open: ticket.ftStream };
    this.hasNews();
  }

  #leave(): void {
    this.#link?.delete(this);
    this.#notice = { ...this.#notice, close: true };
    this.hasNews();
  }

  /** The handler must not take a source that has failed for one that has ended, so its stream is cancelled. */
  async #send(): Promise<void> {
    const { send } = this.#request;
    const fail = (error: unknown): void => (this.#isOver ? undefined : this.abort({ error }));
    try {
      this.#source = send === undefined ? null : openSource(send);
      if (this.#source !== null) await this.outflow.read(this.#source, null, fail);
      if (!this.#isOver) this.#source = null;
      this.outflow.finish();
    } catch (error) {
      this.#source = null;
      fail(error);
    }
  }

  #end(outcome: Outcome): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#forgetSignal();
    this.outflow.stop();
    this.#leave();
    this.#count(-1);
    if (this.#measured !== undefined) endCall(this.#measured, outcome, this.#route);
    this.#asCaller(() => this.#closeSource()).catch((error: unknown) =>
      this.#links.node.core.complain("closing the option send", error),
    );
  }

  async #closeSource(): Promise<void> {
    const { send } = this.#request;
    const isUnread = this.#link === null && send !== undefined;
    await (isUnread ? openSource(send) : this.#source)?.close();
  }

  /** A stop waits for a stream as it does for a call. */
  #count(change: 1 | -1): void {
    this.#links.streamCount += change;
    this.#ownCalls.underWay += change;
    if (this.#request.signal === undefined) this.#ownCalls.withoutSignal += change;
  }
}
