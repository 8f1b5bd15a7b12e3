/**
 * The members of one pool node, and which of them may have a call.
 *
 * PM1. A member that is starting, suspect, held or draining gets nothing new.
 * PM2. A member that is spared gets only what no other one takes.
 * PM3. In a pool of one, the next member serves only when the last one has no unanswered call or late handler, and not for
 *      a mere suspicion.
 * PM4. A member that is unreachable gets nothing new until it is heard again. It may only be reconnecting, so it still counts
 *      as ready, and keeps its session and the calls that were sent to it.
 */
import { leastLoaded, ownerOf } from "../../machines/pools/choice.js";
import { isOverloaded, isToSpare } from "../../machines/pools/sparing.js";
import type { Outcome } from "../tree/calls/call.js";
import type { OutgoingCall } from "../tree/calls/call-entry.js";
import { senderId, upSubject } from "../tree/protocol/subjects.js";
import type { ChildLink, LinkObserver } from "../tree/node/children/child-link.js";
import type { Children } from "../tree/node/children/children.js";
import type { NodeCore } from "../tree/node/core/core.js";
import type { ResolvedPoolOptions } from "./pool-options.js";
import { isMembersFault, isTimeout, Member } from "./member.js";
import { mayStarveAt, outerMember } from "./outer-member.js";
import type { PoolMember } from "./pool-status.js";
import { KEY_HEADER } from "../tree/node/caller/call-key.js";

export interface MembersPort {
  readonly core: NodeCore;
  readonly children: Children;
  /** The members that may have a call have changed. */
  membersChanged(): void;
}

export class Members {
  readonly core: NodeCore;
  readonly #port: MembersPort;
  readonly #options: ResolvedPoolOptions;
  readonly #byLink = new WeakMap<ChildLink, Member>();
  /** Null after a change, until somebody asks. */
  #ready: readonly Member[] | null = null;
  #unspared: readonly Member[] = [];
  /** The member that serves a pool of one. */
  #one: Member | undefined;
  #turn = 0;

  constructor(port: MembersPort, options: ResolvedPoolOptions) {
    this.core = port.core;
    this.#port = port;
    this.#options = options;
  }

