/**
 * Holds a child's `shutdown.stop` back while earlier calls wait for a full link. Otherwise the stop would overtake them,
 * and the child would reject them although they were made first.
 *
 * DST1. The stop waits for at most half of its time, and only while the calls can cross by then at the link's rate.
 * DST2. Calls that are made after the stop do not delay it.
 */
import type { OutgoingCall } from "../../calls/call-entry.js";
import { HEADER_BYTES } from "../../session/link-backlog.js";
import type { NodeCore } from "../core/core.js";

export interface StoppingLink {
  /** The calls that wait only because the link is full. */
  readonly callsBehindFullLink: readonly OutgoingCall[];
  readonly channel: { readonly bytesPerSecond: number } | null;
}

const POLL_MS = 50;

export class DelayedStop {
  readonly #core: NodeCore;
  readonly #link: StoppingLink;
  readonly #earlierIds: ReadonlySet<string>;
  #latestAtMs = Infinity;
  #cancelPoll: (() => void) | null = null;

  constructor(core: NodeCore, link: StoppingLink) {
    this.#core = core;
    this.#link = link;
    this.#earlierIds = new Set(link.callsBehindFullLink.map(({ id }) => id)); // DST2
  }

  /** Calls `send` now or later, with the time that is left then. It replaces a stop that is still held back. */
  request(remainingMs: number, send: (remainingMs: number) => void): void {
    const core = this.#core;
    const nowMs = core.now();
    this.cancel();
    this.#latestAtMs = Math.min(this.#latestAtMs, nowMs + remainingMs / 2);
    if (core.isOver || !this.#hasCallsThatFit(this.#latestAtMs - nowMs)) {
      this.#latestAtMs = -Infinity;
      return send(remainingMs);
    }
    const leftMs = (): number => Math.max(0, Math.floor(nowMs + remainingMs - core.now()));
    this.#cancelPoll = core.wait(() => this.request(leftMs(), send), POLL_MS);
  }

  cancel(): void {
    this.#cancelPoll?.();
    this.#cancelPoll = null;
  }

  #hasCallsThatFit(withinMs: number): boolean {
    if (withinMs <= 0) return false;
    const { callsBehindFullLink, channel } = this.#link;
    const earlier = callsBehindFullLink.filter(({ id }) => this.#earlierIds.has(id));
    const bytes = earlier.reduce((sum, { content }) => sum + HEADER_BYTES + content.input.length, 0);
    const fittingBytes = ((channel?.bytesPerSecond ?? 0) * withinMs) / 1_000;
    return bytes > 0 && bytes <= fittingBytes; // DST1
  }
}
