/** What one barrier does, as simply as it can be said. */
import type { BarrierOptions } from "../../../machines/barriers/requests.js";

interface Member {
  isThere: boolean;
  /** The others have gone on without it. */
  isMissed: boolean;
  hasProcess: boolean;
  /** A crash has broken the round before it came. */
  isBroken?: boolean;
}

type Given = Required<Pick<BarrierOptions, "participants" | "threshold" | "onTimeout" | "onCrash">>;

export class BarrierModel {
  readonly #options: Given;
  readonly #timeoutMs: number;
  readonly members = new Map<string, Member>();
  expected: number;
  /** Those who had never come when the others went on. */
  #strangersMissed = 0;
  #dueAtMs = Infinity;
  nowMs = 0;
  told: string[] = [];
  isGone = false;
  releases = 0;

  constructor(options: Given, timeoutMs: number) {
    this.#options = options;
    this.#timeoutMs = timeoutMs;
    const names = typeof options.participants === "number" ? [] : options.participants;
    this.expected = typeof options.participants === "number" ? options.participants : names.length;
    for (const name of names) this.members.set(name, { isThere: false, isMissed: false, hasProcess: false });
  }

  get there(): readonly string[] {
    return Array.from(this.members).flatMap(([who, { isThere }]) => (isThere ? [who] : []));
  }

  arrive(who: string): string {
    const member = this.members.get(who);
    if (member === undefined && this.members.size >= this.expected) return "WRONG_PARTICIPANT";
    if (member?.isThere === true) return "ALREADY_ARRIVED";
    const isMissed = member === undefined ? this.#strangersMissed > 0 : member.isMissed;
    if (member === undefined && isMissed) this.#strangersMissed -= 1;
    const isBroken = member?.isBroken === true;
    this.members.set(who, { isThere: !isMissed && !isBroken, isMissed: false, hasProcess: true });
    if (isMissed) return "released late";
    if (isBroken) {
      this.told.push(`${who} broken: crash`);
      return `waiting ${this.there.length}/${this.expected}`;
    }
    if (this.there.length === 1) this.#dueAtMs = this.nowMs + this.#timeoutMs;
    const answer = `waiting ${this.there.length}/${this.expected}`;
    this.#look();
    return answer;
  }

  join(who: string): void {
    if (this.members.has(who)) return;
    this.members.set(who, { isThere: false, isMissed: false, hasProcess: true });
    this.expected += 1;
  }

  quit(who: string): string {
    if (!this.members.has(who) && this.members.size >= this.expected) return "WRONG_PARTICIPANT";
    if (!this.members.delete(who)) this.#strangersMissed = Math.max(0, this.#strangersMissed - 1);
    this.expected -= 1;
    this.#look();
    return "barrier.left";
  }

  crash(who: string): void {
    const member = this.members.get(who);
    if (member?.hasProcess !== true) return;
    const { onCrash, participants } = this.#options;
    if (onCrash === "shrink") return void this.quit(who);
    if (typeof participants === "number") this.members.delete(who);
    else Object.assign(member, { isThere: false, hasProcess: false });
    if (onCrash !== "break") return;
    const hasWaiters = this.there.length > 0;
    for (const [name, other] of this.members)
      other.isBroken = !other.isThere && name !== who && (other.hasProcess || hasWaiters);
    this.#end("broken: crash");
  }

  tick(): void {
    this.nowMs += 1;
    if (this.#dueAtMs > this.nowMs || this.there.length === 0) return;
    this.#end(this.#options.onTimeout === "fail" ? "broken: timeout" : "released");
  }

  #look(): void {
    if (this.expected === 0) this.isGone = true;
    const { threshold } = this.#options;
    const needed =
      "count" in threshold ? Math.min(threshold.count, this.expected) : Math.ceil(threshold.fraction * this.expected);
    if (this.there.length > 0 && this.there.length >= needed) this.#end("released");
  }

  #end(outcome: string): void {
    for (const who of this.there) this.told.push(`${who} ${outcome}`);
    if (outcome === "released") {
      this.releases += 1;
      for (const member of this.members.values())
        if (!member.isThere) Object.assign(member, { isMissed: true, isBroken: false });
      this.#strangersMissed = this.expected - this.members.size;
    }
    for (const member of this.members.values()) member.isThere = false;
    this.#dueAtMs = Infinity;
  }
}
