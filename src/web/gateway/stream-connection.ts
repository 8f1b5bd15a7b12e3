/**
 * One browser's server-sent event stream, which carries all its actors.
 *
 * GW7. Nothing is queued for a browser that does not read. It continues from the feeds when it reads again.
 * GW8. A stream goes on only while `authenticate` keeps returning the same user, in time, and never beyond `streamAgeMaxMs`.
 */
import { AsyncResource } from "node:async_hooks";
import { withDeadline } from "../../base/async/deadline.js";
import { type Heartbeat, HEARTBEAT_MS, type WatchRequest } from "../browser/wire.js";
import { type GatewayContext, identify } from "./context.js";
import type { ResponseStream, Sink } from "./exchange.js";
import { readerStartOf } from "./reader-start.js";
import type { Visitor } from "./served-kind.js";
import { WatchedActor, type WatchPort } from "./watched-actor.js";

export interface StreamRequest {
  readonly request: Request;
  readonly visitor: Visitor;
  readonly watch: WatchRequest;
  /** The wall time at which the gateway got the request. */
  readonly arrivedAtMs: number;
}

const COMMENT = ":\n\n";
/** A poll does not wait longer for an actor that is slow to load. The next poll finds it loaded. */
const POLL_WAIT_MS = 1_000;

export class StreamConnection implements ResponseStream, WatchPort {
  readonly context: GatewayContext;
  readonly isPoll: boolean;
  readonly takesNotices: boolean;
  visitor: Visitor;
  readonly #request: Request;
  readonly #scope = new AsyncResource("fractal-tree.GatewayStream");
  readonly #actors: readonly WatchedActor[];
  readonly #onClose: (connection: StreamConnection) => void;
  /** The actors that may have frames, in the order of their turns. */
  readonly #waiting = new Set<WatchedActor>();
  /** When a poll was last seen waiting for `allow`. */
  #checkingAtMs: number;
  #sink: Sink | null = null;
  #isClosed = false;
  #blockedAtMs: number | null = null;
  #heartbeatAtMs: number;
  #recheckAtMs: number;
  readonly #endAtMs: number;

  constructor(
    context: GatewayContext,
    { request, visitor, watch, arrivedAtMs }: StreamRequest,
    onClose: (connection: StreamConnection) => void,
  ) {
    this.context = context;
    this.visitor = visitor;
    this.isPoll = watch.once;
    this.#request = request;
    this.#onClose = onClose;
    this.takesNotices = watch.sentAtMs !== undefined;
    this.#actors = watch.actors.map(
      (target, index) => new WatchedActor(this, index, target, readerStartOf(target, arrivedAtMs, watch.sentAtMs)),
    );
    const nowMs = context.clock.now();
    this.#checkingAtMs = nowMs;
    this.#heartbeatAtMs = nowMs + HEARTBEAT_MS;
    this.#recheckAtMs = nowMs + context.settings.recheckMs;
    // The streams that began together after a deploy do not end together.
    this.#endAtMs = nowMs + context.settings.streamAgeMaxMs * (1 - context.random() / 4);
  }

  open(sink: Sink): void {
    if (this.#isClosed) return sink.end();
    this.#sink = sink;
    this.#write(COMMENT);
    for (const actor of this.#actors) void actor.check();
  }

  inContext<Result>(work: () => Result): Result {
    return this.#scope.runInAsyncScope(work);
  }

  wake(actor: WatchedActor): void {
    if (this.#blockedAtMs === null) this.#send(actor);
    else this.#waiting.add(actor); // GW7
    this.#endPoll();
  }

  drained(): void {
    if (this.#blockedAtMs === null) return;
    this.#blockedAtMs = null;
    for (const actor of this.#waiting) {
      if (this.#blockedAtMs !== null) break;
      this.#waiting.delete(actor);
      this.#send(actor);
    }
    this.#endPoll();
  }

  tick(nowMs: number): void {
    const isStalled = nowMs - (this.#blockedAtMs ?? nowMs) >= this.context.settings.stallTimeoutMs;
    if (isStalled || this.#isOverduePoll(nowMs) || this.#sink?.mustEnd === true) return this.close();
    if (nowMs >= this.#endAtMs) return this.#renew(); // GW8
    for (const actor of this.#actors) actor.tick(nowMs);
    if (nowMs >= this.#heartbeatAtMs && this.#blockedAtMs === null) {
      this.#heartbeatAtMs = nowMs + HEARTBEAT_MS;
      this.#heartbeat();
    }
    if (this.isPoll && this.#blockedAtMs === null) return;
    if (nowMs >= this.#recheckAtMs) void this.#recheck();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.isPoll) for (const actor of this.#actors) actor.reportIfBehind();
    for (const actor of this.#actors) actor.close();
    this.#sink?.end();
    this.#sink = null;
    this.#onClose(this);
  }

  #renew(): void {
    if (this.#blockedAtMs === null && !this.isPoll) this.#heartbeat({ isLast: true });
    this.close();
  }

  #heartbeat(fields: Pick<Heartbeat, "isLast"> = {}): void {
    const heartbeat: Heartbeat = { atMs: Math.floor(this.context.clock.wallNow()), ...fields };
    this.#write(this.takesNotices ? `data: ${JSON.stringify(heartbeat)}\n\n` : COMMENT);
  }

  #send(actor: WatchedActor): void {
    for (let text = actor.take(); text !== ""; text = actor.take()) {
      if (!this.#write(text)) return void this.#waiting.add(actor);
    }
  }

  #write(text: string): boolean {
    if (this.#sink?.write(text) === true) return true;
    this.#blockedAtMs = this.context.clock.now();
    return false;
  }

  /** A poll waits for `allow`, which every later poll would have to run again. */
  #isOverduePoll(nowMs: number): boolean {
    if (!this.isPoll || this.#blockedAtMs !== null) return false;
    if (this.#actors.some(({ isChecking }) => isChecking)) this.#checkingAtMs = nowMs;
    return nowMs - this.#checkingAtMs >= POLL_WAIT_MS;
  }

  #endPoll(): void {
    if (this.isPoll && this.#blockedAtMs === null && this.#actors.every(({ isAnswered }) => isAnswered)) this.close();
  }

  /** If the credentials have expired, the browser reconnects with new ones. */
  async #recheck(): Promise<void> {
    const { clock, settings, reporter } = this.context;
    this.#recheckAtMs = Infinity;
    try {
      const wait = { clock, what: "authenticate" };
      const visitor = await withDeadline({ timeoutMs: settings.timeoutMs }, wait, () =>
        this.inContext(() => identify(settings, this.#request)),
      );
      if (this.#isClosed || visitor.userId !== this.visitor.userId) return this.close(); // GW8
      this.visitor = visitor;
      this.#recheckAtMs = clock.now() + settings.recheckMs;
      for (const actor of this.#actors) void actor.check();
    } catch (thrown) {
      reporter.reject(thrown, "watch");
      this.close();
    }
  }
}
