/**
 * A set of `concurrency` slots, and the calls that wait for one. An executor has one queue for the user's handlers and
 * one for the library's, so that neither holds up the other. Nested calls have further ones.
 *
 * HQ1. Calls start in the order of their arrival. Only urgent calls, and those that need no lease, may overtake.
 * HQ2. A call is skipped only while enough others wait to fill the free slots, or those of its operation.
 * HQ3. Yielding rejects no call: a full queue starts handlers however long the event-loop iteration has grown.
 * HQ4. The library's calls neither yield nor are skipped. They renew leases, and some take long on purpose.
 * HQ5. A call that waits for the limit of its operation is _blocked_, and holds up no other operation. One caller's calls
 *      still start in order: before a later one starts, a blocked one is skipped, or started if the limit spares it.
 */
import { LinkedSet } from "../../../base/linked-map.js";
import { afterYield, mustYield } from "../../../base/time/yielding.js";
import { CANCELLED, EXPIRED } from "../../calls/call-entry.js";
import { type Call, type Outcome, refused, URGENT_CALLS_MAX } from "../../calls/call.js";
import { LoadShedder, type TimedCall } from "../../calls/load-shedder.js";
import { Registry } from "../../calls/registry.js";
import { isReservedName } from "../../protocol/direct.js";
import type { NodeCore } from "../core/core.js";
import { noteOverload } from "../core/overload.js";
import { BlockedCalls } from "./blocked-calls.js";
import { LateSuccesses, RAISE_CONCURRENCY } from "./late-successes.js";
import { WaitingFanOuts } from "./nested-calls.js";
import type { OperationLimit, Run } from "./operation-limit.js";
import { OperationLimits } from "./operation-limits.js";

export interface QueuedCall extends TimedCall {
  readonly id: string;
  readonly call: Call;
  /** When it left the queue for a slot. Set only then, so that other calls stay small. */
  startedAtMs?: number;
  /** Null unless its handler has started beside another one, or under a limit. */
  run: Run | null;
}

export interface HandlerQueuePort<Entry> {
  readonly core: NodeCore;
  mayStart(call: Call, nowMs: number): boolean;
  /** Whether a call may start although an earlier one waits for an ancestor's lease. */
  readonly allowsOvertaking: boolean;
  run(entry: Entry): void;
  /** Answers a waiting call, and deletes it from the queue. */
  finish(entry: Entry, outcome: Outcome): void;
}

export const AWAITS_PARENT = refused("NOT_READY", "the node starts no handler until it has heard from its parent");
const SKIPPED = refused("DEADLINE_EXCEEDED", "the node is overloaded, and the call has too little time left");

export class HandlerQueue<Entry extends QueuedCall> {
  /** The slots that are taken. */
  #busy = 0;
  readonly #port: HandlerQueuePort<Entry>;
  readonly #core: NodeCore;
  readonly #isUsers: boolean;
  readonly #sizeMax: number;
  readonly #waiting = new Registry<Entry>();
  /** Made for the first of the user's calls that waits. */
  #shedder: LoadShedder | null = null;
  /** Made for the first of the user's handlers that succeeds too late. */
  #late: LateSuccesses | null = null;
  /** Made for the first of the user's handlers that starts beside another one. */
  #limits: OperationLimits | null = null;
  /** The operations that have succeeded in time beside other handlers. A limit helps no others. */
  #wereInTime: Set<string> | null = null;
  /** The waiting calls that are urgent. Made for the first of them. */
  #urgent: LinkedSet<Entry> | null = null;
  /** Made when a sibling is first looked for, which happens only in the queues of nested calls. */
  #fanOuts: WaitingFanOuts | null = null;
  #isPumping = false;
  /** Whether the waiting calls lack time in the event loop, and not slots. */
  #isYielding = false;
  #isResumeDue = false;

  constructor(port: HandlerQueuePort<Entry>, owner: "user" | "library") {
    const { queueMax, linkQueueMax } = port.core.options;
    this.#port = port;
    this.#core = port.core;
    this.#isUsers = owner === "user";
    // Credit does not hold the library's calls back, so those that would wait at the sender wait here.
    this.#sizeMax = this.#isUsers ? queueMax : queueMax + linkQueueMax;
  }

  get size(): number {
    return this.#waiting.size;
  }

  get freeSlots(): number {
    return Math.max(0, this.#slots - this.#busy);
  }

  get #slots(): number {
    return this.#late === null ? this.#core.options.concurrency : this.#late.slots;
  }

