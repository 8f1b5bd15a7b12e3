/**
 * The root's list of live actors. It exists from the first request on, and only in memory: replicas report again to a
 * new root. They renew nothing, because the tree's own heartbeats tell when one has gone.
 *
 * LD1. A key has one entry. A start that follows a registered one wins; otherwise the wall time decides, then the path.
 * LD2. The loser's replica is told until it answers, and the winner's receipt waits a while for that.
 * LD3. Only the replica that holds an entry can remove it.
 * LD4. The list is complete when each expected replica has reported all, has no live actors, has ended, or has stayed silent.
 * LD5. Actors start during an outage too. So after one, the list is incomplete until each replica has reported afresh.
 * LD6. A site with rooms is told when a replica begins to use rooms, because a rule may keep the replica from calling it.
 */
import { compareEpochs } from "../../../machines/node/epoch.js";
import { decodeEndNotice } from "../../tree/protocol/end-notice.js";
import { isReplicaPath } from "../../tree/protocol/replica-path.js";
import { endSubject } from "../../tree/protocol/subjects.js";
import type { Caller } from "../../tree/node/caller/caller.js";
import type { Children } from "../../tree/node/children/children.js";
import type { OpenLink } from "../../tree/node/children/pool-entrance.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { deathEvidenceOf } from "../../tree/node/core/death-evidence.js";
import { InvalidInput, type PreparedHandler } from "../../tree/node/handlers/executor.js";
import {
  FIND_LIVE,
  type HostProcess,
  type LiveClaim,
  type LiveListing,
  type LiveNotice,
  type LiveQuestion,
  type LiveReceipt,
  type LiveReport,
  type LiveRoute,
  NOTIFY_LIVE,
  REPORT_LIVE,
  ROOMS_KIND,
  toLiveQuestion,
  toLiveReport,
} from "./live-protocol.js";
import { ListedReplica, type ListedReplicaPort } from "./live-replica.js";
import { type ExpectedReplicas, onExpectedReplicas } from "../../coordination/replicas/root-succession.js";

interface Root extends Pick<ListedReplicaPort, "core" | "caller"> {
  readonly children: Children;
  readonly pulse: { readonly resumedAtMs: number | undefined; noteLateness(): void };
}

interface Entry {
  readonly replica: ListedReplica;
  readonly serial: number;
  readonly wallMs: number;
  /** By the root's monotonic clock. */
  readonly startedAtMs: number;
  readonly registeredAtMs: number;
}

/** The share of the detector's `deadMs` that replicas have to reach a new root. An election takes the rest. */
const REBUILD_SHARE = 0.4;
const REBUILD_MIN_MS = 1_000;
/** The share of `deadMs` after which a silent replica's actors are gone. Callers need the rest to learn of it. */
const SILENCE_SHARE = 0.9;
const START_PRECISION_MS = 5;
const ROOMS_PREFIX = `${ROOMS_KIND}/`;

const directories = new WeakMap<NodeCore, LiveDirectory>();

/** Returns the root's handler for a request to the directory, or undefined for any other name. */
export function liveDirectoryHandler(root: Root, name: string): PreparedHandler | undefined {
  if (name !== REPORT_LIVE && name !== FIND_LIVE) return undefined;
  return (input, { origin }) => answerLive(root, name, input, origin?.caller ?? null);
}

/** @throws InvalidInput */
export function answerLive(root: Root, name: string, input: unknown, caller: string | null): unknown {
  const directory = directories.get(root.core) ?? new LiveDirectory(root);
  directories.set(root.core, directory);
  root.pulse.noteLateness();
  if (name === FIND_LIVE) return directory.find(toLiveQuestion(input));
  if (caller === null) throw new InvalidInput("the request does not name its caller");
  return directory.report(caller, toLiveReport(input));
}

