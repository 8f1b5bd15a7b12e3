/**
 * A _lane_ has the posts that wait at one node for one target, oldest first. It tries the oldest, and waits if that is
 * hindered. Each lane has its own bounds, so an absent target blocks no other.
 *
 * LAN1. No post overtakes another of its lane, except that replies pass the events which a stopping node does not take.
 *       That node may need them to finish its work.
 * LAN2. A post waits until its `untilMs`, and is never tried afterwards.
 * LAN3. Posts that are added while a lane is being emptied wait for the next event-loop iteration, so that a machine
 *       which keeps sending itself events lets timers run.
 * LAN4. Time in which the backlog shrinks is added to each `untilMs` (`machines/events/trend.ts`). A question is an
 *       exception, because it ends with its ask. Posts that go on to another process after an absence do not count as
 *       taken, because their target may still be absent.
 */
import { Trend } from "../../machines/events/trend.js";
import type { PeriodEnd } from "../../machines/node/hindrance.js";
import { type Backlog, delaysStop, eventsMaxOf, hasThreadRoom, whyFull } from "../../machines/events/waiting.js";
import { exponentialDelayMs } from "../../machines/state/exponential-delay.js";
import { runDetached } from "../base/async-context.js";
import { textOf } from "../base/mishaps.js";
import type { Clock } from "../base/time/clock.js";
import { pacerOf } from "../base/time/pacer.js";
import { type BacklogAhead, hasReplies, type Hindrance, isQuestion, type Post } from "../tree/protocol/post.js";
import { dropPosts, reportLoss } from "./losses.js";
import { Wakers } from "./wakers.js";
import type { NodeParts } from "../tree/node/node-parts.js";

const RETRY_MIN_MS = 5;
const RETRY_MAX_MS = 250;

/** The owner resumes the lane itself, and nothing expires until then. */
export const HELD: Hindrance = { kind: "busy", why: "" };

export interface LanePort<Item extends Post> {
  readonly node: NodeParts;
  readonly isCounted: boolean;
  /** Returns nothing if the post has gone on, or was dropped. */
  pass(post: Item, lane: Lane<Item>): Hindrance | undefined;
  /** The post has left the lane, in whatever way. */
  finished(post: Item): void;
  hindered?(lane: Lane<Item>, hindrance: Hindrance): void;
  /** LAN4 */
  periodEnded?(lane: Lane<Item>, end: PeriodEnd): void;
  /** Calls `lane.run` at the end of this event-loop iteration. */
  schedule(lane: Lane<Item>): void;
  /** The lane is not used again. */
  emptied(lane: Lane<Item>): void;
}

/** Simulated processes share a thread, but each has its own clock. */
const threads = new WeakMap<Clock, { bytes: number }>();

/** Counts the bytes of all events that wait in this thread. */
export function threadOf(clock: Clock): { bytes: number } {
  let thread = threads.get(clock);
  if (thread === undefined) threads.set(clock, (thread = { bytes: 0 }));
  return thread;
}

export class Lane<Item extends Post = Post> implements Backlog, BacklogAhead {
  readonly key: string;
  /** Without the post that is being tried. */
  readonly posts: Item[] = [];
  count = 0;
  bytes = 0;
  hindrance: Hindrance | null = null;
  readonly #port: LanePort<Item>;
  readonly #thread: { bytes: number };
  /** Null until the lane is hindered for the first time. */
  #waiting: Waiting | null = null;
  #behind: Wakers | null = null;

  constructor(port: LanePort<Item>, key: string) {
    this.#port = port;
    this.key = key;
    this.#thread = threadOf(port.node.core.options.clock);
  }

  get isCounted(): boolean {
    return this.#port.isCounted;
  }

  get threadBytes(): number {
    return this.#thread.bytes;
  }

  get latestEnd(): PeriodEnd | null {
    return this.#waiting?.trend.latestEnd ?? null;
  }

  /** Call it for new events, also if they find no room (LAN4). */
  noteAdded(count: number): void {
    this.#waiting?.trend.noteAdded(count, this.#port.node.core.now());
  }

