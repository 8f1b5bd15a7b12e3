/**
 * Every part of a process notices the same outage of a server. The default log prints the first of their warnings, counts
 * the others, and prints one more when all parts have recovered. An outage that lasts is reported in full again, because
 * its later lines may name the cause. A condition is logged only once, so a counted one that lasts is printed late.
 */
import { codeOf, propertyOf, WARNING_NAME } from "../mishaps.js";
import type { Repeats } from "./repeats.js";

/** Each of these events begins a condition, which its value ends. */
const RECOVERY_OF: ReadonlyMap<string, string> = new Map([
  ["transport.disconnected", "transport.reconnected"],
  ["app.paused", "app.resumed"],
  ["app.rootMissing", "app.rootFound"],
  ["actors.storageUnusable", "actors.storageUsable"],
]);
/** These belong to an outage if their error says so. */
const RETRY_EVENTS: ReadonlySet<string> = new Set([
  "app.transportError",
  "app.workflowsDelayed",
  "app.settingsDelayed",
  "app.standbyDelayed",
  "actor.resultsDelayed",
  "actors.postsDelayed",
  "backlog.unavailable",
]);
const RESTART_EVENTS: ReadonlySet<string> = new Set(["actors.storageRestarted", "workflows.stateRestarted"]);
/** These have other causes too, so they begin no outage, except for a shard whose storage has failed. */
const CONSEQUENCES: ReadonlySet<string> = new Set([
  "actors.shardLost",
  "actors.hostLost",
  "node.fenced",
  "app.rootReplaced",
]);
const OUTAGE_CODES: ReadonlySet<string> = new Set(["LOG_UNAVAILABLE", "STATE_UNAVAILABLE", "TRANSPORT_UNAVAILABLE"]);
/** PostgreSQL's codes, except those for a lost connection and a restart: a wrong password, a full disk. */
const REJECTION_CODE = /^(?!08|57)\d[\dA-Z]{4}$/;

/** For how long after a printed line the following ones are only counted. */
const COUNTED_MS = 20_000;
/** For how long all parts must be well before the outage counts as over. */
const SETTLED_MS = 3_000;

interface Outage {
  /** That of its first line, under which the others are counted. */
  readonly event: string;
  /** The path of each condition that has not ended, by its key. */
  readonly conditions: Map<string, unknown>;
  /** Prints the counted line of each of those conditions. */
  readonly unprinted: Map<string, () => void>;
  /** The nodes that have noticed it, and still run. */
  readonly paths: Set<unknown>;
  readonly startMs: number;
  /** The latest event that has ended a condition. */
  recovery: string | null;
  hasRestarted: boolean;
}

export function isOutageError(error: unknown): boolean {
  return OUTAGE_CODES.has(codeOf(error));
}

export class OutageLines {
  readonly #repeats: Repeats;
  #outage: Outage | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(repeats: Repeats) {
    this.#repeats = repeats;
  }

  /** Takes a warning or error. Returns whether it was counted, and so must not be printed now. */
  absorb(fields: object, message: string, print: () => void): boolean {
    const event = String(propertyOf(fields, "event"));
    const known = this.#outage;
    if (!isSymptom(event, fields) && !(known !== null && CONSEQUENCES.has(event))) return false;
    const outage = known ?? this.#begin(event);
    const path = propertyOf(fields, "path");
    const recovery = RECOVERY_OF.get(event);
    if (recovery !== undefined) outage.conditions.set(keyOf(recovery, fields), path);
    if (event === "transport.disconnected" || event === "actors.storageUnusable") outage.paths.add(path);
    if (RESTART_EVENTS.has(event)) outage.hasRestarted = true;
    this.#endWhenSettled(outage);
    if (known === null || performance.now() - known.startMs >= COUNTED_MS) return false;
    this.#repeats.omit(outage.event, message);
    if (recovery !== undefined) outage.unprinted.set(keyOf(recovery, fields), print);
    return true;
  }

  /** Takes a line below the level of warnings, which may report a recovery. */
  observe(fields: object): void {
    const outage = this.#outage;
    if (outage === null) return;
    const event = String(propertyOf(fields, "event"));
    if (event === "node.ended") return this.#forgetNode(outage, propertyOf(fields, "path"));
    // A replaced root never resumes. Its replica is well again once a root leads or accepts it.
    const isReplaced = event === "app.leading" || event === "session.opened";
    const recovery = isReplaced ? "app.resumed" : event;
    if (!outage.conditions.delete(isReplaced ? keyOf(recovery, {}) : keyOf(recovery, fields))) return;
    outage.recovery = recovery;
    this.#endWhenSettled(outage);
  }

  #begin(event: string): Outage {
    const outage: Outage = {
      event,
      conditions: new Map(),
      unprinted: new Map(),
      paths: new Set(),
      startMs: performance.now(),
      recovery: null,
      hasRestarted: false,
    };
    this.#outage = outage;
    setTimeout(() => this.#printLasting(outage), COUNTED_MS).unref();
    return outage;
  }

  #printLasting(outage: Outage): void {
    if (this.#outage !== outage) return;
    for (const [key, print] of outage.unprinted) if (outage.conditions.has(key)) print();
  }

  /** A node that has ended reports no recovery, and the log prints nothing after its last node. */
  #forgetNode(outage: Outage, path: unknown): void {
    if (!outage.paths.delete(path)) return;
    if (outage.paths.size === 0) return this.#end(outage);
    for (const [key, owner] of outage.conditions) if (owner === path) outage.conditions.delete(key);
    this.#endWhenSettled(outage);
  }

  #endWhenSettled(outage: Outage): void {
    clearTimeout(this.#timer);
    // Real time, as for the count of repeats.
    if (outage.conditions.size === 0) this.#timer = setTimeout(() => this.#end(outage), SETTLED_MS).unref();
  }

  /** Without a sign of recovery nothing is printed, and the count follows like that of any repeats. */
  #end({ event, recovery, conditions, hasRestarted }: Outage): void {
    clearTimeout(this.#timer);
    this.#outage = null;
    if (recovery === null || conditions.size > 0) return;
    const restart = hasRestarted
      ? "; the database has restarted or failed over, and may have lost its latest commits"
      : "";
    const text = `the outage is over${restart}`;
    if (!this.#repeats.admit(recovery, text)) return;
    const omitted = this.#repeats.takeOmitted(event);
    const count = omitted === 0 ? "" : `; ${omitted} more not printed (set the option logger to see all)`;
    process.emitWarning(text + count, { type: WARNING_NAME, code: recovery });
  }
}

function isSymptom(event: string, fields: object): boolean {
  if (RECOVERY_OF.has(event) || RESTART_EVENTS.has(event)) return true;
  if (event === "actors.shardLost") return propertyOf(fields, "cause") === "failed";
  const error = propertyOf(fields, "err");
  return RETRY_EVENTS.has(event) && isOutageError(error) && !REJECTION_CODE.test(codeOf(propertyOf(error, "cause")));
}

function keyOf(recovery: string, fields: object): string {
  return JSON.stringify([recovery, propertyOf(fields, "path"), propertyOf(fields, "kind")]);
}
