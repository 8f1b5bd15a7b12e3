/**
 * Finds the invocation that kills its process, by running suspects apart from the node's other invocations.
 *
 * Suspects run in turns. A turn ends when its invocations have ended or `turnMs` has passed, since a callback may run for
 * ever. Many suspects share a few turns, and a group whose turn ended in a crash is divided again by the next process.
 * Other invocations start between the turns. Call `enter` before an invocation starts, and `leave` after it has ended.
 */
import { type Suspicion, TURN_MS } from "../../../../machines/actors/interruptions.js";
import { HEALTHY_MS } from "../../../../machines/actors/progress.js";
import type { Clock, Timer } from "../../../base/time/clock.js";
import { coalesced } from "../../../base/time/turns.js";

export interface Isolated {
  /** Null for an ordinary invocation. */
  readonly suspicion: Suspicion | null;
  /** The wait is over. */
  admit(turn: "alone" | "group" | null): void;
  /** Its turn has ended, and it still runs. */
  survived(): void;
}

/** The number of groups into which equally suspect invocations are divided. */
const GROUPS = 4;
/** How long the first suspect waits for those of other shards, which are loaded at about the same time. */
const GATHER_MS = 200;

export class Isolation {
  readonly #clock: Clock;
  /** The ordinary invocations that have started since the last turn. */
  readonly #running = new Set<Isolated>();
  readonly #waiting = new Set<Isolated>();
  readonly #suspects = new Map<Isolated, Suspicion>();
  /** Suspects that still run after their turns. One of them may yet cause a crash, until `#healthyMs`. */
  readonly #survivors = new Set<Isolated>();
  /** By the number of strikes. A size never shrinks, so that the last groups are as large as the first. */
  readonly #groupSizes = new Map<number, number>();
  #turn: { readonly members: Set<Isolated>; readonly endMs: number } | null = null;
  #lastStartMs = 0;
  #gatheredMs = 0;
  #healthyMs = 0;
  #timer: Timer | null = null;
  readonly #reviewSoon: () => void;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#reviewSoon = coalesced(clock, () => this.#review());
  }

  /** Returns true if the invocation may start at once. Otherwise `admit` is called later. */
  enter(entrant: Isolated): boolean {
    const { suspicion } = entrant;
    if (suspicion === null && this.isOpen) {
      this.#track(entrant);
      return true;
    }
    if (this.isOpen) this.#gatheredMs = this.#clock.now() + GATHER_MS;
    if (suspicion === null) this.#waiting.add(entrant);
    else this.#suspects.set(entrant, suspicion);
    this.#reviewSoon();
    return false;
  }

  leave(entrant: Isolated): void {
    this.#running.delete(entrant);
    this.#survivors.delete(entrant);
    if (this.isOpen) return;
    this.#waiting.delete(entrant);
    this.#suspects.delete(entrant);
    this.#turn?.members.delete(entrant);
    this.#reviewSoon();
  }

  /** Whether no suspect runs or waits, so that ordinary invocations start at once. */
  get isOpen(): boolean {
    return this.#turn === null && this.#suspects.size === 0 && this.#waiting.size === 0;
  }

  #track(entrant: Isolated): void {
    this.#running.add(entrant);
    this.#lastStartMs = this.#clock.now();
  }

  #review(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    const turn = this.#turn;
    if (turn !== null && turn.members.size > 0 && this.#waitsUntil(turn.endMs)) return;
    this.#turn = null;
    for (const member of turn?.members ?? []) {
      this.#survivors.add(member);
      member.survived();
    }
    if (turn !== null || this.#suspects.size === 0) this.#admitWaiting();
    if (this.#suspects.size === 0) return this.#groupSizes.clear();
    const quietMs = this.#running.size === 0 ? 0 : this.#lastStartMs + TURN_MS;
    if (!this.#waitsUntil(Math.max(this.#gatheredMs, quietMs))) this.#startTurn();
  }

  #waitsUntil(atMs: number): boolean {
    const leftMs = Math.ceil(atMs - this.#clock.now());
    if (leftMs > 0) this.#timer = this.#clock.setTimeout(() => this.#review(), leftMs);
    return leftMs > 0;
  }

  #admitWaiting(): void {
    for (const entrant of Array.from(this.#waiting)) {
      if (!this.#waiting.delete(entrant)) continue;
      this.#track(entrant);
      entrant.admit(null);
    }
  }

  /** The likeliest culprits go first: once their actors are paused, the crashes end for all others. */
  #startTurn(): void {
    const suspects = [...this.#suspects];
    const strikes = suspects.reduce((most, [, each]) => Math.max(most, each.strikes), 0);
    const likeliest = suspects.filter(([, each]) => each.strikes === strikes);
    const size = Math.max(this.#groupSizes.get(strikes) ?? 0, Math.ceil(likeliest.length / GROUPS));
    const group = new Map(likeliest.slice(0, size));
    const turnMs = [...group.values()].reduce((longest, each) => Math.max(longest, each.turnMs), 0);
    const nowMs = this.#clock.now();
    if (nowMs >= this.#healthyMs) this.#survivors.clear();
    const isAlone = group.size === 1 && this.#survivors.size === 0;
    this.#healthyMs = nowMs + HEALTHY_MS;
    this.#groupSizes.set(strikes, size);
    this.#running.clear();
    this.#turn = { members: new Set(group.keys()), endMs: nowMs + turnMs };
    this.#waitsUntil(this.#turn.endMs);
    for (const member of group.keys()) {
      this.#suspects.delete(member);
      member.admit(isAlone ? "alone" : "group");
    }
  }
}
