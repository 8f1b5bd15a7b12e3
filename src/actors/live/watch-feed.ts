/** The caller's side of a watch session: one long poll to a replica, for all actors that are watched there. */
import { runDetached } from "../../base/async-context.js";
import { codeOf } from "../../base/mishaps.js";
import { type LiveClient, mayPass } from "./client.js";
import { POLL, type PollRequest, WATCH, type WatchedChange, type WatchRequest, type WatchTarget } from "./messages.js";

/** Gets null if the session is lost. */
export type FeedListener = (change: WatchedChange | null) => void;

const POLL_MAX_MS = 5_000;

export class WatchFeed {
  readonly #client: LiveClient;
  readonly #path: string;
  readonly #session: string;
  readonly #onClosed: () => void;
  readonly #listeners = new Map<number, FeedListener>();
  #holdMs: number;
  /** Since when polls are rejected as `DRAINING`; null after an answer. */
  #drainingSinceMs: number | null = null;
  #watchers = 0;
  #isPolling = false;
  #isClosed = false;

  /** The replica holds a poll for `firstHoldMs` at first, and four times as long after each empty answer. */
  constructor(
    client: LiveClient,
    path: string,
    session: string,
    onClosed: () => void,
    firstHoldMs: number = POLL_MAX_MS,
  ) {
    this.#client = client;
    this.#path = path;
    this.#session = session;
    this.#onClosed = onClosed;
    this.#holdMs = firstHoldMs;
  }

  /** Returns the function that ends the watch. If the actor is not there, the listener gets null or `onError` the reason. */
  watch(target: WatchTarget, listener: FeedListener, onError: (error: unknown) => void): (hasEnded: boolean) => void {
    const watcher = ++this.#watchers;
    const request = (isWanted: boolean): Promise<boolean> => {
      const input: WatchRequest = { ...target, session: this.#session, watcher, isWanted };
      const isPointless = (): boolean => this.#isClosed || (isWanted && !this.#listeners.has(watcher));
      return this.#client.inTurn(this.#path, async () => !isPointless() && this.#client.call(this.#path, WATCH, input));
    };
    this.#listeners.set(watcher, listener);
    const begun = request(true).then(
      (isThere) => (isThere ? void runDetached(() => this.#poll()) : listener(null)),
      onError,
    );
    return (hasEnded) => {
      this.#listeners.delete(watcher);
      if (!hasEnded) begun.then(() => request(false)).catch(() => {});
      if (this.#listeners.size === 0 && !this.#isPolling) this.#close();
    };
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const client = this.#client;
    for (let after = 0, failures = 0; this.#listeners.size > 0 && !client.ended.aborted;) {
      // A replica that has died is to be noticed before the root gives it up.
      const waitMs =
        failures > 0 ? 0 : Math.min(this.#holdMs, Math.ceil(client.core.options.failureDetector.deadMs / 2));
      const changes = await this.#ask({ session: this.#session, after, waitMs });
      if (changes === null) break;
      if (changes === "failed") {
        await client.pause(failures++);
        continue;
      }
      failures = 0;
      this.#drainingSinceMs = null;
      if (changes.length === 0) this.#holdMs = Math.min(4 * this.#holdMs, POLL_MAX_MS);
      after = changes.at(-1)?.position ?? after;
      for (const change of changes) this.#listeners.get(change.watcher)?.(change);
      // A reader gets a turn between two answers, so that a burst does not overflow its buffer.
      await new Promise<void>((resolve) => client.core.options.clock.defer(resolve));
    }
    this.#close();
  }

  /** Resolves with null if the session is over. After a failure, it goes on for as long as the root lists the replica. */
  async #ask(request: PollRequest): Promise<readonly WatchedChange[] | "failed" | null> {
    const client = this.#client;
    try {
      return await client.call(this.#path, POLL, request, { holdMs: request.waitMs });
    } catch (error) {
      if (!mayPass(error) || this.#isDrained(error)) return null;
      const hosts = await client.locator.hosts().catch(() => [this.#path]);
      return hosts.includes(this.#path) ? "failed" : null;
    }
  }

  /** A drained replica never answers again. A stopping root on the way rejects a poll alike, but only briefly. */
  #isDrained(error: unknown): boolean {
    if (codeOf(error) !== "DRAINING") return false;
    const { core } = this.#client;
    this.#drainingSinceMs ??= core.now();
    return core.now() - this.#drainingSinceMs >= core.options.failureDetector.deadMs;
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#onClosed();
    for (const listener of this.#listeners.values()) listener(null);
  }
}
