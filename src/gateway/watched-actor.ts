/** One actor in one browser's stream: checks the permission, joins the actor's feed, and writes its frames. */
import type { ActorView } from "../actors/kind/views.js";
import { withDeadline } from "../async/deadline.js";
import { encode } from "../browser/codec.js";
import type { WatchTarget } from "../browser/wire.js";
import type { GatewayContext } from "./context.js";
import { FeedReader, type FrameWriter } from "./feed-reader.js";
import { Rejection } from "./rejection.js";
import { kindOf, type ServedKind, type Visitor } from "./served-kind.js";

export interface WatchPort {
  readonly context: GatewayContext;
  readonly visitor: Visitor;
  readonly isPoll: boolean;
  /** Runs work in the asynchronous context of the stream's request, where the user's functions may look for a session. */
  inContext<Result>(work: () => Result): Result;
  /** The actor may have frames to send. */
  wake(actor: WatchedActor): void;
}

export class WatchedActor implements FrameWriter {
  /** Whether the last check has failed for a reason that may pass. */
  needsRetry = false;
  isChecking = false;
  readonly #port: WatchPort;
  readonly #prefix: string;
  readonly #wake = (): void => this.#port.wake(this);
  #target: WatchTarget;
  #reader: FeedReader | null = null;
  #rejection: Rejection | null = null;
  #pending = "";
  #isClosed = false;

  constructor(port: WatchPort, index: number, target: WatchTarget) {
    this.#port = port;
    this.#prefix = `data: {"actor":${index},`;
    this.#target = target;
  }

  get isAnswered(): boolean {
    return this.#rejection !== null || this.#reader?.hasShownState === true;
  }

  /** Starts, continues or ends the watch, as `allow` decides now. Never rejects. */
  async check(): Promise<void> {
    if (this.isChecking) return;
    const { clock, settings, reporter, kinds } = this.#port.context;
    this.isChecking = true;
    this.needsRetry = false;
    try {
      const kind = kindOf(kinds, this.#target);
      const wait = { clock, what: `the permission to watch or create an actor of ${kind.actors.kind}` };
      await withDeadline({ timeoutMs: settings.timeoutMs }, wait, (deadline) =>
        this.#port.inContext(() => this.#admit(kind, deadline)),
      );
      this.#join(kind);
    } catch (thrown) {
      this.#reject(reporter.reject(thrown, kinds.has(this.#target.kind) ? this.#target.kind : "watch"));
    }
    this.isChecking = false;
  }

  /** Returns the next frames, or an empty string if there are none. */
  take(): string {
    const pending = this.#pending;
    this.#pending = "";
    return pending + (this.#reader?.take(this) ?? "");
  }

  close(): void {
    this.#isClosed = true;
    this.#leave();
  }

  frame(json: string): string {
    return `${this.#prefix}${json.slice(1)}\n\n`;
  }

  stateFrame(value: ActorView | Rejection): string {
    if (value instanceof Rejection) return this.frame(encode({ error: value.toWire() }));
    const { context, visitor, isPoll } = this.#port;
    const { kind, seen } = this.#target;
    if (isPoll && seen?.[0] === value.createdAtMs && seen[1] === value.revision) return "";
    try {
      const view = this.#port.inContext(() => (context.kinds.get(kind) as ServedKind).viewFor(visitor, value));
      return this.frame(encode({ view }));
    } catch (thrown) {
      return this.stateFrame(context.reporter.reject(thrown, kind));
    }
  }

  async #admit(kind: ServedKind, deadline: { readonly signal: AbortSignal }): Promise<void> {
    const { visitor } = this.#port;
    const { id, create } = this.#target;
    if (!(await kind.allows(visitor, id, "watch"))) throw new Rejection("FORBIDDEN"); // GW2
    if (create && !this.#isClosed) await kind.create(visitor, id, deadline.signal);
  }

  #join(kind: ServedKind): void {
    if (this.#isClosed || this.#reader !== null) return;
    const target = this.#target;
    const feed = this.#port.context.feedOf(kind, target.id);
    feed.join(this.#wake, target);
    this.#reader = new FeedReader(feed, target);
    this.#rejection = null;
    // A later check must neither bring back a deleted actor nor repeat the machine's events.
    this.#target = { ...target, create: false, seen: this.#port.isPoll ? target.seen : null };
    this.#wake();
  }

  #reject(rejection: Rejection): void {
    this.#leave();
    this.needsRetry = rejection.code === "UNAVAILABLE";
    if (this.#isClosed || this.needsRetry || this.#rejection?.code === rejection.code) return;
    this.#rejection = rejection;
    this.#pending = this.stateFrame(rejection);
    this.#wake();
  }

  #leave(): void {
    this.#reader?.feed.leave(this.#wake);
    this.#reader = null;
  }
}
