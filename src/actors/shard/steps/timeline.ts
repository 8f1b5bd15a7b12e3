/**
 * Chooses what an actor applies next among its due timers, its stored messages and the results of its tasks and runs.
 *
 * TLN1. Timers, posts and results go in the order of their times: the deadline, the `post` call, and the end of the work.
 *       A message from another actor, and a result without a time, follow those that are due.
 * TLN2. Each of them waits until all that may be earlier is known. `catch-up.ts` finds that out.
 * TLN3. A stored reply that was sent before a deadline goes first, with the messages ahead of it. So a pause does not turn an
 *       answer into a timeout.
 */
import { isInvoked, MESSAGE_SERIAL, messageAtMs, retryOf, timerAtMs } from "../../../../machines/actors/progress.js";
import type { ShardContext } from "../context.js";
import type { HandoffResult } from "../handoffs/handoff-port.js";
import { hasReplyBefore } from "../messages/asks.js";
import { postedAtMs } from "../messages/messages.js";
import type { ActorRecord } from "./record.js";

/** What has to be read first: the services and the inbox of posts, or the messages that are stored beside the row. */
export type Gap = "catchUp" | "overflow";

export type Due =
  | { readonly type: "timer" }
  /** `place` is its index among the parked messages. `isUrgent`: a timer or a result waits behind it. */
  | { readonly type: "message"; readonly place: number; readonly isUrgent: boolean }
  | { readonly type: "result"; readonly result: HandoffResult }
  | { readonly type: "gap"; readonly gap: Gap };

interface Post {
  readonly place: number;
  readonly atMs: number;
}

const TIMER: Due = { type: "timer" };
const FIRST_MESSAGE: Due = { type: "message", place: 0, isUrgent: false };
const NO_POST: Post = { place: 0, atMs: Infinity };
const NO_RESULTS: readonly HandoffResult[] = [];

export class Timeline {
  readonly #context: ShardContext;
  readonly #hasOverflow: () => boolean;
  /** The actor has the posts that were committed by this time, and `#results` has the work that had ended. */
  #knownThroughMs = -Infinity;
  /** The earliest first. They stay until their commit, because a step may be rolled back. */
  #results = NO_RESULTS;

  constructor(context: ShardContext, hasOverflow: () => boolean) {
    this.#context = context;
    this.#hasOverflow = hasOverflow;
  }

  get hasResults(): boolean {
    return this.#results.length > 0;
  }

  /** Takes the findings of a catch-up that began at `throughMs`. */
  learn(throughMs: number, results: readonly HandoffResult[]): void {
    this.#knownThroughMs = throughMs;
    this.#results = results
      .filter((result) => endOf(result) <= throughMs)
      .toSorted((one, other) => endOf(one) - endOf(other));
  }

  /** Forgets the results that were applied. One that the actor could not take is read again, since a retry may replace it. */
  committed(record: ActorRecord | null): void {
    if (!this.hasResults) return;
    const open = new Set(record?.handoffs.map(({ id }) => id));
    const listed = this.#results.filter(({ id }) => open.has(id));
    const isIntact = record !== null && (isUntroubled(record) || listed.every((result) => canTake(record, result)));
    this.#results = isIntact ? listed : NO_RESULTS;
    if (!isIntact) this.#knownThroughMs = -Infinity;
  }

  /** Returns null if nothing is due, or if `offered`, a result that the caller is about to apply, is next. */
  next(head: ActorRecord | null, nowMs: number, offered?: HandoffResult, mayFire = true): Due | null {
    if (head === null || head.pause !== null) return null;
    const timerMs = mayFire && timerAtMs(head) <= nowMs ? (head.timers[0]?.dueAtMs ?? Infinity) : Infinity;
    const offeredMs = offered !== undefined && canTake(head, offered) ? endOf(offered) : Infinity;
    const result = this.#firstResult(head);
    const resultMs = Math.min(offeredMs, result === undefined ? Infinity : endOf(result));
    const otherMs = Math.min(timerMs, resultMs);
    const hasMessage = messageAtMs(head) <= nowMs;
    const isUrgent = otherMs < Infinity;
    const post = hasMessage ? this.#firstPost(head, isUrgent) : NO_POST;
    // TLN1
    if (post.atMs < otherMs) {
      const mayFollowResult = head.handoffs.length > 0 && post.atMs <= nowMs && !this.#knows(post.atMs, nowMs);
      return mayFollowResult ? { type: "gap", gap: "catchUp" } : { type: "message", place: post.place, isUrgent };
    }
    if (!isUrgent) return hasMessage ? FIRST_MESSAGE : null;
    if (hasMessage && hasReplyBefore(head.parked, otherMs)) return { type: "message", place: 0, isUrgent }; // TLN3
    const isTimer = timerMs <= resultMs;
    const gap = this.#gapBefore(head, otherMs, nowMs, head.handoffs.length - Number(!isTimer));
    if (gap !== null) return { type: "gap", gap }; // TLN2
    if (isTimer) return TIMER;
    return result !== undefined && resultMs < offeredMs ? { type: "result", result } : null;
  }

  #firstResult(head: ActorRecord): HandoffResult | undefined {
    if (!this.hasResults) return undefined;
    const open = new Set(head.handoffs.map(({ id }) => id));
    return this.#results.find((result) => open.has(result.id) && canTake(head, result));
  }

  /** `rivals` is the number of hand-offs that may have ended earlier. */
  #gapBefore(head: ActorRecord, atMs: number, nowMs: number, rivals: number): Gap | null {
    const { posts } = this.#context;
    const hasPosts = posts === undefined || covers(posts.storedThroughMs, atMs, nowMs);
    if ((rivals > 0 || !hasPosts) && !this.#knows(atMs, nowMs)) return "catchUp";
    return posts !== undefined && head.parked.length === 0 && this.#hasOverflow() ? "overflow" : null;
  }

  #knows(atMs: number, nowMs: number): boolean {
    return covers(this.#knownThroughMs, atMs, nowMs);
  }

  /** A post overtakes the messages of other actors only to be in time, and never one that is being retried. */
  #firstPost(head: ActorRecord, isUrgent: boolean): Post {
    if (this.#context.posts === undefined || (!isUrgent && head.handoffs.length === 0)) return NO_POST;
    const mayOvertake = isUrgent && retryOf(head, MESSAGE_SERIAL) === undefined;
    for (const [place, data] of head.parked.entries()) {
      const atMs = postedAtMs(data);
      if (atMs !== undefined) return { place, atMs };
      if (!mayOvertake) break;
    }
    return NO_POST;
  }
}

/** A time in the future was taken before the clock was set back, and says nothing. */
function covers(throughMs: number, atMs: number, nowMs: number): boolean {
  return atMs <= throughMs && throughMs <= nowMs;
}

function endOf({ endedAtMs = Infinity }: HandoffResult): number {
  return endedAtMs;
}

function isUntroubled({ pause, retries }: ActorRecord): boolean {
  return pause === null && retries.length === 0;
}

function canTake(record: ActorRecord, { id }: HandoffResult): boolean {
  const handoff = record.handoffs.find((each) => each.id === id);
  return handoff !== undefined && isInvoked(record, handoff.serial);
}
