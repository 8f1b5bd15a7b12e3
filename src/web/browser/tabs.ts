/**
 * Decides whether this tab may keep a stream open. A browser opens six HTTP/1.1 connections to a host for all its tabs,
 * so six streams would block every other request. The visible tabs that were used last get a stream; the others poll.
 */

/** The few members of the DOM that are used here. Node has none of them. */
interface Page extends Partial<EventTarget> {
  readonly document?: EventTarget & { readonly hidden: boolean };
}

/** A tab's id, and when it was used last. 0 means that it needs no stream. */
type Claim = readonly [id: number, usedAtMs: number];

export const POLL_MS = 1_000;
const HIDDEN_POLL_MS = 5_000;

export class Tabs {
  /** The pause between polls in milliseconds, or 0 if this tab may stream. */
  pollMs = 0;
  readonly #page = globalThis as Page;
  readonly #id = Math.random();
  /** The tabs that were used after this one. */
  readonly #newer = new Set<number>();
  readonly #streamsMax: number;
  readonly #changed: () => void;
  #channel: InstanceType<typeof BroadcastChannel> | undefined;
  #usedAtMs = 0;

  /** Calls `changed` when the client should connect again at once. */
  constructor(streamsMax: number, signal: AbortSignal, changed: () => void) {
    this.#streamsMax = streamsMax;
    this.#changed = changed;
    const page = this.#page;
    if (page.document === undefined || typeof BroadcastChannel === "undefined") return;
    const channel = (this.#channel = new BroadcastChannel("fractal-tree"));
    channel.addEventListener("message", (message) => this.#hear((message as unknown as { data: Claim }).data));
    page.document.addEventListener("visibilitychange", () => this.activate(), { signal });
    for (const type of ["focus", "pageshow"]) page.addEventListener?.(type, () => this.activate(), { signal });
    page.addEventListener?.("pagehide", () => this.#claim(0), { signal });
    page.addEventListener?.("online", changed, { signal });
    signal.addEventListener("abort", () => {
      this.#claim(0);
      channel.close();
      this.#channel = undefined;
    });
  }

  /** Takes a stream, unless the tab is hidden. */
  activate(): void {
    if (this.#channel === undefined) return;
    this.#newer.clear();
    this.#claim(this.#page.document?.hidden === true ? 0 : Date.now() + this.#id);
    this.#decide();
  }

  #claim(usedAtMs: number): void {
    this.#usedAtMs = usedAtMs;
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a BroadcastChannel takes none
    this.#channel?.postMessage([this.#id, usedAtMs] satisfies Claim);
  }

  #hear([id, usedAtMs]: Claim): void {
    if (usedAtMs > this.#usedAtMs) this.#newer.add(id);
    else this.#newer.delete(id);
    this.#decide();
  }

  #decide(): void {
    const pollMs = this.#usedAtMs === 0 ? HIDDEN_POLL_MS : this.#newer.size >= this.#streamsMax ? POLL_MS : 0;
    if (pollMs === this.pollMs) return;
    this.pollMs = pollMs;
    this.#changed();
  }
}
