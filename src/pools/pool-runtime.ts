/**
 * The node of a pool: an ordinary node in its parent's process, whose children all join by themselves.
 *
 * PN1. It is SYNCHRONIZED while `membersMin` members are ready, and DEGRADED otherwise. No member can fail it.
 * PN2. Its members outlive it, unless `shutdownTree` was called on an ancestor.
 * PN3. The pool of an elected root joins only that root. A replaced root may still run, and its stop would end the pool.
 */
import { type ChildCounts, NO_CHILDREN } from "../../machines/node/thresholds.js";
import type { Subscription } from "../tree/transport/transport.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import { DirectPool } from "./direct/direct-pool.js";
import type { TicketIssuer } from "./direct/tickets.js";
import { childRunsOf, type PoolNode } from "../events/event-node.js";
import { takeBack } from "../inspection/operating/child-actions.js";
import type { Balancer } from "./balancer.js";
import { optionsWithin } from "./inherited-options.js";
import type { Member } from "./member.js";
import { Members, type MembersPort } from "./members.js";
import { NodeRuntime } from "../tree/node/runtime.js";
import type { Feature } from "../tree/node/node-parts.js";

/** A deploy may stop a member before its successor starts, and calls wait meanwhile. */
const SHORT_WARNING_MS = 10_000;

export class PoolRuntime extends NodeRuntime implements MembersPort, PoolNode {
  /** Takes the calls of members to their own pool, too. */
  readonly pool: Balancer;
  readonly ticketKey: Uint8Array | undefined;
  readonly #direct: DirectPool | null;
  readonly parent: NodeRuntime;
  readonly #members: Members;
  readonly #hints: Subscription | undefined;
  /** Members that were held at the last review. */
  readonly #held = new WeakSet<ChildLink>();
  #turn = 0;
  #isReviewDue = false;
  #wasFull = false;
  #wasReady = false;
  #cancelWarning: (() => void) | null = null;

  constructor(parent: NodeRuntime, pool: Balancer, issuer: TicketIssuer | null, features: readonly Feature[]) {
    super(pool.path, optionsWithin(parent.core.options, pool.options), features);
    this.pool = pool;
    this.parent = parent;
    const isOfElectedRoot = parent.isRoot && parent.core.options.epochStore?.isElected === true;
    if (isOfElectedRoot && this.uplink !== null) this.uplink.electedRootBoot = parent.core.boot; // PN3
    this.#members = new Members(this, pool.options);
    this.#hints = this.core.options.transport.onNoListener?.((subject) => this.#members.noListener(subject));
    this.ticketKey = issuer?.key;
    this.#direct = issuer === null ? null : new DirectPool(this.#members, issuer, pool.options);
    pool.members = this.#members;
    pool.tickets = this.#direct;
    // Its parent, which is superseded with it, tells of that.
    this.core.emitter.on("node.fenced", () => {});
  }

  override get counts(): ChildCounts {
    const ready = this.#members.ready.length;
    return { ...NO_CHILDREN, expected: ready, ready, joinedMissing: Math.max(0, this.pool.options.membersMin - ready) }; // PN1
  }

  override get isPool(): boolean {
    return true;
  }

  get isServedByOne(): boolean {
    return this.pool.options.serving === "one";
  }

  *membersInTurn(): Iterable<ChildLink> {
    const candidates = this.#members.candidates(null);
    for (let left = candidates.length; left > 0; left--)
      yield (candidates[this.#turn++ % candidates.length] as Member).link;
  }

  override scheduleCounts(): void {
    this.membersChanged();
  }

  membersChanged(): void {
    this.#members.changed();
    super.scheduleCounts();
    if (this.#isReviewDue) return;
    this.#isReviewDue = true;
    this.core.options.clock.defer(() => this.#review());
  }

  passOnDocument(news: { readonly isChanged: boolean }): void {
    const { bytes, receivedVersion } = this.work.synchronizer;
    if (bytes !== null) this.work.documents.passOn(bytes, receivedVersion, news);
  }

  override shutDown(timeoutMs: number, why: string): void {
    const { isTree, spared, leftMs } = this.parent.ending.departure; // PN2
    const withinMs = leftMs === Infinity ? Math.min(timeoutMs, this.core.options.shutdownTimeoutMs) : timeoutMs;
    void this.ending.departure.begin({
      reason: isTree ? "shutdown" : "stopped",
      why,
      timeoutMs: withinMs,
      isTree,
      spared,
    });
  }

  /** Members that finish their work may still call their own pool, so it takes calls for as long as requests. */
  override refuseRequests(): () => boolean {
    this.#withdraw();
    return super.refuseRequests();
  }

  override endCalls(why: string, crashes = 0): void {
    this.#withdraw();
    super.endCalls(why, crashes);
  }

  override close(): boolean {
    this.#withdraw();
    for (const link of this.children.all()) childRunsOf(this)?.ended(link);
    return super.close();
  }

  #withdraw(): void {
    this.#hints?.unsubscribe();
    this.#direct?.close();
    if (this.pool.members !== this.#members) return;
    this.pool.members = null;
    this.pool.tickets = null;
    this.pool.reconsider();
  }

  /** Once a turn, however many members have changed. */
  #review(): void {
    this.#isReviewDue = false;
    if (this.core.isOver) return;
    for (const link of this.children.all()) {
      const isReady = link.state === "alive" && !link.refuses("") && !link.isHeld;
      if (!isReady && link.pending > 0) link.calls.recall(`${link.path} is not ready`);
      this.#reviewHold(link);
      if (link.state === "dead" && link.succession.offer === null) this.children.forget(link);
    }
    this.pool.reconsider();
    if (this.phase !== "running") return;
    this.#direct?.membersChanged();
    this.#offerRoom();
    this.#tellReadiness();
  }

  /** Calls would wait at a held member until their deadlines, and a pool of one would serve nobody meanwhile. */
  #reviewHold(link: ChildLink): void {
    if (!link.isHeld || link.state !== "alive") return void this.#held.delete(link);
    if (!this.#held.has(link) && link.pending > 0) takeBack(this, link);
    this.#held.add(link);
  }

  /** A member that was turned away would wait for its next announcement. */
  #offerRoom(): void {
    const isFull = this.children.size >= this.pool.options.membersMax;
    if (this.#wasFull && !isFull) this.children.voice.probe();
    this.#wasFull = isFull;
  }

  #tellReadiness(): void {
    const { path, readyCount: ready, options } = this.pool;
    const isReady = ready >= options.membersMin;
    if (isReady === this.#wasReady) return;
    this.#wasReady = isReady;
    this.#cancelWarning?.();
    if (isReady) this.core.log.info({ event: "pool.ready", path, ready }, this.#readiness);
    else this.#cancelWarning = this.core.wait(() => this.#warnOfShortage(), SHORT_WARNING_MS);
  }

  get #readiness(): string {
    const { path, readyCount, options } = this.pool;
    return `the pool ${path} has ${readyCount} of ${options.membersMin} members ready`;
  }

  #warnOfShortage(): void {
    if (this.phase !== "running") return;
    const fields = { event: "pool.short", path: this.pool.path, ready: this.pool.readyCount };
    this.core.log.warn(fields, `${this.#readiness}: start more, or see why they went`);
  }
}
