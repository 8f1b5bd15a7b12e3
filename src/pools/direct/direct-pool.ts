/**
 * The pool's side of direct routes: answers ticket requests and publishes the member list.
 *
 * DP1. The list is published at most four times a second, and never by a pool that is stopping: its members outlive it.
 */
import { completed, type Outcome } from "../../tree/calls/call.js";
import type { CallContent } from "../../tree/calls/call-entry.js";
import { isReservedName, type ListedMember, type MemberList, type TicketGrant } from "../../tree/protocol/direct.js";
import { encodePayload } from "../../tree/protocol/payloads/payload.js";
import { membersSubject } from "../../tree/protocol/subjects.js";
import { Alarm, type AlarmPort } from "../../base/time/alarm.js";
import { type Clock, NEVER_MS } from "../../base/time/clock.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { ResolvedPoolOptions } from "../pool-options.js";
import type { TicketSource } from "../balancer.js";
import type { Members } from "../members.js";
import { requestedOperation, type TicketIssuer } from "./tickets.js";
import { publishBytes } from "../../tree/node/core/publishing.js";

const PUBLISH_INTERVAL_MS = 250;

export class DirectPool implements TicketSource, AlarmPort {
  readonly #issuer: TicketIssuer;
  readonly #core: NodeCore;
  readonly #members: Members;
  readonly #options: ResolvedPoolOptions;
  readonly #alarm = new Alarm(this);
  #counter = 0;
  /** What the list with that counter contains. */
  #content = "";
  #publishedCounter = 0;
  #publishedAtMs = NEVER_MS;

  constructor(members: Members, issuer: TicketIssuer, options: ResolvedPoolOptions) {
    this.#issuer = issuer;
    this.#core = members.core;
    this.#members = members;
    this.#options = options;
  }

  get clock(): Clock {
    return this.#core.options.clock;
  }

  answer({ origin, meta }: CallContent): Outcome {
    const caller = origin?.caller ?? null;
    const isOffered = caller !== null && !isReservedName(requestedOperation(meta));
    const { ticketMs, spare } = this.#options;
    const grant: TicketGrant | null = isOffered
      ? { ...this.#issuer.issue(caller, meta, ticketMs), list: this.#list(), published: true, spare }
      : null;
    return completed(encodePayload(grant, "ticket"));
  }

  membersChanged(): void {
    this.#alarm.coverUntil(Math.max(this.#core.now(), this.#publishedAtMs + PUBLISH_INTERVAL_MS)); // DP1
  }

  wake(nowMs: number): number {
    const core = this.#core;
    if (core.isLeaving || core.epoch.length === 0) return Infinity; // DP1
    const list = this.#list();
    if (list.counter === this.#publishedCounter) return Infinity;
    this.#publishedCounter = list.counter;
    this.#publishedAtMs = nowMs;
    const subject = membersSubject(core.options.transport, core.path);
    publishBytes(core, subject, new Uint8Array(encodePayload(list, "members")), this.#options.ticketMs);
    return Infinity;
  }

  close(): void {
    this.#alarm.stop();
  }

  #list(): MemberList {
    const members = this.#members.ready.map(({ link, boot, isDirect }): ListedMember => ({
      id: link.id,
      boot,
      direct: isDirect,
    }));
    const content = JSON.stringify(members);
    if (content !== this.#content) this.#counter++;
    this.#content = content;
    return { issuer: this.#issuer.id, epoch: this.#core.epoch, counter: this.#counter, members };
  }
}
