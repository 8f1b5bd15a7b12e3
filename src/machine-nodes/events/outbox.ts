/**
 * Gathers the events of `sendToNode` and `sendParent` into posts, and keeps those until `events/route.ts` takes them. A node
 * has one outbox for its own machine, and one for all its live and durable actors.
 *
 * MOB1. Each target has one lane, so no event overtakes another.
 * MOB3. An event waits `commandTimeoutMs` (LAN4) for a target that the tree knows or expects, and not at all for another.
 * MOB4. Sending never throws into the machine. What is dropped is logged.
 * MOB5. A stop waits for a target that takes events, for a second for one that does not answer, and not for an absent one.
 *       The node then hands the rest to a neighbour.
 * MOB8. An event for a listed child waits here until its `Addressee` is declared, and is dropped once that is gone.
 *       An event whose id was not listed at its step gets its addressee from the first list that is known afterwards.
 * MOB9. Replies share their target's lane, in posts of their own. A question is alone in its post, so that it can be withdrawn
 *       when its ask ends, and expire with that ask in any process.
 */
import type { AnyEventObject } from "xstate";
import { hasRoomForRefusal, whyFull } from "../../../machines/events/waiting.js";
import { runDetached } from "../../base/async-context.js";
import { WrongStateError } from "../../base/errors.js";
import { propertyOf, textOf } from "../../base/mishaps.js";
import { userCodeObserver } from "../../base/user-code-observer.js";
import { noChild } from "../../tree/calls/call.js";
import { MACHINE_SEND, PARENT_TARGET, QUESTION_HEADERS, REPLY_HEADERS } from "../../tree/protocol/machine-events.js";
import { assertPath, parentPath, pathBelow, rootOf } from "../../tree/protocol/path.js";
import { type Hindrance, Post, POST_EVENTS_MAX, typeOf } from "../../tree/protocol/post.js";
import { claimBytesOf, fittingClaim } from "../../statechart/sender-claims.js";
import { eventProblem } from "../../statechart/view.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { addServiceToCore } from "../../tree/node/core/services.js";
import { waitUntil } from "../../tree/node/ending/shutdown.js";
import { HELD, Lane, type LanePort } from "../../events/lane.js";
import { dropPosts } from "../../events/losses.js";
import { passOn } from "../../events/route.js";
import type { Measured } from "../../tree/node/options/instruments.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import type { Addressee, Waiters } from "../listed/addressee.js";
import { measuredCopyOf } from "./event-copy.js";
import type { HeldPost, MachineProbe } from "../machine-probes.js";
import type { Projections } from "../projections.js";
import { addressOf, isAnswer, isRefusal, isReply, unsendable } from "../../tree/protocol/reply.js";
import { openAsksOf } from "../../events/open-asks.js";
import { refuseQuestion } from "../../events/refusals.js";
import { lossLog, postKeeper } from "../../events/event-node.js";

const POST_BYTES_MAX = 131_072;
/** A post expires with its newest event, so its oldest one may wait this much too long. */
const POST_SPAN_MS = 200;
const START_WAIT_MS = 250;
/** A question outlasts its ask by this much, so that the asker gets its timeout and no refusal. */
const QUESTION_SLACK_MS = 100;

interface OutboxOptions {
  /** Whether the events come from the node's actors, and not from its own machine. */
  readonly isForActors?: boolean;
  readonly probe?: MachineProbe | undefined;
}

class OwnPost extends Post {
  /** Set if the target is a listed child, or is below one. */
  addressee: Addressee | undefined = undefined;
  /** It takes further events whose wait ends by this time. It takes none once it was tried. */
  openUntilMs = 0;
  measured: Measured | undefined = undefined;
  /** It comes from `sendParent`, and the parent may yet prove to be a pool. */
  isForParent = false;
  /** It has waited for a child that may join, so it is not for one that the machine lists later. */
  awaitsJoiner = false;
  firstType = "";
  content: Content = "events";
  /** Of a question whose ask has ended. */
  isAbandoned = false;
  forgetAsk: (() => void) | undefined = undefined;
}

