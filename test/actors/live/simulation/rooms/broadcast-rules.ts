/** The rules of broadcasts and gaps. */
import type { History } from "../history.js";
import { type Links, PROMPT_MS } from "./links.js";
import {
  type Broadcast,
  type Guest,
  INSTANT_MS,
  type Join,
  mayHoldUntilMs,
  nameOf,
  QUEUE_MAX,
  type Received,
  type RoomRecords,
  surelyHoldsUntilMs,
} from "./records.js";

export class BroadcastRules {
  readonly #history: History;
  readonly #records: RoomRecords;
  readonly #links: Links;

  constructor(history: History, records: RoomRecords, links: Links) {
    this.#history = history;
    this.#records = records;
    this.#links = links;
  }

  check(): void {
    const { guests, joins, broadcasts } = this.#records;
    for (const guest of guests) {
      this.#checkOrder(guest);
      for (const received of guest.received) this.#checkReceived(guest, received);
    }
    for (const join of joins) {
      this.#checkKills(join);
      for (const broadcast of broadcasts) {
        const isMeant = broadcast.room === join.room && broadcast.except !== join.guest.id;
        if (isMeant && join.resolvedMs < broadcast.calledMs && broadcast.resolvedMs < Infinity)
          this.#checkReach(join, broadcast);
      }
    }
  }

  #checkOrder(guest: Guest): void {
    const latest = new Map<string, number>();
    for (const { replica, number } of guest.received.flatMap(({ broadcast }) => broadcast ?? [])) {
      const before = latest.get(replica) ?? -1;
      if (number <= before) this.#history.breaks("room-order", `${nameOf(guest)} received ${number} after ${before}`);
      latest.set(replica, number);
    }
  }

  #checkReceived(guest: Guest, { atMs, room, broadcast }: Received): void {
    const what = `${nameOf(guest)} received ${broadcast?.number ?? "a gap"} in ${room} at ${atMs} ms`;
    const backoff = guest.backoffs.find(({ toMs }) => Math.abs(toMs - atMs) < INSTANT_MS);
    const queuedMs = backoff?.fromMs ?? atMs;
    const isMember = this.#records.joins.some(
      (join) =>
        join.guest === guest &&
        join.room === room &&
        join.resolvedMs < atMs + INSTANT_MS &&
        queuedMs < mayHoldUntilMs(join),
    );
    if (!isMember || broadcast?.except === guest.id)
      this.#history.breaks("room-members", `${what}, which was not for it`);
    if (broadcast !== null) return;
    const wasFull = guest.received.filter((each) => queuedMs < each.atMs && each.atMs < atMs).length >= QUEUE_MAX;
    const isOrderly = this.#links.holds([guest.replica], queuedMs - PROMPT_MS, atMs, ({ kind }) => kind === "stop");
    if (isOrderly && !wasFull) this.#history.breaks("room-gap", `${what} for no reason`);
  }

  #checkKills(join: Join): void {
    const links = this.#links;
    for (const { kind, replicas, fromMs } of this.#history.faults) {
      if (kind !== "kill" || join.resolvedMs > fromMs || links.faultsIn(fromMs, fromMs).length > 1) continue;
      const dueMs = afterBackoffMs(join.guest, links.dueMs(fromMs));
      const isOwed = replicas.every((replica) => links.usesRooms(replica, fromMs)) && this.#lasts(join, dueMs);
      if (isOwed && !hasGap(join, fromMs, dueMs))
        this.#history.breaks("room-gap", `${nameOf(join.guest)} got no gap for the kill of ${replicas.join()}`);
    }
  }

  #checkReach(join: Join, broadcast: Broadcast): void {
    const links = this.#links;
    const { guest } = join;
    const { replica: sender, number, calledMs, resolvedMs } = broadcast;
    const breaks = (how: string): void =>
      this.#history.breaks("room-reach", `broadcast ${number} of ${sender} did not reach ${nameOf(guest)} ${how}`);
    const arrivedMs = guest.received.find((each) => each.broadcast === broadcast)?.atMs ?? Infinity;
    const promptMs = resolvedMs + PROMPT_MS;
    if (arrivedMs <= promptMs) return;
    const isRestarting = guest.backoffs.some(({ fromMs, toMs }) => fromMs < promptMs && calledMs < toMs);
    if (!isRestarting && this.#lasts(join, promptMs) && links.delivers(sender, guest.replica, calledMs, promptMs))
      return breaks("within a second");
    const later = guest.received.find((each) => each.broadcast?.replica === sender && each.broadcast.number > number);
    const dueMs = Math.min(later?.atMs ?? Infinity, afterBackoffMs(guest, links.dueMs(resolvedMs)));
    if (arrivedMs <= dueMs || !this.#lasts(join, dueMs) || hasGap(join, calledMs, dueMs)) return;
    // No process can know of a broadcast whose sender was out of reach from then until its end.
    const isUntraceable =
      !links.delivers(sender, guest.replica, calledMs, resolvedMs) && !links.runs(sender, dueMs, dueMs);
    if (later !== undefined || !isUntraceable) breaks(`by ${dueMs} ms, and no gap did`);
  }

  #lasts(join: Join, untilMs: number): boolean {
    return untilMs < Math.min(surelyHoldsUntilMs(join), this.#history.now());
  }
}

function hasGap({ guest, room }: Join, fromMs: number, toMs: number): boolean {
  return guest.received.some(
    (each) => each.broadcast === null && each.room === room && fromMs <= each.atMs && each.atMs <= toMs,
  );
}

function afterBackoffMs({ backoffs }: Guest, atMs: number): number {
  return (backoffs.find(({ fromMs, toMs }) => fromMs < atMs && atMs < toMs)?.toMs ?? atMs) + INSTANT_MS;
}
