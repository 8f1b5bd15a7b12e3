/**
 * A copy of some values that accepts writes also while it is cut off from the others, and merges when it is back.
 *
 * It keeps what was written, not what became of it: a key has those versions that nothing was written over, and what they say
 * together is decided when somebody reads, by the strategy of the key's beginning. So it does not matter in which order replicas
 * exchange what they know, nor how often; what is late or doubled is known already.
 *
 * CF1. A replica's clock knows a write exactly when the replica has it, or had it and something was written over it.
 * CF2. Of two writes that did not know each other both stay, until somebody writes who knows both.
 * CF3. Replicas that know the same read the same: they keep the same versions, but for those that only say that nothing is there.
 * CF4. A deletion is forgotten when every member has it, and has told what it had of lives that ended: before that, something that
 *      did not know the deletion could still come, and would meet it at some members only.
 * CF5. What a life without memory writes waits until every member has told it what is known, and counts on that one: otherwise it
 *      would meet deletions that some have forgotten and others have not. Whoever reads here sees it at once.
 * CF6. No two processes write as one actor: the same count with different values is refused, never resolved.
 * CF7. An ended incarnation leaves the clocks when every member knows its successor: nothing more can come from it.
 * CF8. What it wrote and nobody had heard is written anew by an heir, over what it was written over.
 * CF9. Until a life has met every member, what it adds to a counter under the member's name is stored under its own.
 */
import type { Refusal } from "../state/log-machine.js";
import { isSameData } from "../state/plain-data.js";
import { compareTimes, HYBRID_BEGIN, type HybridTime, nextTime } from "./hybrid-clock.js";
import { moveCounts } from "./mergers.js";
import { refuseDuplicate, refuseGap, refuseStranger, refuseSuperseded } from "./refusals.js";
import type { ReplicaLegacy, ReplicaMessage, SavedReplica, WaitingWrite } from "./replica-message.js";
import { type ConflictStrategy, type Reading, resolve, type Version } from "./strategies.js";
import { actorOf, countOf, knows, knowsAll, mergeClocks, type VectorClock } from "./vector-clock.js";

export interface ReplicaOptions {
  /** One of `members`. */
  readonly name: string;
  /** Grows with each life of the process, from 1: for example the time of its start. Never the same for two, unless `saved` goes on. */
  readonly incarnation: number;
  /** Names of all replicas: what one of them has not yet told to know is kept for it. */
  readonly members: readonly string[];
  /** By beginnings of keys, the longest that fits; the same at all members. @default reject for all */
  readonly strategies?: Readonly<Record<string, ConflictStrategy>>;
  /** From `save()`, of this incarnation, and not older than any message that it has sent. @default nothing: the others tell it */
  readonly saved?: SavedReplica;
}

export type Merged = { readonly changed: readonly string[] } | { readonly refusal: Refusal };

/** The only strategy that needs no function and loses no write. */
const KEEP_ALL: ConflictStrategy = { type: "reject" };
const NOTHING: VectorClock = {};

export class Replica {
  readonly #name: string;
  readonly incarnation: number;
  readonly #actor: string;
  readonly #strategies: readonly (readonly [prefix: string, strategy: ConflictStrategy])[];
  readonly #entries = new Map<string, readonly Version[]>();
  /** Keys with a version that is a deletion. */
  readonly #deleted = new Set<string>();
  /** What each other member has told to know. */
  readonly #members = new Map<string, { readonly incarnation: number; readonly clock: VectorClock }>();
  #clock: VectorClock;
  #forgotten: VectorClock;
  /** Members that have told this life what they know. */
  readonly #met: Set<string>;
  /** What it wrote before it had met all. */
  readonly #waiting: Map<string, WaitingWrite>;
  #time: HybridTime = HYBRID_BEGIN;

  constructor({ name, incarnation, members, strategies = {}, saved }: ReplicaOptions) {
    this.#name = name;
    this.incarnation = incarnation;
    this.#actor = actorOf(name, incarnation);
    this.#strategies = Object.entries(strategies).toSorted(([one], [other]) => other.length - one.length);
    for (const member of members) if (member !== name) this.#members.set(member, { incarnation: 0, clock: NOTHING });
    this.#met = new Set(saved?.met);
    this.#waiting = new Map(saved?.waiting);
    this.#forgotten = saved?.forgotten ?? NOTHING;
    this.#clock = saved?.clock ?? { [this.#actor]: 1 };
    for (const [key, versions] of saved?.entries ?? []) this.#take(key, versions);
  }

