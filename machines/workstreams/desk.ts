/** The tables of the workstreams during one decision. */
import { Draft } from "../state/draft.js";
import type { Facts, Proposal, Tables } from "../state/log-machine.js";
import type { FileConflict } from "./file-changes.js";
import type {
  AttemptNews,
  Counter,
  Delivery,
  GroupEvent,
  GroupSettings,
  GroupSummary,
  GuardianQuery,
  StreamWish,
  Supply,
  WorkstreamNotice,
  WorkstreamsOptions,
} from "./requests.js";
import { type WorkstreamEvent, type WorkstreamState, workstreamTable } from "./workstream.js";

export interface Group extends GroupSummary {
  readonly isSealed: boolean;
  /** `retriesMax` was not given, so snoozes are unlimited. Absent in groups that 0.5.0 has opened. */
  readonly hasDefaultRetries?: boolean;
  readonly isSequential: boolean;
  readonly isCheckpointDue: boolean;
  /** The streams that converge with the merge that is under way; null without one. */
  readonly merging: readonly string[] | null;
  /** Its workspaces are being removed: that is the last thing that it does. */
  readonly isTidying: boolean;
  /** How it is to end, once its handlers have. */
  readonly ending: {
    readonly state: "failed" | "cancelled";
    readonly message: string;
    /** Absent for a cancellation, and in the records of 0.5.0. */
    readonly isMergeFailure?: boolean;
  } | null;
  readonly conflicts: readonly FileConflict[];
}

export interface StreamName {
  readonly group: string;
  readonly id: string;
}

export interface Stream extends StreamName, Omit<StreamWish, "input"> {
  readonly state: WorkstreamState;
  readonly sinceMs: number;
  /** Why it came into this state, where that needs saying. */
  readonly message: string;
  readonly failures: number;
  /** When its last error has asked to run again, in milliseconds since 1970. */
  readonly dueMs?: number | null;
  readonly task: string | null;
  /** Of its attempt, while it has one. */
  readonly token: number | null;
  /** The changed files that go with its partial result. */
  readonly saved: string | null;
}

export interface Attempt extends StreamName {
  readonly token: number;
  readonly lease: string;
  readonly worker: string | null;
  readonly supply: Supply;
  readonly isReceiving: boolean;
  /** It has given up a wait for a message, and has had neither one nor progress since: it may be about to wait again. */
  readonly isPolling: boolean;
  /** It has given up a wait for a lock or a resource, and has had neither a grant nor progress since. */
  readonly isRetrying?: boolean;
  /** It holds a lock or a resource that somebody waits for. */
  readonly isInTheWay: boolean;
  /**
   * `on`: the guardian expects progress of it. `lapsed`: the wait for it was given up, and its time goes on. `overdue`: that has run out, and it
   * is asked if it is waited for again within another `timeoutMs`.
   */
  readonly watch: "off" | "on" | "lapsed" | "overdue";
  /** Why it is questioned. */
  readonly cause: GuardianQuery["cause"] | null;
  /** Since it was questioned for a deadlock: then only a part of it waits. */
  readonly hasProgressed: boolean;
  /** What follows when it has stopped. */
  readonly verdict: "retry" | "fail" | "cancel" | null;
}

export interface Beat {
  readonly heardMs: number;
  readonly status?: unknown;
}

interface Sitting {
  readonly facts: Facts;
  readonly limits: Required<WorkstreamsOptions>;
  readonly asker: Omit<Proposal<unknown>, "request">;
}

const MESSAGE_LENGTH_MAX = 500;
/** After so many writes a decision leaves the rest to another one. */
const WRITES_MAX = 400;

export class Desk extends Draft<WorkstreamNotice> implements Sitting {
  readonly facts: Facts;
  readonly limits: Sitting["limits"];
  readonly asker: Sitting["asker"];
  /** Groups in which something may follow from this decision. */
  readonly touched = new Set<string>();
  /** Somebody has begun or ceased to hold or want a resource. */
  haveDemandsChanged = false;
  /** Somebody has ceased to wait for a message or a resource without getting it. */
  isWaitGivenUp = false;

