/** One call to a pool, and each attempt to have a member run it. */
import type { CallSink, Outcome } from "../tree/calls/call.js";
import { type CallContent, CallEntry, type OutgoingCall } from "../tree/calls/call-entry.js";
import type { OwnCalls } from "../tree/node/core/own-calls.js";
import type { Member } from "./member.js";
import type { Members } from "./members.js";
import type { TimedCall } from "../tree/calls/load-shedder.js";

export class PoolCall extends CallEntry {
  /** Null while it waits in the pool. */
  attempt: Attempt | null = null;
  /** Members that are ready, and did not take it. */
  refusers: Set<Member> | null = null;
  /** What the last of them said. */
  refusal: Outcome | null = null;
  isCancelled = false;
  /** Set only on calls that had to wait in the pool, so that others stay small. */
  declare waited?: TimedCall;
  declare placedAtMs?: number;
}

export interface AttemptPort {
  /** The path of the pool's parent, which made the calls that name no caller. */
  readonly caller: string;
  /** Returns the version of the parent's document for which a call must wait at the member, or 0. */
  orderCall(content: CallContent): number;
  answered(entry: PoolCall, member: Member, outcome: Outcome): void;
  /** A handler that had outlived its call has ended. */
  slotFreed(): void;
}

/** The call as one member's link has it. */
export class Attempt implements OutgoingCall, CallSink {
  readonly id: string;
  target = "";
  readonly content: CallContent;
  heir: OutgoingCall | null | undefined = undefined;
  readonly #port: AttemptPort;
  readonly #entry: PoolCall;
  readonly #members: Members;
  readonly #member: Member;
  readonly #answersBefore: number;
  /** Of the pool's node, which waits for them when it stops. */
  readonly #ownCalls: OwnCalls;

  constructor(port: AttemptPort, entry: PoolCall, members: Members, member: Member) {
    this.id = entry.call.id;
    this.content = forMember(entry.call, port);
    this.#port = port;
    this.#entry = entry;
    this.#members = members;
    this.#member = member;
    this.#answersBefore = member.health.answers;
    this.#ownCalls = members.core.ownCalls;
  }

  get sink(): CallSink {
    return this;
  }

  get isPooled(): true {
    return true;
  }

  start(): void {
    this.#member.load++;
    this.#ownCalls.underWay++;
    this.#member.link.calls.submit(this);
  }

  cancel(): void {
    this.#member.link.calls.cancel(this.id, this);
  }

  keepSlot(): () => void {
    this.#member.load++;
    const releaseCaller = this.#entry.call.keepSlot?.();
    return () => {
      this.#member.load--;
      releaseCaller?.();
      this.#port.slotFreed();
    };
  }

  sent(): void {
    this.#entry.sent();
  }

  progress(value: Uint8Array): void {
    for (const { sink } of this.#entry.callers) sink.progress(value, this.id);
  }

  settle(outcome: Outcome): void {
    this.#member.load--;
    this.#ownCalls.underWay--;
    this.#members.answered(this.#member, outcome, this.#answersBefore);
    this.#port.answered(this.#entry, this.#member, outcome);
  }
}

/** Never idempotent: a link would keep such a call for a member that is lost, while others could run it. */
function forMember({ id, content }: OutgoingCall, port: AttemptPort): CallContent {
  return {
    name: content.name,
    input: content.input,
    deadlineAtMs: content.deadlineAtMs,
    sendUntilMs: content.sendUntilMs ?? content.deadlineAtMs,
    idempotent: false,
    minSyncVersion: Math.max(content.minSyncVersion, port.orderCall(content)),
    meta: content.meta,
    urgent: content.urgent,
    origin: content.origin ?? { caller: port.caller, correlationId: id, hops: 0 },
  };
}