  /** Takes the number of events that another process has added behind this lane so far. */
  noteAddedBehind(total: number): void {
    if (this.#waiting === null) return;
    this.noteAdded(Math.max(0, total - this.#waiting.behindCount));
    this.#waiting.behindCount = total;
  }

  /** Whether a stopping node waits for these posts. */
  get delaysStop(): boolean {
    if (this.hindrance === null || this.#waiting === null) return this.posts.length > 0;
    const { core, beganLeavingAtMs } = this.#port.node;
    return delaysStop(this.hindrance.kind, core.now() - Math.max(this.#waiting.sinceMs, beganLeavingAtMs));
  }

  /** What stops a later post that reaches this node by a function call (LAN1). */
  hindranceFor(post: Post): Hindrance | undefined {
    if (this.hindrance?.isOfStop === true && hasReplies(post) && !this.posts.some(hasReplies)) return undefined;
    const { kind = "busy", why = "earlier events still wait", isOfStop = false } = this.hindrance ?? {};
    const isLeftDown = this.hindrance?.isLeftDown === true;
    return { kind, why, isOfStop, isLeftDown, ahead: this, whenOver: (this.#behind ??= new Wakers()).add };
  }

  push(post: Item): void {
    this.posts.push(post);
    this.grow(post.count, post.bytes);
  }

  /** Takes posts that have come back, and are older than those here. */
  unshift(posts: readonly Item[]): void {
    this.posts.unshift(...posts);
    for (const post of posts) this.grow(post.count, post.bytes);
  }

  grow(count: number, bytes: number): void {
    this.count += count;
    this.bytes += bytes;
    this.#thread.bytes += bytes;
  }

  /** Removes so many of the oldest posts, and returns them. Call `finished` of the port for each. */
  take(count: number): readonly Item[] {
    return this.#countOff(this.posts.splice(0, count));
  }

  #countOff(posts: readonly Item[]): readonly Item[] {
    for (const post of posts) this.grow(-post.count, -post.bytes);
    return posts;
  }

  /** Removes so many of the oldest events without a report, as a test does to lose them. */
  forget(count: number): void {
    for (let left = count; left > 0 && this.posts.length > 0;) {
      const post = this.posts[0] as Item;
      const part = Math.min(left, post.count);
      left -= part;
      if (part < post.count) {
        post.skip(part);
        this.grow(-part, 0);
      } else for (const whole of this.take(1)) this.#port.finished(whole);
    }
  }

  /** Removes a post without a report, unless it is being tried. */
  withdraw(post: Item): void {
    const at = this.posts.indexOf(post);
    if (at === -1) return;
    for (const withdrawn of this.#countOff(this.posts.splice(at, 1))) this.#port.finished(withdrawn);
  }

  /** Tries the posts one after the other. Call it for a new lane, from `schedule`, and to end `HELD`. */
  run(): void {
    const { core } = this.#port.node;
    if (core.isOver) this.#drop(this.take(Infinity), this.hindrance?.why || `${core.path} has ended`);
    const nowMs = core.now();
    for (let left = this.posts.length; left > 0 && this.#hasValidPost(nowMs); left--) {
      const hindrance = this.#tryOldest();
      if (hindrance !== undefined) return this.hinder(hindrance);
      this.hindrance = null;
    }
    if (this.posts.length > 0) this.#port.schedule(this); // LAN3
    else this.#end();
  }

  #tryOldest(): Hindrance | undefined {
    const post = this.posts.shift() as Item;
    const { count, bytes } = post;
    const hindrance = this.#pass(post);
    if (hindrance === undefined) {
      this.grow(-count, -bytes);
      this.#port.finished(post);
      const mayWaitAhead = post.hasLeftThread && this.#waiting?.wasAway === true; // LAN4
      if (post.whyDropped === "" && !mayWaitAhead) this.#noteTaken(count);
      return undefined;
    }
    this.posts.unshift(post);
    this.grow(post.count - count, post.bytes - bytes);
    if (post.count === count) return hindrance;
    this.hindrance = null;
    this.#noteTaken(count - post.count);
    return hindrance;
  }

  #noteTaken(count: number): void {
    if (this.#waiting === null) return;
    const { trend } = this.#waiting;
    const end = trend.noteTaken(count, this.#port.node.core.now());
    if (end !== null) this.#endPeriod(trend, end);
  }

  /** LAN4 */
  #endPeriod(trend: Trend, end: PeriodEnd): void {
    const gainedMs = trend.endPeriod(end);
    const { core } = this.#port.node;
    const latestMs = core.now() + core.options.commandTimeoutMs;
    for (const post of this.posts)
      if (!isQuestion(post) && post.untilMs < latestMs) post.untilMs = Math.min(post.untilMs + gainedMs, latestMs);
    this.#port.periodEnded?.(this, end);
  }

  /** LAN4 */
  #followBacklogAhead({ trend }: Waiting, { ahead }: Hindrance): void {
    const addedCount = trend.takeAddedCount();
    ahead?.noteAdded(addedCount);
    const end = ahead?.latestEnd ?? null;
    if (end !== null && trend.isNews(end)) this.#endPeriod(trend, end);
  }

  /** A fault in one post must not leave its lane standing for ever. */
  #pass(post: Item): Hindrance | undefined {
    const { node } = this.#port;
    try {
      return this.#port.pass(post, this);
    } catch (error) {
      node.core.complain("passing on an event", error);
      dropPosts(node, [post], { why: textOf(error), isUnknown: true });
      return undefined;
    }
  }

  /** The oldest post has met this hindrance. */
  hinder(hindrance: Hindrance): void {
    const { core } = this.#port.node;
    const waiting = (this.#waiting ??= this.#newWaiting());
    if (this.hindrance?.kind !== hindrance.kind) Object.assign(waiting, { sinceMs: core.now(), tries: 0 });
    this.hindrance = hindrance;
    const isLongSilence = hindrance.kind === "silent" && core.now() - waiting.sinceMs >= waiting.trend.periodMs;
    waiting.wasAway = hindrance.kind === "absent" || isLongSilence;
    if (hindrance === HELD) return;
    if (core.isOver) this.#drop(this.take(Infinity), hindrance.why);
    if (hindrance.isOfStop === true) this.#passReplies();
    if (hindrance.isLeftDown === true) this.#dropQuestions(hindrance.why);
    if (hindrance.kind !== "busy") this.#shrink();
    this.#followBacklogAhead(waiting, hindrance);
    if (this.posts.length === 0) return this.#end();
    this.#port.hindered?.(this, hindrance);
    // A timer also ends the waits of LAN2, and sees what no callback reports.
    const { whenOver } = hindrance;
    const pauseMs = whenOver ? RETRY_MAX_MS : exponentialDelayMs(RETRY_MIN_MS, RETRY_MAX_MS, ++waiting.tries);
    const cancelTimer = core.wait(waiting.retry, pauseMs);
    const cancelCallback = whenOver?.(waiting.wake);
    waiting.cancel = () => {
      cancelTimer();
      cancelCallback?.();
    };
  }

  /** LAN1 */
  #passReplies(): void {
    for (const post of this.posts.slice(1).filter(hasReplies)) {
      const { count, bytes } = post;
      const isHindered = this.#pass(post) !== undefined;
      this.grow(post.count - count, post.bytes - bytes);
      if (isHindered) return;
      this.withdraw(post);
    }
  }

  #dropQuestions(why: string): void {
    const questions = this.posts.filter(isQuestion);
    if (questions.length === 0) return;
    const others = this.posts.splice(0).filter((post) => !isQuestion(post));
    for (const post of others) this.posts.push(post);
    this.#drop(this.#countOff(questions), why);
  }

  #newWaiting(): Waiting {
    const { core } = this.#port.node;
    const wake = (): void => {
      const { cancel } = waiting;
      if (cancel === null) return;
      waiting.cancel = null;
      cancel();
      runDetached(() => this.run());
    };
    // Thousands of targets may be away at once, and need the thread's time to come back.
    const retry = (): void => {
      const pacer = pacerOf(core.options.clock, "retry");
      if (core.isLeaving || core.isOver || pacer.takeTurn()) wake();
      else pacer.enqueue(wake);
    };
    const trend = new Trend(core.options.commandTimeoutMs, core.now());
    const waiting: Waiting = { sinceMs: 0, tries: 0, wasAway: false, trend, behindCount: 0, wake, retry, cancel: null };
    return waiting;
  }

  /** Drops the oldest posts as far as they have expired (LAN2). A question may expire before earlier events. */
  #hasValidPost(nowMs: number): boolean {
    const firstValid = this.posts.findIndex(({ untilMs }) => untilMs > nowMs);
    if (firstValid === 0 || this.posts.length === 0) return firstValid === 0;
    const why = this.hindrance?.why || "it has waited too long behind earlier events";
    this.#drop(this.take(firstValid === -1 ? Infinity : firstValid), why, false);
    return this.posts.length > 0;
  }

  /** The wait may be long: encodes the posts, and drops the newest as far as they exceed the bounds. */
  #shrink(): void {
    const { posts } = this;
    const surplus: Item[] = [];
    const eventsMax = eventsMaxOf(this);
    const dropNewest = (): unknown => surplus.push(...this.#countOff(posts.splice(-1)));
    while (posts.length > 0 && this.count - (posts.at(-1) as Item).count >= eventsMax) dropNewest();
    if (this.count > eventsMax) this.#cutNewest(this.count - eventsMax);
    // The oldest may be half taken, and would be encoded again after each event.
    for (let at = posts.length - 1; at > 0 && !(posts[at] as Item).isPacked; at--) this.#pack(posts[at] as Item);
    while (posts.length > 0 && !hasThreadRoom(this)) dropNewest();
    this.#drop(surplus.toReversed(), whyFull(this) ?? "too many events wait in this process already", false);
  }

  #cutNewest(count: number): void {
    const post = this.posts.at(-1) as Item;
    this.grow(-count, 0);
    reportLoss(this.#port.node, post, post.cut(count, whyFull(this) ?? ""));
  }

  #pack(post: Item): void {
    const { bytes } = post;
    post.pack();
    this.grow(0, post.bytes - bytes);
  }

  #drop(posts: readonly Item[], why: string, isOfStop = this.hindrance?.isOfStop): void {
    dropPosts(this.#port.node, posts, { why, isOfStop });
    for (const post of posts) this.#port.finished(post);
  }

  #end(): void {
    this.#port.emptied(this);
    this.#behind?.wakeSoon(this.#port.node.core.options.clock);
  }
}

interface Waiting {
  /** Since when the lane has met this kind of hindrance, without any progress. */
  sinceMs: number;
  tries: number;
  /** The latest hindrance was that the target, or a node on the way, was absent. A short silence may be a slow line. */
  wasAway: boolean;
  readonly trend: Trend;
  /** The latest argument of `noteAddedBehind`. */
  behindCount: number;
  readonly wake: () => void;
  readonly retry: () => void;
  /** Null unless the lane waits for `wake` or `retry`. */
  cancel: (() => void) | null;
}