  constructor(tables: Tables, { facts, limits, asker }: Sitting) {
    super(tables);
    this.facts = facts;
    this.limits = limits;
    this.asker = asker;
  }

  /** If this decision has written much, the caller is to stop: the alarm goes on at once (WG8). */
  putsOff(alarm: string): boolean {
    if (this.writes.count >= WRITES_MAX) this.wake(alarm, 0);
    return this.writes.count >= WRITES_MAX;
  }

  /** A copy: the table may be changed while it is gone through. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- whoever names a table knows what is in it
  rows<Value>(table: string): readonly (readonly [key: string, value: Value])[] {
    return Array.from(this.entries(table)) as [string, Value][];
  }

  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- whoever names a table knows what is in it
  values<Value>(table: string): readonly Value[] {
    return Array.from(this.entries(table), ([, value]) => value as Value);
  }

  group(id: string): Group {
    return this.get("groups", id) as Group;
  }

  settings(group: string): GroupSettings {
    return this.get("settings", group) as GroupSettings;
  }

  stream({ group, id }: StreamName): Stream {
    return this.get(`streams ${group}`, id) as Stream;
  }

  /** Each comes after its dependencies. */
  streams(group: string): readonly Stream[] {
    return this.values(`streams ${group}`);
  }

  attempt(token: number | null): Attempt | undefined {
    return this.get("attempts", String(token)) as Attempt | undefined;
  }

  attempts(group: string): readonly Attempt[] {
    return this.streams(group).flatMap(({ token }) => (token === null ? [] : (this.attempt(token) ?? [])));
  }

  /** Those that are not merged, oldest first. */
  deliveries(group: string): readonly Delivery[] {
    return this.values(`deliveries ${group}`);
  }

  changeGroup(id: string, change: Partial<Group>): void {
    this.set("groups", id, { ...this.group(id), ...change });
    this.touched.add(id);
  }

  changeStream(name: StreamName, change: Partial<Stream>): void {
    this.set(`streams ${name.group}`, name.id, { ...this.stream(name), ...change });
  }

  changeAttempt({ token }: Attempt, change: Partial<Attempt>): void {
    this.set("attempts", String(token), { ...this.attempt(token), ...change });
  }

  /** The only way in which a stream changes its state. @throws Error for a step that the drawn machine does not have */
  move(name: StreamName, event: WorkstreamEvent["type"], message = ""): void {
    const before = this.stream(name).state;
    const state = workstreamTable[before][event];
    if (state === undefined) throw new Error(`workstream ${name.id} is ${before}, where ${event} cannot happen`);
    this.changeStream(name, { state, sinceMs: this.facts.nowMs, message: clip(message) });
    this.touched.add(name.group);
    this.note(name, event, message);
  }

  note({ group, id }: { readonly group: string; readonly id?: string }, what: string, message = ""): void {
    const number = this.raise(group, "events");
    const event: GroupEvent = { number, atMs: this.facts.nowMs, what, stream: id ?? null, message: clip(message) };
    this.set(`events ${group}`, String(number), event);
    this.delete(`events ${group}`, String(number - this.limits.eventsMax));
  }

  count(group: string, counter: Counter): number {
    return Number(this.get(counter, group) ?? 0);
  }

  raise(group: string, counter: Counter): number {
    const count = this.count(group, counter) + 1;
    this.set(counter, group, count);
    this.rouse(group, counter);
    return count;
  }

  /** Tells those who wait for the counter, once. */
  rouse(group: string, counter: Counter): void {
    const table = `waits ${counter} ${group}`;
    if (this.size(table) === 0) return;
    for (const [lease] of this.entries(table)) this.tell(lease, { type: "group.changed", group });
    this.clear(table);
  }

  inform({ lease, token }: Attempt, news: AttemptNews): void {
    this.tell(lease, { ...news, token });
  }
}

export function clip(message: string): string {
  return (message.length <= MESSAGE_LENGTH_MAX ? message : `${message.slice(0, MESSAGE_LENGTH_MAX)}…`).toWellFormed();
}