class LiveDirectory implements ListedReplicaPort {
  readonly core: NodeCore;
  readonly caller: Caller;
  rollCall: number | null = null;
  readonly #children: Children;
  readonly #pulse: Root["pulse"];
  /** The replicas that have yet to answer the roll call, by path. */
  readonly #called = new Map<string, ListedReplica>();
  readonly #replicas = new Map<string, ListedReplica>();
  readonly #entries = new Map<string, Entry>();
  #incompleteUntilMs: number;
  #registrations = 0;

  constructor({ core, caller, children, pulse }: Root) {
    this.#pulse = pulse;
    this.#children = children;
    this.core = core;
    this.caller = caller;
    this.#incompleteUntilMs = core.now() + rebuildMsOf(core);
    onExpectedReplicas(core, (expected) => this.#expect(expected));
    const forget = deathEvidenceOf(core)?.listen(({ path, evidence }) => {
      if (evidence !== "exited") return; // EV3
      const replica = this.#replicas.get(path);
      if (replica !== undefined) this.#remove(replica);
      this.#endCall(path);
    });
    if (forget !== undefined) core.emitter.on("node.ended", forget);
    core.emitter.on("node.ended", () =>
      [...this.#replicas.values(), ...this.#called.values()].forEach((replica) => replica.close()),
    );
  }

  /** Asks each expected replica to report, for what is left of its time. */
  #expect(expected: ExpectedReplicas): void {
    const leftMs = expected.sinceMs + rebuildMsOf(this.core) - this.core.now();
    this.#incompleteUntilMs = -Infinity;
    const { transport } = this.core.options;
    for (const path of expected.paths) {
      if (this.#replicas.has(path) || deathEvidenceOf(this.core)?.verdictOn(path)?.evidence === "exited") continue;
      const replica = new ListedReplica(this, path, null, Math.max(1, leftMs));
      this.#replicas.set(path, replica);
      // In a rolling deploy, the next replica often stops before it has reported to this root.
      replica.endNotices = transport.subscribe(endSubject(transport, path), (payload) => {
        const notice = decodeEndNotice(payload);
        if (notice !== null && notice.speaker !== "silence") this.lost(replica);
      });
      replica.check();
    }
  }

  find({ keys, doubted, kinds, withReplicas, processes }: LiveQuestion): LiveListing {
    this.#dropSilent();
    this.#callRoll();
    for (const path of doubted) this.#replicas.get(path)?.check();
    const replicas = [...this.#replicas.values()];
    const hosts = replicas.filter((replica) => replica.entries > 0);
    const isRebuilt = this.core.now() >= this.#incompleteUntilMs && replicas.every(({ isComplete }) => isComplete); // LD4
    const hostsOf = (kind: string): string[] =>
      hosts.filter((host) => host.entriesByKind.has(kind)).map(({ path }) => path);
    return {
      routes: keys.map((key) => routeTo(this.#entries.get(key))),
      hosts: hosts.map(({ path }) => path),
      ...(kinds && { hostsOfKinds: kinds.map(hostsOf) }),
      ...(withReplicas === true && { replicas: replicas.map(({ path }) => path) }),
      ...(processes && { exited: processes.filter((host) => this.#hasExited(host)).map(({ boot }) => boot) }),
      unconfirmed: hosts.filter(({ isUnconfirmed }) => isUnconfirmed).map(({ path }) => path),
      isComplete: isRebuilt && this.core.options.transport.connected && this.#called.size === 0, // LD5
    };
  }

  async report(path: string, report: LiveReport): Promise<LiveReceipt> {
    const replica = this.#reporter(path, report);
    if (replica === null) return { registration: null, repeat: [], sentAtMs: this.core.now() };
    replica.reportNumber = report.number;
    replica.isComplete = report.status === "complete";
    if (report.status === "leaving") this.#remove(replica);
    for (const key of report.ended) this.#withdraw(key, replica); // LD3
    for (const key of report.unawaited) replica.awaited.delete(key);
    for (const key of report.awaited) {
      if (this.#entries.has(key)) replica.tellStarted(key);
      else replica.awaited.add(key);
    }
    if (report.rollCall === this.rollCall) this.#endCall(path);
    const losers = new Set<ListedReplica>();
    const repeat: string[] = [];
    for (const claim of report.claims) {
      const loser = this.#decide(replica, claim);
      if (loser === "undecided") repeat.push(claim.key);
      else if (loser !== null) losers.add(loser);
    }
    await Promise.all(Array.from(losers, (loser) => loser.notified())); // LD2
    return { registration: replica.identity?.registration ?? null, repeat, sentAtMs: this.core.now() };
  }

  /** A replica that lives after all reports again when it gets this notice, or a new session. */
  lost(replica: ListedReplica): void {
    if (this.#called.get(replica.path) === replica) return this.#endCall(replica.path);
    this.#remove(replica);
    if (replica.identity === null || this.core.isOver) return;
    const notice: LiveNotice = { registration: null, replaced: [], started: [], rollCall: this.rollCall };
    this.caller.call(replica.path, NOTIFY_LIVE, notice, { timeoutMs: REBUILD_MIN_MS }).catch(() => {});
  }

  /** A proof (EV3) names only a path, so it says nothing about a process that has reported from there since. */
  #hasExited({ path, boot }: HostProcess): boolean {
    const isListed = this.#replicas.get(path)?.identity?.boot === boot;
    return !isListed && deathEvidenceOf(this.core)?.verdictOn(path)?.evidence === "exited";
  }

  #links(): OpenLink[] {
    return [...this.#children.all()].flatMap((link) => link.pool?.memberLinks ?? (link.isOpen ? [link] : []));
  }

  #dropSilent(): void {
    const { transport, failureDetector } = this.core.options;
    if (!transport.connected) return;
    const sinceMs = this.core.now() - failureDetector.deadMs * SILENCE_SHARE;
    for (const { path, state, heardAtMs } of this.#links()) {
      const replica = state === "suspect" && heardAtMs <= sinceMs ? this.#replicas.get(path) : undefined;
      if (replica !== undefined) this.lost(replica);
    }
  }

  /** Asks all replicas to report after an outage, and waits for them as long as a new root does (LD5). */
  #callRoll(): void {
    const reconnectedAtMs = this.#pulse.resumedAtMs;
    if (reconnectedAtMs === undefined) return;
    const leftMs = reconnectedAtMs + rebuildMsOf(this.core) - this.core.now();
    if (leftMs > 0 && this.rollCall === reconnectedAtMs) return;
    for (const path of this.#called.keys()) this.#endCall(path);
    if (leftMs <= 0) return;
    this.rollCall = reconnectedAtMs;
    for (const { path } of this.#links()) {
      const replica = new ListedReplica(this, path, null, leftMs);
      this.#called.set(path, replica);
      replica.check();
    }
  }

  #endCall(path: string): void {
    this.#called.get(path)?.close();
    this.#called.delete(path);
  }

  /** Returns null for a report that is late, or that continues a registration which this root does not have. */
  #reporter(path: string, { boot, epoch, number, registration }: LiveReport): ListedReplica | null {
    const listed = this.#replicas.get(path);
    const known = listed?.identity ?? null;
    if (listed !== undefined && known !== null) {
      const isLate = known.boot === boot ? number <= listed.reportNumber : compareEpochs(known.epoch, epoch) > 0;
      if (isLate) return null;
      if (known.registration === registration) {
        known.epoch = epoch;
        return listed;
      }
    }
    if (registration !== null || this.core.isOver) return null;
    const identity = { boot, epoch, registration: `${this.core.boot}.${++this.#registrations}` };
    const replica = new ListedReplica(this, path, identity, this.core.options.failureDetector.deadMs);
    if (listed !== undefined) this.#remove(listed);
    this.#replicas.set(path, replica);
    const { transport } = this.core.options;
    const registeredAtMs = this.core.now();
    replica.endNotices = transport.subscribe(endSubject(transport, path), (payload) => {
      const notice = decodeEndNotice(payload);
      if (notice === null || compareEpochs(notice.epoch, identity.epoch) < 0) return;
      // Notices are repeated, also when the replica has since ended its silence.
      const isOutdated = notice.speaker === "silence" && this.core.now() - notice.ageMs < registeredAtMs;
      if (!isOutdated) this.lost(replica);
    });
    return replica;
  }

  /** Returns the replica whose actor has lost, if any (LD1). */
  #decide(replica: ListedReplica, claim: LiveClaim): ListedReplica | "undecided" | null {
    const { key, serial, wallMs } = claim;
    const nowMs = Math.floor(this.core.now());
    const registeredAtMs = nowMs - (claim.registeredAgoMs ?? 0);
    const entry = { replica, serial, wallMs, startedAtMs: nowMs - claim.startedAgoMs, registeredAtMs };
    const other = this.#entries.get(key);
    if (other === undefined || other.replica === replica) {
      this.#enter(key, entry);
      return null;
    }
    const isLater = wallMs === other.wallMs ? replica.path > other.replica.path : wallMs > other.wallMs;
    const follows = entry.startedAtMs >= other.registeredAtMs;
    const precedes = claim.registeredAgoMs !== null && other.startedAtMs >= registeredAtMs;
    if (follows && !isLater && !isSureToFollow(claim, entry, other)) return "undecided";
    const wins = follows || (isLater && !precedes);
    const loser = wins ? other : entry;
    loser.replica.tellReplaced(key, loser.serial);
    if (wins) this.#enter(key, entry);
    return loser.replica;
  }

  #enter(key: string, entry: Entry): void {
    const earlier = this.#entries.get(key);
    earlier?.replica.countEntry(key, -1);
    this.#entries.set(key, entry);
    entry.replica.countEntry(key, 1);
    for (const replica of this.#replicas.values()) if (replica.awaited.delete(key)) replica.tellStarted(key);
    if (key.startsWith(ROOMS_PREFIX) && isReplicaPath(entry.replica.path)) this.#tellSites(key); // LD6
  }

  /** Calls each site once. `tellStarted` would take a site whose line is too slow for its attempts out of the directory. */
  #tellSites(key: string): void {
    for (const { path, identity, entriesByKind } of this.#replicas.values()) {
      if (identity === null || !entriesByKind.has(ROOMS_KIND) || isReplicaPath(path)) continue;
      const { registration } = identity;
      const notice: LiveNotice = { registration, replaced: [], started: [key], rollCall: this.rollCall };
      this.caller.call(path, NOTIFY_LIVE, notice).catch(() => {});
    }
  }

  #withdraw(key: string, replica: ListedReplica): void {
    if (this.#entries.get(key)?.replica !== replica) return;
    this.#entries.delete(key);
    replica.countEntry(key, -1);
  }

  #remove(replica: ListedReplica): void {
    replica.close();
    if (replica.entries > 0) for (const key of this.#entries.keys()) this.#withdraw(key, replica);
    if (this.#replicas.get(replica.path) === replica) this.#replicas.delete(replica.path);
  }
}

/**
 * A report that was held up on its way makes its starts look younger than they are. A repeated claim also has the earliest
 * time of its start. The two times may differ more with each repetition, so that a slow link gets a decision too.
 */
function isSureToFollow({ repetition }: LiveClaim, entry: Entry, other: Entry): boolean {
  if (repetition === null) return false;
  if (repetition.earliestMs >= other.registeredAtMs) return true;
  return entry.startedAtMs - repetition.earliestMs <= repetition.count * START_PRECISION_MS;
}

function rebuildMsOf({ options }: NodeCore): number {
  return Math.max(REBUILD_MIN_MS, options.failureDetector.deadMs * REBUILD_SHARE);
}

function routeTo(entry: Entry | undefined): LiveRoute | null {
  if (entry === undefined) return null;
  return { path: entry.replica.path, boot: entry.replica.identity?.boot ?? "", serial: entry.serial };
}
