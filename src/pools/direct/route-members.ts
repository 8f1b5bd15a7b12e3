/**
 * A caller's copy of a group's member list, and which members may have a call.
 *
 * DL1. The list never ends a call that was sent.
 * DL2. A member stays usable for `deadMs` after it left the list: a restarted pool begins with an empty one.
 * DL3. A member that is silent, paused or draining gets nothing new.
 */
import { compareEpochs } from "../../../machines/node/epoch.js";
import { leastLoaded, ownerOf } from "../../../machines/pools/choice.js";
import { isOverloaded, isToSpare } from "../../../machines/pools/sparing.js";
import { rememberLatest } from "../../base/remember-latest.js";
import type { Outcome } from "../../tree/calls/call.js";
import type { ListedMember, MemberList } from "../../tree/protocol/direct.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { isMembersFault, isTimeout } from "../member.js";
import type { CallerSessions } from "./caller-sessions.js";
import { RouteMember, type RouteMemberPort } from "./route-member.js";
import type { MemberLoss } from "../../tree/node/caller/shortcuts.js";
import type { SpareOptions } from "../../../machines/node/spare-options.js";

const LOSSES_MAX = 1_000;

export class RouteMembers implements RouteMemberPort {
  spare: SpareOptions | null = null;
  readonly core: NodeCore;
  readonly group: string;
  readonly sessions: CallerSessions;
  /** By `keyOf`. */
  readonly #members = new Map<string, RouteMember>();
  /** Of members that have not returned, by boot id. */
  readonly #losses = new Map<string, MemberLoss>();
  #list: MemberList | null = null;
  #usable: readonly RouteMember[] = [];
  #preferred: readonly RouteMember[] = [];
  #silent: readonly RouteMember[] = [];
  /** Until when these three hold. */
  #reviewAtMs = -Infinity;
  #turn = 0;
  readonly reconnectSoon: () => void;

  constructor(core: NodeCore, group: string, sessions: CallerSessions, reconnectSoon: () => void) {
    this.reconnectSoon = reconnectSoon;
    this.core = core;
    this.group = group;
    this.sessions = sessions;
  }

  /** The issuer of the current list; empty before the first. */
  get issuer(): string {
    return this.#list?.issuer ?? "";
  }

  changed(): void {
    this.#reviewAtMs = -Infinity;
  }

  find(process: Pick<ListedMember, "id" | "boot">): RouteMember | undefined {
    return this.#members.get(keyOf(process));
  }