  /** Whether a new call may have to wait for a slot. */
  get isContended(): boolean {
    return this.size > 0 || this.freeSlots === 0 || this.#isLimited;
  }

  /** Whether an operation has a limit of its own. */
  get #isLimited(): boolean {
    return this.#limits !== null && this.#limits.isAnyInForce;
  }

  /** The waiting calls that are not blocked. */
  get #contenders(): number {
    return this.#isLimited ? this.size - (this.#limits?.blockedCalls ?? 0) : this.size;
  }

  /** How many more calls can wait. Those that only yield take no place (HQ3). */
  get freePlaces(): number {
    const yielding = this.#isYielding ? Math.min(this.#contenders, this.freeSlots) : 0;
    return Math.max(0, this.#sizeMax - this.size + yielding);
  }

  /** Gives a slot to a handler that starts. */
  started(entry: Entry): void {
    this.count(entry, 1);
    if (this.#busy <= 1 && !this.#isLimited) return;
    if (!this.#isUsers || isReservedName(entry.name)) return;
    this.#limits ??= this.#newLimits();
    entry.run = this.#limits.start(entry);
  }

  #newLimits(): OperationLimits {
    return new OperationLimits(this.#core, {
      countWaiting: (name) => [...this.values()].filter(({ call }) => call.name === name && !call.urgent).length,
      lifted: () => this.#core.options.clock.defer(() => this.pump()),
      lost: (name) => this.#noteOverload(name),
    });
  }

  /** Call it when a handler that has started takes a slot again (1) or frees it (-1). */
  count(entry: Entry, change: 1 | -1): void {
    this.#busy += change;
    this.#late?.count(startOf(entry), change);
    if (entry.run !== null) entry.run.limit.load.running += change;
  }

  values(): Iterable<Entry> {
    return this.#waiting.values();
  }

  /** Whether one of the waiting calls belongs to the same fan-out as this one. */
  hasSibling(call: Call): boolean {
    if (this.size === 0) return false;
    this.#fanOuts ??= new WaitingFanOuts(this.values());
    return this.#fanOuts.hasSibling(call);
  }

  /** Returns the rejection of a new call for which there is no place. */
  overflow({ name, urgent }: Call): Outcome | null {
    if (this.size < this.#sizeMax + (urgent ? URGENT_CALLS_MAX : 0)) return null;
    if (this.#isUsers && (this.freeSlots === 0 || this.#isLimited)) this.#noteOverload(name);
    return refused("OVERLOADED", `${this.size} calls are already queued`);
  }

  /** Decides whether a new call starts without waiting. */
  admits(call: Call, nowMs: number): boolean {
    this.#late?.expire(nowMs);
    this.#limits?.expire(nowMs);
    if (call.urgent) return this.#hasSlot(call) && this.#hasLease(call, nowMs);
    if (this.size > 0 || isReached(this.#limitOf(call))) return false;
    if (!this.#hasSlot(call) || !this.#hasLease(call, nowMs) || this.#yields(nowMs)) return false;
    this.#shedder?.caughtUp();
    return true;
  }

  add(entry: Entry): void {
    this.#waiting.add(entry.id, entry);
    this.#countWaiting(entry, 1);
    if (entry.call.urgent) (this.#urgent ??= new LinkedSet()).add(entry);
    if (this.#isUsers) this.#shedder ??= new LoadShedder(); // HQ4
  }

  /** Call it after `add` for a new call, which may overtake the others, have filled the queue, or find a limit ended. */
  arrived(call: Call): void {
    const mayHaveSlot = this.#late !== null && this.freeSlots > 0;
    const mayOvertake = this.#needsNoLease(call) || this.#port.allowsOvertaking;
    if (this.#isFull || mayOvertake || mayHaveSlot || this.#isLimited) this.pump();
  }

  delete(entry: Entry): void {
    if (!this.#waiting.delete(entry.id)) return;
    this.#urgent?.delete(entry);
    this.#countWaiting(entry, -1);
  }

  #countWaiting({ call }: Entry, change: 1 | -1): void {
    this.#fanOuts?.count(call, change);
    const limit = this.#limitOf(call);
    if (limit !== undefined) limit.waiting += change;
  }

  /** Learns from the outcome of a call that has been in the queue. */
  ended(entry: Entry, outcome: Outcome): void {
    if (this.#shedder === null) return;
    const nowMs = this.#core.now();
    const ranMs = nowMs - (entry.startedAtMs ?? nowMs);
    if (outcome.status === "completed" || outcome.status === "failed")
      return this.#shedder.took(entry.name, ranMs, nowMs);
    if (outcome !== EXPIRED && outcome !== CANCELLED) return;
    const lackedOnlyLease = this.freeSlots > 0 && !this.#hasLease(entry.call, nowMs);
    if (!lackedOnlyLease && this.#shedder.aborted(entry, ranMs, nowMs)) this.#noteOverload(entry.name);
  }

  /** Learns from a handler that has returned a result. Call it before the handler's slot is freed. */
  succeeded(entry: Entry, hasCallEnded: boolean): void {
    const isTelling = this.#isUsers && (this.#busy > 1 || hasCallEnded || this.#late !== null);
    if (!isTelling && entry.run === null) return;
    const nowMs = this.#core.now();
    if (entry.run !== null) {
      const isAnswer = !hasCallEnded && nowMs < entry.deadlineAtMs;
      if (isAnswer) this.#limits?.answered(entry, entry.run, startOf(entry), nowMs);
      else this.#limits?.unanswered(entry, entry.run, false, startOf(entry), nowMs);
    }
    if (isTelling) this.#noteSuccess(entry, nowMs);
  }

  /** Learns from a handler that has thrown. Call it before the handler's slot is freed. */
  failed(entry: Entry): void {
    if (entry.run !== null) this.#limits?.unanswered(entry, entry.run, true, startOf(entry), this.#core.now());
  }

  #noteSuccess(entry: Entry, nowMs: number): void {
    const { name, timeoutMs } = entry;
    // While handlers compute, no timer ends their calls.
    const isOverdue = nowMs >= entry.deadlineAtMs;
    if (!isOverdue) (this.#wereInTime ??= new Set()).add(name);
    if (!isOverdue && this.#late === null) return;
    const isAnyWaiting = this.size > 0 && this.freeSlots === 0;
    this.#late ??= new LateSuccesses(this.#core);
    const isLate = (isOverdue || this.#late.blockedMs > timeoutMs) && this.#wereInTime?.has(name) === true;
    this.#late.add(name, { startedAtMs: startOf(entry), timeoutMs, isLate, busy: this.#busy, isAnyWaiting }, nowMs);
  }

  /** Cancels a call. The waiting ones may be cancelled next, so none starts before those messages were read. */
  cancel(entry: Entry): void {
    const wasPumping = this.#isPumping;
    this.#isPumping = true;
    try {
      this.#port.finish(entry, CANCELLED);
    } finally {
      this.#isPumping = wasPumping;
    }
    if (this.size > 0) this.#core.options.clock.defer(() => this.pump());
  }

  /** Starts the calls that can start. A handler that ends at once leaves the next call to the loop that is running. */
  pump(): void {
    if (this.size === 0 || this.#isPumping) return;
    if (this.#contenders === 0 && this.#limits?.isAnyCrowded !== true) return;
    this.#isPumping = true;
    try {
      const lacksSlot = this.#startInOrder(this.#waiting.values());
      if (lacksSlot && this.#urgent !== null) this.#startInOrder(this.#urgent); // HQ1
    } finally {
      this.#isPumping = false;
    }
  }

  /** Returns true if it has stopped at a call that has no slot, or must yield. */
  #startInOrder(waiting: Iterable<Entry>): boolean {
    const { supervision, autonomous } = this.#core.options;
    let blocked: BlockedCalls<Entry> | null = null;
    for (const entry of waiting) {
      const { call } = entry;
      const nowMs = this.#core.now();
      const limit = this.#limitOf(call);
      if (entry.deadlineAtMs <= nowMs) this.#port.finish(entry, EXPIRED);
      else if (limit?.skips(entry.deadlineAtMs - nowMs) === true) this.#skip(entry);
      else if (isReached(limit)) (blocked ??= new BlockedCalls(this.#core)).add(entry); // HQ5
      else if (this.#canSpareCall(limit) && this.#isHopeless(entry, nowMs)) this.#skip(entry);
      else if (!this.#hasSlot(call) || (!call.urgent && this.#yields(nowMs))) return true;
      else if (this.#hasLease(call, nowMs)) {
        if (blocked === null || call.urgent) this.#start(entry, nowMs);
        else if (!this.#startAfter(blocked.takeBefore(entry), entry)) return true;
      } else if (supervision.isOfReplica || autonomous || this.#port.allowsOvertaking) this.#refuseDirect([entry]);
      else {
        this.#refuseDirect(this.#waiting.values());
        break;
      }
    }
    return false;
  }

  /** Starts a call after the blocked ones of its caller (HQ5). Returns false if one of them has to wait after all. */
  #startAfter(blocked: readonly Entry[], last: Entry): boolean {
    for (const entry of [...blocked, last]) {
      if (this.#waiting.get(entry.id) !== entry) continue;
      const nowMs = this.#core.now();
      const isSkipped = entry !== last && this.#limitOf(entry.call)?.spares(entry.deadlineAtMs - nowMs) === false;
      if (isSkipped) this.#skip(entry);
      else if (!this.#hasSlot(entry.call) || this.#yields(nowMs)) return false;
      else this.#start(entry, nowMs);
    }
    return true;
  }

  /** Returns the limit of the call's operation, if one is in force and applies to the call. */
  #limitOf({ name, urgent }: Call): OperationLimit | undefined {
    return this.#isLimited && !urgent ? this.#limits?.get(name) : undefined;
  }

  #isHopeless(entry: Entry, nowMs: number): boolean {
    return this.#late?.skips(entry, nowMs) === true || this.#shedder?.skips(entry, nowMs) === true;
  }

  #start(entry: Entry, nowMs: number): void {
    this.delete(entry);
    entry.startedAtMs = nowMs;
    this.#port.run(entry);
  }

  #skip(entry: Entry): void {
    this.#noteOverload(entry.name);
    this.#port.finish(entry, SKIPPED);
  }

  #refuseDirect(waiting: Iterable<Entry>): void {
    for (const entry of waiting) if (entry.call.isDirect === true) this.#port.finish(entry, AWAITS_PARENT);
  }

  get #isFull(): boolean {
    return this.size >= this.#sizeMax;
  }

  /** Behind a full queue, more calls wait for credit. Handlers that compute share one event loop, as if it were one slot. */
  #canSpareCall(limit: OperationLimit | undefined): boolean {
    const { freeSlots } = this;
    if (freeSlots === 0) return this.#isFull;
    const slots = this.#isYielding ? 1 : freeSlots;
    return limit === undefined ? this.#contenders > slots : limit.waiting > Math.min(slots, limit.free); // HQ2
  }

  #hasSlot({ urgent }: Call): boolean {
    return this.#busy < (urgent ? this.#core.options.concurrency + URGENT_CALLS_MAX : this.#slots);
  }

  #hasLease(call: Call, nowMs: number): boolean {
    return this.#port.mayStart(call, nowMs) || this.#needsNoLease(call);
  }

  /**
   * No other process can take a replica's path or its children, so their calls of the user's handlers need no word from the
   * root. The runtime's own operations, such as those of durable actors, still do. An autonomous node is a root to its
   * subtree, and a root needs no lease.
   */
  #needsNoLease({ name, origin }: Call): boolean {
    const { options, path } = this.#core;
    if (!options.autonomous && (!options.supervision.isOfReplica || name.startsWith("ft."))) return false;
    return origin?.caller === path || origin?.caller?.startsWith(`${path}.`) === true;
  }

  /** Returns true if the next handler must wait for a later event-loop iteration, and arranges for its start. */
  #yields(nowMs: number): boolean {
    if (!this.#isUsers || !mustYield(this.#core.options.clock, nowMs) || this.#isFull) return false; // HQ3, HQ4
    if (!this.#isResumeDue) afterYield("call", this.#resume.bind(this));
    this.#isResumeDue = true;
    this.#isYielding = true;
    return true;
  }

  #resume(): void {
    this.#isResumeDue = false;
    this.pump();
    this.#isYielding = this.#isResumeDue;
  }

  #noteOverload(name: string): void {
    if (this.#limits?.get(name)?.isInDoubt === true) return;
    const remedy = this.#limits?.remedy(name) ?? this.#late?.remedy ?? RAISE_CONCURRENCY;
    noteOverload(this.#core, { target: this.#core.path, name, remedy });
  }
}

function isReached(limit: OperationLimit | undefined): boolean {
  return limit !== undefined && limit.free <= 0;
}

/** A call that has not waited started when it arrived. */
function startOf({ startedAtMs, deadlineAtMs, timeoutMs }: QueuedCall): number {
  return startedAtMs ?? deadlineAtMs - timeoutMs;
}