  /** Those with an open session. */
  get links(): readonly ChildLink[] {
    return Array.from(this.#port.children.all()).filter(({ isOpen }) => isOpen);
  }

  get ready(): readonly Member[] {
    if (this.#ready !== null) return this.#ready;
    this.#ready = this.#all().filter(({ isReady }) => isReady); // PM1
    this.#unspared = withoutSpared(this.#ready.filter(({ isUnreachable }) => !isUnreachable)); // PM4
    return this.#ready;
  }

  /** Links have changed, or what members said of themselves. */
  changed(): void {
    this.#ready = null;
  }

  /** Who may have a call that these members have refused. */
  candidates(refusers: ReadonlySet<Member> | null): readonly Member[] {
    const { ready } = this;
    const isOne = this.#options.serving === "one";
    if (!isOne && refusers === null) return this.#unspared;
    const members = isOne ? this.#serving() : ready;
    return withoutSpared(members.filter((member) => !member.isUnreachable && refusers?.has(member) !== true));
  }

  /** Whether the process with this boot id has a session. */
  has(boot: string): boolean {
    return this.#all().some((member) => member.boot === boot);
  }

  /** Whether a call that these members have refused is to wait for one that is unreachable. */
  awaitsUnreachable(refusers: ReadonlySet<Member> | null): boolean {
    if (this.#options.serving === "one") return false;
    return this.ready.some((member) => member.isUnreachable && refusers?.has(member) !== true);
  }

  /** Takes the transport's hint that nobody listened to a frame, which may be one of another node. */
  noListener(hintSubject: string): void {
    const link = this.#port.children.get(senderId(hintSubject));
    if (link?.observer?.hintSubject !== hintSubject || !link.isOpen) return;
    const { observer } = link;
    const member = this.#memberAt(link);
    if (member.isUnreachable) return;
    member.isUnreachable = true; // PM4
    observer.onHeard = () => this.#heardAgain(member, observer);
    this.#port.membersChanged();
    // After a false hint the member might have nothing to say until its next heartbeat.
    link.channel?.probe();
    link.calls.recall(`${link.path} is unreachable`);
  }

  /** Undefined while all candidates have as many calls as they may have. */
  choose(candidates: readonly Member[], call: OutgoingCall): Member | undefined {
    const { meta, urgent } = call.content;
    const key = meta?.[KEY_HEADER];
    if (key !== undefined) return ownerOf(candidates, key);
    const place = leastLoaded(candidates, this.#turn, urgent ? Infinity : this.#options.callsPerMemberMax);
    if (place === -1) return undefined;
    this.#turn = place + 1;
    const member = candidates[place] as Member;
    if (!mayStarveAt(member, call)) return member;
    return outerMember(candidates, call, this.#options.callsPerMemberMax) ?? member;
  }

  /** Notes how a call ended that a member was given. */
  answered(member: Member, outcome: Outcome, answersBefore: number): void {
    const { status } = outcome;
    if (status === "notStarted" || status === "cancelled") {
      if (outcome.code === "DRAINING") this.#drains(member);
      else if (isTimeout(outcome)) this.#failed(member, outcome, answersBefore);
    } else if (status !== "completed" && isMembersFault(outcome)) this.#failed(member, outcome, answersBefore);
    else member.health.answered();
  }

  /** Takes back the members that were spared for timeouts, because the others cannot keep up. */
  overloaded(): void {
    for (const member of this.ready) {
      if (!member.health.poolOverloaded(member.isSpared)) continue;
      member.cancelReadmission?.();
      // The pool may be in the middle of placing a call.
      member.cancelReadmission = this.core.wait(() => this.#readmit(member), 0);
    }
  }

  describe(): readonly PoolMember[] {
    const serving = new Set(this.candidates(null));
    return this.#all().map((member) => {
      const { id, path } = member.link;
      const state = serving.has(member) ? "serving" : stateOfIdle(member);
      return { id, path, state, pending: member.load, ...(this.#options.direct && { direct: member.isDirect }) };
    });
  }

  #all(): readonly Member[] {
    return this.links.map((link) => this.#memberAt(link));
  }

  #memberAt(link: ChildLink): Member {
    const known = this.#byLink.get(link);
    if (known?.boot === link.boot) return known;
    const member = new Member(link);
    this.#byLink.set(link, member);
    link.observer ??= { hintSubject: upSubject(this.core.options.transport, link.path), onHeard: null };
    return member;
  }

  #heardAgain(member: Member, observer: LinkObserver): void {
    observer.onHeard = null;
    member.isUnreachable = false;
    this.#port.membersChanged();
  }

  /** The one who serves; nobody while that passes from one to the next. */
  #serving(): readonly Member[] {
    const last = this.#one;
    if (last !== undefined && this.#unspared.includes(last)) return [last];
    if (last !== undefined && (last.load > 0 || last.link.state === "suspect")) return []; // PM3
    if (last?.isUnreachable === true && this.ready.includes(last)) return []; // PM3
    const [next] = this.#unspared;
    this.#one = next;
    if (next === undefined) return [];
    const { log, path } = this.core;
    log.info({ event: "pool.serving", path, id: next.link.id }, `member ${next.link.id} serves ${path} from now on`);
    return [next];
  }

  #drains(member: Member): void {
    if (member.hasRefused) return;
    member.hasRefused = true;
    this.#port.membersChanged();
  }

  #failed(member: Member, outcome: Outcome, answersBefore: number): void {
    const { spare } = this.#options;
    member.health.failed(isTimeout(outcome), answersBefore);
    if (isOverloaded(this.ready)) this.overloaded();
    if (spare === null || !member.link.isOpen || !isToSpare(member, this.ready, spare)) return;
    const { log, path } = this.core;
    const { id } = member.link;
    const why = `${member.health.failures} calls in a row have failed, the last with: ${outcome.message}`;
    log.warn(
      { event: "pool.spared", path, id, forMs: spare.forMs },
      `member ${id} is spared for ${spare.forMs} ms: ${why}`,
    );
    member.isSpared = true;
    this.#port.membersChanged();
    member.cancelReadmission = this.core.wait(() => this.#readmit(member), spare.forMs);
  }

  #readmit(member: Member): void {
    member.isSpared = false;
    this.#port.membersChanged();
  }
}

function withoutSpared(members: readonly Member[]): readonly Member[] {
  const unspared = members.filter(({ isSpared }) => !isSpared);
  return unspared.length > 0 ? unspared : members; // PM2
}

function stateOfIdle({ link, isDraining, isSpared, isUnreachable }: Member): PoolMember["state"] {
  if (link.state === "suspect") return "suspect";
  if (isDraining) return "draining";
  if (link.isHeld) return "held";
  if (link.state !== "alive") return "starting";
  if (isUnreachable) return "suspect";
  return isSpared ? "spared" : "standby";
}