type Content = "events" | "replies" | "question";

/** An event on its way into a post. */
interface Sending {
  readonly event: AnyEventObject;
  /** The `kind/id` of a sending actor. */
  readonly actor: string | undefined;
  /** That of the event's ask. */
  readonly timeoutMs: number | undefined;
  readonly isForParent: boolean;
}

const HEADERS = { events: null, replies: REPLY_HEADERS, question: QUESTION_HEADERS } as const;

const outboxesOfActors = new WeakMap<NodeRuntime, Outbox>();

export class Outbox implements LanePort<OwnPost> {
  readonly node: NodeRuntime;
  readonly #core: NodeCore;
  readonly #projections: Projections | null;
  readonly #options: OutboxOptions;
  /** By the target's path (MOB1). A lane exists while it has events. */
  readonly #lanes = new Map<string, Lane<OwnPost>>();
  /** The lanes that run at the end of this event-loop iteration. */
  #due: Lane<OwnPost>[] | null = null;
  /** The posts for children that have got no addressee since the last known list. */
  #unaddressed: Set<OwnPost> | null = null;
  /** The post that a test has held until now. */
  #released: Post | null = null;

  constructor(runtime: NodeRuntime, projections: Projections | null, options: OutboxOptions) {
    this.#options = options;
    this.node = runtime;
    this.#core = runtime.core;
    this.#projections = projections;
  }

  /** Returns the outbox of the node's actors. `projections` are those of the node's machine. */
  static ofActors(runtime: NodeRuntime, projections: Projections | null): Outbox {
    const known = outboxesOfActors.get(runtime);
    if (known !== undefined) return known;
    const outbox = new Outbox(runtime, projections, { isForActors: true });
    outboxesOfActors.set(runtime, outbox);
    // The node's own children stop after `drain`, and its durable actors may take steps until `lastAnswers`.
    const finish = (): Promise<void> => outbox.finish();
    addServiceToCore(runtime.core, {
      drain: finish,
      isAtRest: () => !outbox.delaysStop,
      lastAnswers: finish,
      lastMessages: finish,
      handOver: () => outbox.handOver(),
    });
    return outbox;
  }

  /** The posts that wait in the outbox of the node's actors. Undefined if those have never sent an event. */
  static postsOfActors(runtime: NodeRuntime): readonly Post[] | undefined {
    const outbox = outboxesOfActors.get(runtime);
    return outbox && [...outbox.#lanes.values()].flatMap(({ posts }) => posts);
  }

  get isEmpty(): boolean {
    return this.#lanes.size === 0;
  }

  /** The paths for which events wait. */
  get targets(): readonly string[] {
    return [...this.#lanes.keys()];
  }

  get hasEventsForParent(): boolean {
    return this.#lanes.has(this.#parentPath);
  }

  /** A hundred thousand actors may send to one node at once, so only their bytes are bounded. */
  get isCounted(): boolean {
    return this.#options.isForActors !== true;
  }

  /** Where `sendParent` goes. */
  get #parentPath(): string {
    const path = this.#core.parentPath ?? "";
    return this.node.uplink?.isPooled === true ? (parentPath(path) ?? path) : path;
  }

  /** An autonomous node may send before its first session. Its later events for the parent follow in that lane. */
  get #earlyParentPath(): string | null {
    const { uplink } = this.node;
    const path = this.#core.parentPath ?? "";
    const hasEarlyPosts = uplink?.isPooled === true && this.#lanes.get(path)?.posts.some((post) => post.isForParent);
    return uplink?.session === "" || hasEarlyPosts === true ? path : null;
  }