  lossOf({ boot }: RouteMember): MemberLoss {
    const loss = this.#losses.get(boot) ?? { hasReturned: false };
    rememberLatest(this.#losses, boot, loss, LOSSES_MAX);
    return loss;
  }

  returned({ boot }: Pick<RouteMember, "boot">): void {
    const loss = this.#losses.get(boot);
    if (loss !== undefined) loss.hasReturned = true;
    this.#losses.delete(boot);
  }

  /** Takes a list unless a newer one is known. One that came with a ticket names the current issuer, whatever its epoch. */
  update(list: MemberList, source: "ticket" | "published"): void {
    const before = this.#list;
    const order = before === null ? 1 : compareEpochs(list.epoch, before.epoch);
    const isNewer = order > 0 || (order === 0 && list.counter > (before?.counter ?? 0));
    if (!isNewer && (source === "published" || list.issuer === this.issuer)) return;
    this.#list = list;
    const listed = new Set(list.members.map((each) => this.#memberOf(each)));
    const ids = new Set(list.members.map(({ id }) => id));
    for (const member of listed) member.listedBy(list.issuer);
    for (const member of this.#members.values()) {
      if (!listed.has(member)) this.#unlist(member, order === 0, ids.has(member.id));
    }
    this.changed();
    this.#recallFromRemoved();
  }

  /** The member for a call, or undefined if all usable ones were tried. */
  choose(key: string | undefined, tried: ReadonlySet<RouteMember> | null, nowMs: number): RouteMember | undefined {
    if (nowMs >= this.#reviewAtMs) this.#review(nowMs);
    const candidates = tried === null ? this.#preferred : preferred(this.#usable.filter((each) => !tried.has(each)));
    if (key !== undefined) return ownerOf(candidates, key);
    const place = leastLoaded(candidates, this.#turn, Infinity);
    this.#turn = place + 1;
    return candidates[place];
  }

  usable(nowMs: number): readonly RouteMember[] {
    if (nowMs >= this.#reviewAtMs) this.#review(nowMs);
    return this.#usable;
  }

  /** Listed members that do not answer. */
  silent(nowMs: number): readonly RouteMember[] {
    if (nowMs >= this.#reviewAtMs) this.#review(nowMs);
    return this.#silent;
  }

  /** Whether no member answers directly, and a listed one has never done so. */
  seemBlocked(nowMs: number): boolean {
    return this.usable(nowMs).length === 0 && this.silent(nowMs).some(({ wasHeard }) => !wasHeard);
  }

  /** Notes how a direct call ended at a member. */
  answered(member: RouteMember, outcome: Outcome, answersBefore: number): void {
    const { status } = outcome;
    if (status === "notStarted" && isTimeout(outcome)) return this.#failed(member, outcome, answersBefore);
    if (status === "notStarted" || status === "cancelled") return;
    if (status !== "completed" && isMembersFault(outcome)) this.#failed(member, outcome, answersBefore);
    else member.health.answered();
  }

  /** Closes idle sessions, and forgets members that are gone. */
  tidy(nowMs: number): void {
    for (const [key, member] of this.#members) {
      member.closeIfIdle(nowMs);
      if (nowMs < this.#listedUntilMs(member) || member.load > 0) continue; // DL1
      member.session?.end("closed", `${member.path} is no member any more`);
      this.#members.delete(key);
    }
  }

  #memberOf(listed: ListedMember): RouteMember {
    const known = this.#members.get(keyOf(listed));
    if (known?.unlistedAtMs !== null) this.returned(listed);
    const member = known ?? new RouteMember(this, listed);
    this.#members.set(keyOf(listed), member);
    return member;
  }

  #unlist(member: RouteMember, isSamePool: boolean, isReplaced: boolean): void {
    if (member.unlistedAtMs === null) {
      member.unlistedAtMs = this.core.now();
      member.wasRemoved = isSamePool;
    }
    member.wasRemoved ||= isReplaced;
  }

  #recallFromRemoved(): void {
    for (const { wasRemoved, session, path } of this.#members.values()) {
      if (wasRemoved) session?.calls.recall(`${path} is not ready`); // DL1
    }
  }

  #listedUntilMs({ unlistedAtMs }: RouteMember): number {
    return unlistedAtMs === null ? Infinity : unlistedAtMs + this.core.options.failureDetector.deadMs; // DL2
  }

  /** Until when a member may get calls. One that its pool removed may have crashed, so it must have been heard just now. */
  #usableUntilMs(member: RouteMember): number {
    const untilMs = this.#listedUntilMs(member);
    if (!member.wasRemoved) return untilMs;
    if (!member.session?.channel) return -Infinity;
    return Math.min(untilMs, member.session.heardAtMs + this.core.options.failureDetector.pauseMs);
  }

  #review(nowMs: number): void {
    const all = [...this.#members.values()];
    const present = all.filter((member) => member.pausedUntilMs <= nowMs && nowMs < this.#usableUntilMs(member)); // DL3
    for (const member of all) member.isSpared = nowMs < member.sparedUntilMs;
    this.#usable = present.filter(({ isSilent }) => !isSilent); // DL3
    this.#silent = present.filter(({ isSilent, unlistedAtMs }) => isSilent && unlistedAtMs === null);
    this.#preferred = preferred(this.#usable);
    this.#reviewAtMs = all
      .flatMap((member) => [member.pausedUntilMs, member.sparedUntilMs, this.#usableUntilMs(member)])
      .reduce((nextMs, atMs) => (atMs > nowMs ? Math.min(nextMs, atMs) : nextMs), Infinity);
  }

  #overloaded(usable: readonly RouteMember[]): void {
    for (const member of usable) {
      if (!member.health.poolOverloaded(member.isSpared)) continue;
      member.sparedUntilMs = this.core.now();
      this.changed();
    }
  }

  #failed(member: RouteMember, outcome: Outcome, answersBefore: number): void {
    const { spare, core, group } = this;
    const usable = this.usable(core.now());
    member.health.failed(isTimeout(outcome), answersBefore);
    if (isOverloaded(usable)) this.#overloaded(usable);
    if (spare === null || !isToSpare(member, this.usable(core.now()), spare)) return;
    const why = `${member.health.failures} calls in a row have failed, the last with: ${outcome.message}`;
    core.log.warn(
      { event: "pool.spared", path: group, id: member.id, forMs: spare.forMs },
      `member ${member.id} is spared for ${spare.forMs} ms: ${why}`,
    );
    member.sparedUntilMs = core.now() + spare.forMs;
    this.changed();
  }
}

function keyOf({ id, boot }: Pick<ListedMember, "id" | "boot">): string {
  return `${id} ${boot}`;
}

/** Members that were removed or are spared get only what no other one takes. */
function preferred(members: readonly RouteMember[]): readonly RouteMember[] {
  const listed = members.filter(({ wasRemoved }) => !wasRemoved);
  const unspared = listed.filter(({ isSpared }) => !isSpared);
  return [unspared, listed].find(({ length }) => length > 0) ?? members;
}