  /** How much it knows. */
  get clock(): VectorClock {
    return this.#clock;
  }

  /** The name under which it writes, for `addToCounter`. */
  get actor(): string {
    return this.#actor;
  }

  /** Members that have not told this life yet what they know: until there are none, no member is told what it writes. */
  get unmet(): readonly string[] {
    return Array.from(this.#members.keys()).filter((member) => !this.#met.has(member));
  }

  get hasMetAll(): boolean {
    return this.unmet.length === 0;
  }

  /** Whether another member has told to know all that this life wrote; true if it is the only one. */
  get isKnownToOthers(): boolean {
    const count = countOf(this.#clock, this.#actor);
    const clocks = Array.from(this.#members.values(), ({ clock }) => clock);
    return clocks.length === 0 || clocks.some((clock) => knows(clock, this.#actor, count));
  }

  get(key: string): Reading {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) return this.#resolve(key);
    return waiting.value === undefined ? { kind: "none" } : { kind: "value", value: waiting.value };
  }

  /** Keys that have a value, or a conflict. */
  keys(prefix = ""): readonly string[] {
    const keys = [...new Set([...this.#entries.keys(), ...this.#waiting.keys()])];
    return keys.filter((key) => key.startsWith(prefix) && this.get(key).kind !== "none").toSorted();
  }

  /** Writes over all that this replica has of the key. Undefined deletes it. */
  put(key: string, value: unknown, nowMs: number): void {
    this.#time = nextTime(this.#time, nowMs);
    const written = this.hasMetAll ? value : this.#countedByThisLife(key, value); // CF9
    const write: WaitingWrite = { time: this.#time, ...(written !== undefined && { value: written }) };
    if (this.hasMetAll) this.#write(key, write, []);
    else this.#waiting.set(key, write); // CF5
  }

  #countedByThisLife(key: string, value: unknown): unknown {
    const strategy = this.#strategyOf(key);
    if (strategy.type !== "merge_function") return value;
    const reading = this.get(key);
    const before = reading.kind === "value" ? reading.value : undefined;
    return moveCounts(strategy.merge, before, value, this.#name, this.#actor);
  }

  delete(key: string, nowMs: number): void {
    if (this.#entries.has(key) || this.#waiting.has(key)) this.put(key, undefined, nowMs);
    if (this.#members.size === 0) this.#forgetDeletions();
  }

  #write(key: string, write: WaitingWrite, siblings: readonly Version[]): void {
    const before = this.#entries.get(key) ?? [];
    const isKept =
      before.length === 1 && siblings.length === 0 && this.#strategyOf(key).type === "application_callback";
    const [over] = isKept ? before : [];
    const version: Version = {
      actor: this.#actor,
      count: this.#countUp(),
      ...write,
      ...(over !== undefined && { over: { actor: over.actor, count: over.count, value: over.value } }),
    };
    this.#keep(key, [...siblings, version]);
  }

  /** To be sent to this member whenever there is something new, and now and then. It may be lost, late or doubled. */
  messageTo(member: string): ReplicaMessage {
    const { incarnation = 0, clock = NOTHING } = this.#members.get(member) ?? {};
    return this.#messageSince(knowsAll(clock, this.#forgotten) ? clock : NOTHING, incarnation);
  }

  /**
   * For an heir, instead of a message, once one was refused as `SUPERSEDED`: another life has taken this one's place. `inherited` is
   * what this one knew when an heir last took its legacy.
   */
  legacyFor(member: string, inherited: VectorClock = NOTHING): ReplicaLegacy {
    const { incarnation = 0, clock = NOTHING } = this.#members.get(member) ?? {};
    const message = this.#messageSince(mergeClocks(clock, inherited), incarnation);
    return { ...message, waiting: Array.from(this.#waiting) };
  }

  /** Writes anew what only an ended life knew (CF8). Returns the keys; null before it has met all: another member is to do it. */
  inherit(
    { from, incarnation, since, clock, entries, waiting }: ReplicaLegacy,
    nowMs: number,
  ): readonly string[] | null {
    if (!this.hasMetAll) return null;
    const actor = actorOf(from, incarnation);
    const isNew = (each: Version): boolean =>
      each.actor === actor && !knows(since, actor, each.count) && countOf(this.#clock, actor) < each.count;
    const written = entries.flatMap(([key, versions]) =>
      versions.filter(isNew).map((each) => this.#writeAnew(key, each, this.#notReplacedBy(key, versions, clock))),
    );
    const late = waiting.map(([key, write]) => this.#writeAnew(key, write, this.#entries.get(key) ?? []));
    const changed = [...written, ...late].filter((key) => key !== null);
    for (const key of changed) this.#ask(key, nowMs);
    return changed;
  }

  /** Null if it was done before. */
  #writeAnew(key: string, { time, value }: WaitingWrite, siblings: readonly Version[]): string | null {
    const isSameWrite = (each: Version): boolean =>
      compareTimes(each.time, time) === 0 && isSameData(each.value, value);
    if (this.#entries.get(key)?.some(isSameWrite) === true) return null;
    if (compareTimes(time, this.#time) > 0) this.#time = time;
    this.#write(key, { time, ...(value !== undefined && { value }) }, siblings);
    return key;
  }

  /** All of it, for the same life to go on after a restart. */
  save(): SavedReplica {
    return { ...this.#messageSince(NOTHING, 0), met: Array.from(this.#met), waiting: Array.from(this.#waiting) };
  }

  /** Takes what another member knows. `changed` are the keys of which it had something new. */
  merge(message: ReplicaMessage, nowMs: number): Merged {
    const refusal = this.#refuse(message);
    if (refusal !== null) return { refusal };
    const { clock, entries, forgotten } = message;
    const changed = entries.filter(([key, versions]) => this.#mergeKey(key, versions, clock)).map(([key]) => key);
    if (Object.keys(message.since).length === 0) changed.push(...this.#dropMissing(message));
    this.#clock = mergeClocks(this.#clock, clock); // CF1
    this.#forgotten = mergeClocks(this.#forgotten, forgotten);
    for (const key of [...changed, ...this.#meet(message)]) this.#ask(key, nowMs);
    this.#forgetDeletions();
    this.#forgetIncarnations();
    return { changed };
  }

  /** Returns the keys of what need not wait any more. */
  #meet({ from, incarnation, to, clock }: ReplicaMessage): readonly string[] {
    const before = this.#members.get(from);
    const known = before?.incarnation === incarnation ? before.clock : NOTHING;
    this.#members.set(from, { incarnation, clock: mergeClocks(known, clock) });
    if (to === this.incarnation) this.#met.add(from);
    if (this.#waiting.size === 0 || !this.hasMetAll) return [];
    const waiting = Array.from(this.#waiting);
    this.#waiting.clear();
    return waiting.map(([key, write]) => {
      // CF5: beside what is there, and over what only says that nothing is.
      this.#write(key, write, this.#resolve(key).kind === "none" ? [] : (this.#entries.get(key) ?? []));
      return key;
    });
  }

  #refuse(message: ReplicaMessage): Refusal | null {
    const { from, incarnation, clock, since, entries } = message;
    if (!this.#members.has(from)) return refuseStranger(from);
    const latest = this.#latestLife(from);
    if (incarnation < latest) return refuseSuperseded(from, incarnation, latest);
    if (countOf(clock, this.#actor) > countOf(this.#clock, this.#actor)) return refuseDuplicate(this.#actor);
    if (!knowsAll(this.#clock, since)) return refuseGap(from);
    for (const [key, versions] of entries) {
      const twin = versions.find((each) => isTwin(each, this.#entries.get(key) ?? []));
      if (twin !== undefined) return refuseDuplicate(twin.actor, key);
    }
    return null;
  }

  /** Keeps what the other has or does not know, and takes what is new (CF2). */
  #mergeKey(key: string, theirs: readonly Version[], clock: VectorClock): boolean {
    const own = this.#entries.get(key) ?? [];
    const kept = this.#notReplacedBy(key, theirs, clock);
    const added = theirs.filter((each) => !knows(this.#clock, each.actor, each.count));
    if (kept.length === own.length && added.length === 0) return false;
    this.#take(key, [...kept, ...added]);
    return true;
  }

  #notReplacedBy(key: string, theirs: readonly Version[], clock: VectorClock): readonly Version[] {
    const own = this.#entries.get(key) ?? [];
    return own.filter((each) => !knows(clock, each.actor, each.count) || theirs.some((one) => isSame(one, each)));
  }

  /** A whole copy does not name what its sender has forgotten. */
  #dropMissing({ clock, entries }: ReplicaMessage): readonly string[] {
    const named = new Set(entries.map(([key]) => key));
    const missing = Array.from(this.#entries.keys()).filter((key) => !named.has(key));
    return missing.filter((key) => this.#mergeKey(key, [], clock));
  }

  /** The application decides once; the others get its answer as a write over all siblings. */
  #ask(key: string, nowMs: number): void {
    const versions = this.#entries.get(key) ?? [];
    if (this.#strategyOf(key).type !== "application_callback" || !this.hasMetAll) return;
    if (versions.every(({ value }) => isSameData(value, versions[0]?.value))) return;
    const reading = this.#resolve(key);
    this.put(key, reading.kind === "value" ? reading.value : undefined, nowMs);
  }

  #forgetDeletions(): void {
    const names = [this.#name, ...this.#members.keys()];
    // CF4: who knows the present life of each takes nothing more of those before.
    if (!names.every((name) => this.#isKnownToAll(actorOf(name, this.#latestLife(name)), 1))) return;
    for (const key of this.#deleted) {
      const versions = this.#entries.get(key) ?? [];
      const isKnown = versions.every((each) => this.#isKnownToAll(each.actor, each.count));
      if (!isKnown || this.#resolve(key).kind !== "none") continue; // CF4
      for (const { actor, count } of versions) this.#forgotten = mergeClocks(this.#forgotten, { [actor]: count });
      this.#keep(key, []);
    }
  }

  #isKnownToAll(actor: string, count: number): boolean {
    for (const { clock } of this.#members.values()) if (!knows(clock, actor, count)) return false;
    return true;
  }

  /** Who knows the successor takes nothing more of those before, and has told what it had of them. */
  #forgetIncarnations(): void {
    for (const name of [this.#name, ...this.#members.keys()]) {
      const latest = this.#latestLife(name);
      const hasEnded = Object.keys(this.#clock).some((actor) => isLifeOf(actor, name) && lifeOf(actor) < latest);
      if (!hasEnded || !this.#isKnownToAll(actorOf(name, latest), 1)) continue;
      const ended = { [`${name}#`]: latest - 1 }; // CF7
      this.#clock = mergeClocks(this.#clock, ended);
      this.#forgotten = mergeClocks(this.#forgotten, ended);
    }
  }

  /** Also if only others have heard of it. */
  #latestLife(name: string): number {
    const lives = Object.keys(this.#clock).filter((actor) => isLifeOf(actor, name));
    return Math.max(this.#members.get(name)?.incarnation ?? 0, ...lives.map(lifeOf));
  }

  #messageSince(since: VectorClock, to: number): ReplicaMessage {
    const isNew = ({ actor, count }: Version) => !knows(since, actor, count);
    const entries = Array.from(this.#entries).filter(([, versions]) => versions.some(isNew));
    const [from, incarnation, clock, forgotten] = [this.#name, this.incarnation, this.#clock, this.#forgotten];
    return { from, incarnation, to, clock, since, forgotten, entries };
  }

  #countUp(): number {
    const count = countOf(this.#clock, this.#actor) + 1;
    this.#clock = { ...this.#clock, [this.#actor]: count };
    return count;
  }

  /** Its next write is later than all of these. */
  #take(key: string, versions: readonly Version[]): void {
    for (const { time } of versions) if (compareTimes(time, this.#time) > 0) this.#time = time;
    this.#keep(key, versions);
  }

  #keep(key: string, versions: readonly Version[]): void {
    if (versions.length === 0) this.#entries.delete(key);
    else this.#entries.set(key, versions);
    if (versions.some(({ value }) => value === undefined)) this.#deleted.add(key);
    else this.#deleted.delete(key);
  }

  #resolve(key: string): Reading {
    return resolve(key, this.#entries.get(key) ?? [], this.#strategyOf(key));
  }

  /** The same at all members (CF3). */
  #strategyOf(key: string): ConflictStrategy {
    return this.#strategies.find(([prefix]) => key.startsWith(prefix))?.[1] ?? KEEP_ALL;
  }
}

function isSame(one: Version, other: Version): boolean {
  return one.actor === other.actor && one.count === other.count;
}

/** The same write by its count, and another one by its value (CF6). */
function isTwin(version: Version, own: readonly Version[]): boolean {
  return own.some((each) => isSame(each, version) && !isSameData(each.value, version.value));
}

/** Not the mark of those that have ended. */
function isLifeOf(actor: string, name: string): boolean {
  return actor.startsWith(`${name}#`) && actor.length > name.length + 1;
}

function lifeOf(actor: string): number {
  return Number(actor.slice(actor.lastIndexOf("#") + 1));
}