  /** MOB5 */
  get delaysStop(): boolean {
    for (const lane of this.#lanes.values()) if (lane.delaysStop) return true;
    return false;
  }

  /** Resolves when the node's end waits for no event, or the time that is left for that is over. */
  finish(): Promise<void> {
    const core = this.#core;
    return waitUntil(core, () => !this.delaysStop, core.now() + this.node.ending.childMs);
  }

  /** Gives the posts that still wait to the node, which is about to take leave. */
  handOver(): void {
    for (const lane of Array.from(this.#lanes.values())) {
      const posts = lane.take(Infinity).filter((post) => !post.isAbandoned);
      for (const post of posts) if (post.isForParent) post.path = this.#parentPath;
      postKeeper.need(this.node).takeOver(posts, lane.hindrance);
      for (const post of posts) this.finished(post);
      this.#lanes.delete(lane.key);
    }
  }

  // Gathering

  /** `target` is as `sendToNode` takes it, or null for the parent. That of a reply is a full path. */
  post(target: string | null, event: AnyEventObject, actor?: string, timeoutMs?: number): void {
    try {
      const early = target === null ? this.#earlyParentPath : null;
      const path = target === null ? (early ?? this.#parentPath) : isReply(event) ? target : this.#pathOf(target);
      this.#add(path, { event, actor, timeoutMs, isForParent: early !== null });
    } catch (error) {
      userCodeObserver.getStore()?.failed(`the machine at ${this.#core.path} cannot send an event`, error);
      this.#lose(textOf(target ?? this.#parentPath), event, actor, textOf(error)); // MOB4
      if (isAnswer(event)) this.post(target, unsendable(event, error), actor);
    }
  }

  /** A singleton is below only one of the replicas, and an actor may be in any. So the actor sends to its alias. */
  postForActor(target: string, event: AnyEventObject, actor: string | undefined, timeoutMs?: number): void {
    const root = rootOf(this.#core.path);
    const id = typeof target === "string" ? rootOf(target) : root;
    const isToSingleton = id !== root && this.node.owned.isSingleton(id) && !isReply(event);
    this.post(isToSingleton ? `${root}.${target}` : target, event, actor, timeoutMs);
  }

  /** @throws InvalidPathError, WrongStateError */
  #pathOf(target: string): string {
    const { path } = this.#core;
    if (target === PARENT_TARGET) throw new WrongStateError("a root, a live actor and a durable actor have no parent");
    assertPath("target", target);
    const root = rootOf(path);
    if (target === root) this.#assertNoChildIsNamed(target);
    return rootOf(target) === root ? target : `${path}.${target}`;
  }

  /** A user may choose a child's id, so either reading of the root's bare name could reach the wrong machine. */
  #assertNoChildIsNamed(root: string): void {
    const { children } = this.node;
    if (children.get(root) === undefined && this.#projections?.calls?.addresseeOf(root) === undefined) return;
    const remedy = `write ${this.#core.path}.${root} for the child, or give it another id`;
    throw new WrongStateError(`${root} names both the root and a child; ${remedy}`);
  }

  /** @throws if the event cannot be sent */
  #add(path: string, { event: given, actor: name, timeoutMs, isForParent }: Sending): void {
    const core = this.#core;
    const askId = addressOf(propertyOf(given, "replyTo"))?.askId;
    const content = isReply(given) ? "replies" : askId === undefined ? "events" : "question";
    const problem = content === "replies" ? null : eventProblem(given);
    if (problem !== null) throw new TypeError(problem);
    const copy = measuredCopyOf(given, core);
    const lane = this.#lanes.get(path) ?? this.#open(path);
    lane.noteAdded(1);
    const why = whyFull(lane);
    if (why !== null && !(isRefusal(given) && hasRoomForRefusal(lane))) {
      this.#lose(path, given, name, why);
      if (isAnswer(given)) this.post(path, unsendable(given, why), name);
      return;
    }
    const roomBytes = core.maxBodyBytes() / 2;
    const actor = this.#options.isForActors === true ? (fittingClaim(name, roomBytes - copy.bytes) ?? null) : undefined;
    const bytes = copy.bytes + claimBytesOf(actor ?? undefined);
    const post = this.#postFor(lane, Math.min(POST_BYTES_MAX, roomBytes) - bytes, isForParent, content);
    post.add(copy.event, bytes, actor);
    post.firstType ||= given.type;
    lane.grow(1, bytes);
    if (askId !== undefined) this.#tieToAsk(post, lane, askId, timeoutMs ?? Infinity);
    if (content !== "events" && post.count === 1 && core.options.telemetry) this.#continueTrace(post);
  }

  /** A question or a reply is measured within its step, and no other reply joins a post that is traced. */
  #continueTrace(post: OwnPost): void {
    this.#measure(post);
    if (post.measured?.meta) post.openUntilMs = 0;
  }

  /** MOB9. A test's probe counts a question as sent. */
  #tieToAsk(post: OwnPost, lane: Lane<OwnPost>, askId: string, timeoutMs: number): void {
    const core = this.#core;
    post.openUntilMs = 0;
    if (this.#options.probe !== undefined) return;
    if (timeoutMs !== Infinity) post.untilMs = core.now() + timeoutMs + QUESTION_SLACK_MS;
    post.forgetAsk = openAsksOf(core).whenAbandoned(askId, () => {
      post.isAbandoned = true;
      if (lane.hindrance !== null) lane.withdraw(post);
    });
  }

  /** Returns the lane's newest post if that is alike and has at most so many bytes, and otherwise a new one. */
  #postFor(lane: Lane<OwnPost>, bytesMax: number, isForParent: boolean, content: Content): OwnPost {
    const core = this.#core;
    const untilMs = core.now() + core.options.commandTimeoutMs; // MOB3
    const restarts = core.machine?.restarts ?? 0;
    const id = this.#childTowards(lane.key);
    const listed = content === "replies" ? undefined : this.#projections?.calls;
    const addressee = listed?.addresseeOf(id);
    const last = lane.posts.at(-1);
    if (last !== undefined && !last.isPacked && untilMs <= last.openUntilMs && last.content === content) {
      const hasRoom = last.count < POST_EVENTS_MAX && last.eventBytes <= bytesMax;
      if (hasRoom && last.restarts === restarts && last.addressee === addressee && last.isForParent === isForParent) {
        last.untilMs = untilMs;
        return last;
      }
    }
    const post = new OwnPost(lane.key, core.path, untilMs);
    post.restarts = restarts;
    post.content = content;
    post.meta = HEADERS[content];
    post.isForParent = isForParent;
    post.openUntilMs = untilMs + POST_SPAN_MS;
    post.log = lossLog.need(this.node);
    address(post, addressee);
    lane.push(post);
    if (listed && id !== "" && addressee === undefined) {
      (this.#unaddressed ??= new Set()).add(post);
      listed.onNextList.add(this.#addressPosts);
      if (lane.hindrance !== null) core.options.clock.defer(() => runDetached(() => this.hindered(lane)));
    }
    return post;
  }

  /** MOB8 */
  readonly #addressPosts = (): void => {
    for (const post of this.#unaddressed ?? [])
      address(post, this.#projections?.calls?.addresseeOf(this.#childTowards(post.path)));
    this.#unaddressed = null;
  };

  #lose(target: string, event: unknown, sender: string | undefined, why: string): void {
    lossLog.need(this.node).note({ target, type: isReply(event) ? "a reply" : typeOf(event), count: 1, why, sender });
    refuseQuestion(this.node, event, why);
  }

  /** The id of the child in whose subtree the path is; empty if there is none, or no list needs it. */
  #childTowards(path: string): string {
    if (!this.#projections?.calls) return "";
    const [childId = ""] = pathBelow(this.#core.path, path)?.split(".", 1) ?? [];
    return childId;
  }

  // Lanes

  #open(path: string): Lane<OwnPost> {
    const lane = new Lane(this, path);
    this.#lanes.set(path, lane);
    this.schedule(lane);
    return lane;
  }

  /** The events of one step travel together, and not as a part of the call that has caused them. */
  schedule(lane: Lane<OwnPost>): void {
    if (this.#due !== null) return void this.#due.push(lane);
    this.#due = [lane];
    this.#core.options.clock.defer(() => runDetached(() => this.#runDue()));
  }

  #runDue(): void {
    const due = this.#due ?? [];
    this.#due = null;
    for (const lane of due) lane.run();
  }

  emptied(lane: Lane<OwnPost>): void {
    this.#lanes.delete(lane.key);
  }

  pass(post: OwnPost, lane: Lane<OwnPost>): Hindrance | undefined {
    if (post.isAbandoned && lane.hindrance !== null) return undefined; // MOB9
    post.openUntilMs = 0;
    if (post.isForParent) post.path = this.#parentPath;
    // The step that has sent an event may also have listed its target, or changed its document.
    this.#projections?.flush();
    const listed = this.#projections?.calls;
    if (listed && post.content !== "replies") {
      const id = this.#childTowards(post.path);
      address(post, listed.addresseeOf(id));
      const why = "the child that it was sent to is no longer listed";
      if (post.awaitsJoiner && post.addressee !== undefined)
        return dropPosts(this.node, [post], { why: noChild(id).message });
      if (post.addressee?.phase === "gone")
        return dropPosts(this.node, [post], { why, isOfStop: this.#core.isLeaving }); // MOB8
      if (post.addressee?.phase === "next") return this.#awaitStart(post.addressee);
      if (listed.mayBeListed(id)) return this.#awaitStart(listed.listWaiters);
    }
    const { probe } = this.#options;
    if (probe !== undefined && post !== this.#released && probe.holds(this.#toHeld(post, lane))) return HELD;
    this.#released = null;
    if (this.#core.options.telemetry && post.measured === undefined && post.content === "events") this.#measure(post);
    return passOn(this.node, post);
  }

  #awaitStart(waiters: Waiters): Hindrance {
    const core = this.#core;
    const why = "the child has not started yet";
    if (core.isLeaving) return { kind: "absent", why, isOfStop: true };
    // The addressee changes in the middle of the supervisor's work, where the projections must not run.
    const whenOver = (wake: () => void): (() => void) =>
      waiters.wait(core, START_WAIT_MS, () => core.options.clock.defer(wake));
    return { kind: "busy", why, whenOver };
  }

  /** The activity ends when the post leaves this thread, or the target's machine has taken it. */
  #measure(post: OwnPost): void {
    const { options, path } = this.#core;
    const activity = { kind: "call", name: MACHINE_SEND, path, about: post.path, meta: post.meta, hops: 0 } as const;
    post.measured = options.telemetry?.begin({ ...activity, event: post.firstType });
    post.meta = post.measured?.meta ? { ...post.measured.meta, ...post.meta } : post.meta;
  }

  /** MOB8. The list of each post's own step has been followed by now. */
  hindered({ key, posts, hindrance }: Lane<OwnPost>): void {
    const listed = this.#projections?.calls;
    if (!listed || hindrance?.kind !== "absent") return;
    this.#projections?.flush();
    if (listed.mayBeListed(this.#childTowards(key))) return;
    for (const post of posts) post.awaitsJoiner ||= post.addressee === undefined;
  }

  finished(post: OwnPost): void {
    const { addressee, measured, whyDropped } = post;
    if (addressee !== undefined) addressee.postCount--;
    this.#unaddressed?.delete(post);
    post.forgetAsk?.();
    if (whyDropped === "") measured?.end({ status: "completed" });
    else measured?.end({ status: "notStarted", code: "UNAVAILABLE", message: whyDropped });
  }

  #toHeld(post: OwnPost, lane: Lane<OwnPost>): HeldPost {
    return {
      to: post.path,
      events: post.events as AnyEventObject[],
      queued: () => lane.posts.flatMap(({ events }) => events as AnyEventObject[]),
      make: () => {
        this.#released = post;
        lane.run();
      },
      lose: (count) => {
        lane.forget(count);
        lane.run();
      },
    };
  }
}

/** Gives an addressee to a post that has none. */
function address(post: OwnPost, addressee: Addressee | undefined): void {
  if (addressee === undefined || post.addressee !== undefined) return;
  post.addressee = addressee;
  addressee.postCount++;
}
