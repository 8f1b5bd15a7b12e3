/** The rules of a room's `members` and `watch`. */
import { isDeepStrictEqual } from "node:util";
import type { RoomMember } from "../../../../../src/app.js";
import type { Fault, History } from "../history.js";
import { type Links, PROMPT_MS } from "./links.js";
import {
  type Guest,
  INSTANT_MS,
  type Join,
  mayHoldUntilMs,
  type Reading,
  type RoomRecords,
  type RoomWatch,
  surelyHoldsUntilMs,
} from "./records.js";

const YIELD_MS = 100;

export class PresenceRules {
  readonly #history: History;
  readonly #records: RoomRecords;
  readonly #links: Links;

  constructor(history: History, records: RoomRecords, links: Links) {
    this.#history = history;
    this.#records = records;
    this.#links = links;
  }

  check(): void {
    for (const reading of this.#records.readings) this.#checkReading("room-presence", reading);
    for (const watch of this.#records.watches) {
      this.#checkYields(watch);
      this.#checkLastYield(watch);
      this.#checkEnd(watch);
    }
  }

  #checkReading(invariant: "room-presence" | "room-watch", reading: Reading): void {
    const { replica, room, members, resolvedMs } = reading;
    const breaks = (what: string): void =>
      this.#history.breaks(invariant, `${room} in ${replica} at ${resolvedMs} ms ${what}: ${JSON.stringify(members)}`);
    const ids = members.map(({ id }) => id);
    const joins = this.#records.joins.filter((join) => join.room === room && join.calledMs < resolvedMs);
    const shown = joins.filter((join) => members.some(({ id, meta }) => id === join.guest.id && meta === join.meta));
    if (!isDeepStrictEqual(ids, [...new Set(ids)].toSorted())) breaks("does not have each id once and in order");
    if (shown.length < members.length) breaks("has a member that never joined");
    for (const join of shown) if (this.#mustBeGone(join, reading)) breaks(`still has join ${join.meta}`);
    for (const join of joins) {
      const isListed = shown.some((other) => other === join || mayHide(other.guest, join.guest));
      if (!isListed && this.#mustBeListed(join, reading)) breaks(`lacks join ${join.meta}`);
    }
  }

  #mustBeGone(join: Join, { replica, calledMs, resolvedMs }: Reading): boolean {
    const leftMs = mayHoldUntilMs(join);
    if (leftMs > calledMs) return false;
    if (join.replica === replica) return true;
    const isPrompt = this.#links.delivers(join.replica, replica, leftMs, leftMs + PROMPT_MS);
    return (isPrompt ? leftMs + PROMPT_MS : this.#links.dueMs(leftMs)) < resolvedMs;
  }

  #mustBeListed(join: Join, { replica, calledMs, resolvedMs }: Reading): boolean {
    if (join.resolvedMs > calledMs || surelyHoldsUntilMs(join) < resolvedMs) return false;
    if (join.replica === replica) return true;
    const knownMs = join.resolvedMs + PROMPT_MS;
    const isCutOff = this.#links.isCutOff(replica, calledMs, resolvedMs);
    const keepsMembers = ({ kind, replicas, fromMs }: Fault): boolean => {
      if (kind === "kill" || kind === "stop") return true;
      return knownMs < fromMs && (kind === "outage" || (isCutOff && replicas.join() === replica));
    };
    return (
      knownMs < resolvedMs && this.#links.holds([join.replica, replica], calledMs - PROMPT_MS, resolvedMs, keepsMembers)
    );
  }

  #checkYields(watch: RoomWatch): void {
    const { replica, room, yields } = watch;
    for (const [place, { atMs, members, joined, left }] of yields.entries()) {
      const last = yields[place - 1];
      const before: readonly RoomMember[] = last?.members ?? [];
      const added = members.filter((member) => !before.some((each) => isDeepStrictEqual(each, member)));
      const removed = before.filter(({ id }) => !members.some((each) => each.id === id));
      if (!isDeepStrictEqual([joined, left], [added, removed]))
        this.#breaks(watch, `gave a wrong difference at ${atMs} ms`);
      if (last !== undefined && atMs - last.atMs < YIELD_MS - INSTANT_MS)
        this.#breaks(watch, `yielded too soon at ${atMs} ms`);
      this.#checkReading("room-watch", { replica, room, members, calledMs: atMs - INSTANT_MS, resolvedMs: atMs });
    }
  }

  /** A watch that no longer yields claims that nothing has changed. */
  #checkLastYield(watch: RoomWatch): void {
    const { replica, room, yields, endedMs } = watch;
    const resolvedMs = this.#history.now();
    if (endedMs < Infinity || !this.#links.runs(replica, resolvedMs, resolvedMs)) return;
    const members = yields.at(-1)?.members;
    if (members === undefined) this.#breaks(watch, "never yielded");
    else this.#checkReading("room-watch", { replica, room, members, calledMs: resolvedMs - YIELD_MS, resolvedMs });
  }

  #checkEnd(watch: RoomWatch): void {
    const { replica, abortedMs, endedMs } = watch;
    const stop = this.#history.faults.find(({ kind, replicas }) => kind === "stop" && replicas.includes(replica));
    if (endedMs < Math.min(abortedMs, stop?.fromMs ?? Infinity)) this.#breaks(watch, "has ended for no reason");
    if (endedMs > Math.min(abortedMs, stop?.toMs ?? Infinity) + INSTANT_MS)
      this.#breaks(watch, "has outlived its signal or its replica");
  }

  #breaks({ room, replica }: RoomWatch, what: string): void {
    this.#history.breaks("room-watch", `the watch of ${room} in ${replica} ${what}`);
  }
}

/** Whether it is a newer start of the same id, in true time or by the wall clocks of two replicas. */
function mayHide(other: Guest, guest: Guest): boolean {
  if (other.id !== guest.id) return false;
  return other.calledMs > guest.calledMs || (other.replica !== guest.replica && other.wallMs >= guest.wallMs);
}
