/**
 * Claims and releases one kind's shards on one host, so that the host owns what the placement gives it.
 *
 * The storage is the fence, so a wrong decision here costs time and never an event.
 *
 * AK1. A shard is claimed only while no other listed host reports a claim of it.
 * AK2. A host that was fenced claims again only by a list that it asked for afterwards.
 * AK3. A shard is released only to an eligible host. The last host keeps its shards until it stops.
 * AK4. A claim in a database is confirmed once per lease. Another host may claim a shard and give it up unseen, and an
 *      idle owner would then never learn of the timers and messages that the other host stored.
 * AK5. A host reports the claims in a database that it has given up, and an owner with an earlier claim confirms it at once.
 * AK6. A drained replica is never eligible, because it rejects calls. It claims a shard that would otherwise have no host.
 * AK7. A host that cannot use the storage reports no claim of a shard that it is closing. The release would wait for the
 *      storage, and the next owner's claim fences it.
 * AK8. A shard that this host could keep moves only for balance, and so waits until it is quiet.
 * AK9. A host that has left an event to a newer host is not eligible (`newer-events.ts`).
 */
import {
  type HostEntry,
  type HostPhase,
  type HostReport,
  isStarting,
  ownersOf,
  type ShardClaim,
  type ShardOwner,
  type VersionFloor,
} from "../../../../machines/actors/hosts.js";
import { floorsToReport, placeShards, wantsShards } from "../../../../machines/actors/placement.js";
import { compareVersions } from "../../../../machines/actors/versions.js";
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { onAbort } from "../../../base/shared-listeners.js";
import { coalesced } from "../../../base/time/turns.js";
import type { ReplicaLife } from "../../../node-api/replica-life.js";
import type { ShardEnd } from "../../shard/ports.js";
import type { Shard } from "../../shard/shard.js";
import type { KindStore, ShardStore } from "../../state/state.js";
import { recordDeparture } from "./departures.js";
import { Leftovers } from "./leftovers.js";
import { Membership, type MembershipPort } from "./membership.js";
import { NewerEvents } from "./newer-events.js";
import { ReleasedClaims } from "./released-claims.js";
import { ShardSlot } from "./shard-slot.js";
import { StorageMonitor } from "../storage/storage-monitor.js";
import { replicaContextOf } from "../../../node-api/replica-context.js";

export interface ShardKeeperPort extends Pick<MembershipPort, "runtime" | "leaseMs" | "answered" | "failed"> {
  readonly store: KindStore;
  readonly version: string;
  readonly events: readonly string[];
  start(claim: ShardStore): Shard;
  letsPromisesFinish(): boolean;
  /** The list has changed. It includes this host. */
  listed(hosts: readonly HostEntry[]): void;
  incident(text: string): void;
}

/** Why a shard is not claimed again at once. */
interface Setback {
  readonly end: ShardEnd;
  readonly atMs: number;
  /** How many failures came directly before this one. */
  readonly repeats: number;
  readonly pauseMs: number;
}

export class ShardKeeper {
  readonly membership: Membership;
  readonly newerEvents: NewerEvents;
  readonly slots = new Map<number, ShardSlot>();
  readonly #port: ShardKeeperPort;
  readonly #life: ReplicaLife | undefined;
  readonly #storage: StorageMonitor;
  readonly #setbacks = new Map<number, Setback>();
  /** Null for a claim in memory or on a log, which reports its own end. */
  readonly #released: ReleasedClaims | null;
  /** The versions that have written actors which this host cannot run, by shard. */
  readonly #tooNew = new Map<number, string>();
  /** When a lost shard was last logged as a warning, by cause. One outage ends all shards, and deserves one line. */
  readonly #warnedAtMs = new Map<ShardEnd["cause"], number>();
  /** New claims that were fenced while the list had no other host, by shard. */
  readonly #unexplained = new Map<number, Pick<Setback, "end" | "atMs">>();
  #floors: readonly VersionFloor[] = [];
  #placement: readonly string[] = [];
  /** The claims of the other hosts. */
  #owners: readonly (ShardOwner | undefined)[] = [];
  /** The latest result of `wantsShards`. */
  #wantsShards: boolean;
  /** The other hosts in the root's first answer. */
  #earlierPaths: readonly string[] | undefined;
  #isDrainRequested = false;
  #isLeaving = false;
  #isStopped = false;
  /** Whether a shard has ended without an orderly close, and so may hold crash marks of this host. */
  #hasLostShard = false;
  readonly #reviewSoon: () => void;
  #forgetRetry: (() => void) | null = null;
  #forgetConfirmation: (() => void) | null = null;

  constructor(port: ShardKeeperPort) {
    this.#port = port;
    this.#life = replicaContextOf(port.runtime.core)?.life;
    this.#wantsShards = this.#phase === "serving";
    this.#reviewSoon = coalesced(port.runtime.core.options.clock, () => this.#review());
    const startedAtMs = Math.floor(port.runtime.core.options.clock.wallNow());
    this.newerEvents = new NewerEvents({ version: port.version, events: port.events, startedAtMs }, () =>
      this.refresh(),
    );
    this.membership = new Membership({
      kind: port.store.kind,
      runtime: port.runtime,
      leaseMs: port.leaseMs,
      report: () => this.#report(),
      isMoving: () => this.#isMoving(),
      answered: (rejection) => {
        this.#explainLosses();
        this.newerEvents.learn(this.membership.others);
        this.#review();
        port.answered(rejection);
      },
      failed: (error) => port.failed(error),
    });
    this.#storage = new StorageMonitor({
      core: port.runtime.core,
      store: port.store,
      leaseMs: port.leaseMs,
      membership: this.membership,
      hasOpenShard: () => [...this.slots.values()].some(({ open }) => open !== null),
      whyNot: (shard) => this.#whyNotClaimed(shard),
      changed: () => this.refresh(),
      incident: (text) => port.incident(text),
    });
    const isDatabase = port.store.isCentral && !port.store.isVolatile;
    this.#released = isDatabase ? new ReleasedClaims() : null;
    if (isDatabase) this.#confirmLater();
  }

  /** Why the host's process is not ready; empty if it is. */
  get obstacle(): string {
    return this.#storage.obstacle;
  }

  /** The host that a caller should try for a shard that is not open here. */
  ownerOf(shard: number): string | null {
    return this.#owners[shard]?.host.path ?? this.#placement[shard] ?? null;
  }

  /** Why a shard is not open here; for people. */
  whyNot(shard: number): string {
    if (this.ownerOf(shard) === this.#path) return this.#whyNotClaimed(shard);
    return this.#storage.problem ?? `does not own shard ${shard}`;
  }

  /** The node's state has changed, or the root has news. */
  refresh(): void {
    this.#reviewSoon();
    this.membership.renew();
  }

  /** An actor of the shard needs a newer machine version. */
  needsVersion(shard: number, version: string): void {
    if (compareVersions(version, this.#tooNew.get(shard) ?? "") <= 0) return;
    this.#tooNew.set(shard, version);
    this.refresh();
  }

  /** Whether a host is there that can run the shard's newer actors, and so will get the shard. */
  hasNewerHost(shard: number): boolean {
    const needed = this.#tooNew.get(shard);
    if (needed === undefined) return false;
    return this.membership.others.some(
      ({ isEligible, version }) => isEligible && compareVersions(version, needed) >= 0,
    );
  }

  /** Gives the shards to the other hosts, if there are any (AK3). */
  async handOver(): Promise<void> {
    this.#isLeaving = true;
    for (const slot of this.slots.values()) slot.open?.watches.answerPolls();
    this.#review();
    this.membership.renew();
    await Promise.all([...this.slots.values()].filter((slot) => slot.isClosing).map((slot) => slot.ended));
  }

  get isDraining(): boolean {
    return this.#isDrainRequested || this.#port.runtime.work.isDraining;
  }

  /** Moves the shards while the node still takes their events. Returns null if no shard waits for a promise. */
  prepareDrain(): Promise<unknown> | null {
    if (!this.#port.letsPromisesFinish()) return null;
    this.#isDrainRequested = true;
    this.#review();
    this.membership.renew();
    const finishing = [...this.slots.values()].filter((slot) => slot.awaitsInvocations);
    return finishing.length === 0
      ? null
      : Promise.all(finishing.flatMap(({ open }) => open?.shard.finishPromises() ?? []));
  }

  /** Releases all shards and leaves the directory. Once the signal aborts, uncommitted work is dropped. */
  async stop(signal: AbortSignal | undefined): Promise<void> {
    this.#isLeaving = this.#isStopped = true;
    this.#storage.stop();
    this.#forgetRetry?.();
    this.#forgetConfirmation?.();
    const slots = [...this.slots.values()];
    const abort = (): void => slots.forEach((slot) => slot.abort("its host has stopped"));
    const unsubscribe = signal && onAbort(signal, abort);
    // A node that was fenced or has failed may have a successor already.
    if (this.#port.runtime.core.isOver || signal?.aborted === true) abort();
    for (const slot of slots) slot.close();
    const left = this.#port.runtime.core.isOver ? this.membership.leave() : null;
    await Promise.all(slots.map(({ ended }) => ended));
    unsubscribe?.();
    const { core } = this.#port.runtime;
    const recorded =
      this.#hasLostShard && core.isLeaving && !core.isOver ? recordDeparture(this.#port.store, core) : null;
    await Promise.all([left ?? this.membership.leave(), recorded]);
  }

  get #path(): string {
    return this.#port.runtime.core.path;
  }

  get #phase(): HostPhase {
    if (this.#life === undefined || this.#life.phase === "serving") return "serving";
    if (this.#life.isLeaving) return "leaving";
    return this.#life.invocations.isOpen ? "calling" : "starting";
  }

  get #canRunShards(): boolean {
    return !this.#isLeaving && this.#port.runtime.coordinator.state !== "FAILED" && this.#storage.isEligible;
  }

  get #isEligible(): boolean {
    return this.#canRunShards && !this.isDraining && this.#wantsShards && !this.newerEvents.isOutdated; // AK9
  }

  #whyNotClaimed(shard: number): string {
    const setback = this.#setbacks.get(shard);
    if (setback?.end.cause === "failed") return `cannot open shard ${shard}: ${setback.end.reason}`;
    return `is waiting for shard ${shard}, which its former owner may still hold`;
  }

  #report(): HostReport {
    const { runtime, store, leaseMs } = this.#port;
    const { boot, outerEpoch: epoch } = runtime.core;
    const { identity, isVolatile, isCentral, shards } = store;
    const role = { isEligible: this.#isEligible, phase: this.#phase };
    const claims = [...this.slots].flatMap(
      ([shard, { token, isClosing }]): ShardClaim[] =>
        token === null || (isClosing && this.#storage.isFailing) ? [] : [[shard, token]], // AK7
    );
    const needed = Array.from(this.#tooNew, ([shard, floor]): VersionFloor => [floor, [shard]]);
    const floors = [...this.#floors, ...needed];
    const held = { claims, ...this.#released?.report, floors };
    return {
      boot,
      epoch,
      identity,
      isVolatile,
      isCentral,
      shards,
      ...this.newerEvents.code,
      leaseMs,
      ...role,
      ...held,
    };
  }

  #isMoving(): boolean {
    // A drained node rejects the root's notifications, so it has to ask for news.
    if (this.#port.runtime.work.isDraining && !this.#isLeaving) return true;
    return this.#placement.some((path, shard) =>
      path === this.#path ? !this.slots.get(shard)?.open : this.#owners[shard]?.host.path !== path,
    );
  }

  #confirmLater(): void {
    const { runtime, leaseMs } = this.#port;
    this.#forgetConfirmation = runtime.core.wait(() => {
      for (const slot of this.slots.values()) slot.open?.shard.confirm(); // AK4
      if (!runtime.core.isOver) this.#confirmLater();
    }, leaseMs);
  }

  #review(): void {
    if (this.#isStopped) return;
    const { others, isAdmitted } = this.membership;
    if (!isAdmitted || this.#storage.hasRival) return this.#standBack();
    const { shards } = this.#port.store;
    this.#reviewEligibility();
    const hosts = [...others, { ...this.#report(), path: this.#path }];
    this.#owners = ownersOf(others, shards);
    this.#placement = this.#place(hosts);
    const floors = floorsToReport(hosts, shards, compareVersions);
    if (JSON.stringify(floors) !== JSON.stringify(this.#floors)) this.membership.renew();
    this.#floors = floors;
    for (let shard = 0; shard < shards; shard++) this.#reviewShard(shard);
    for (const [shard, token] of hosts.flatMap(({ released = [] }) => released)) {
      this.slots.get(shard)?.confirmIfBefore(token); // AK5
    }
    this.#released?.prune(hosts, shards);
    this.#port.listed(hosts);
  }

  #reviewEligibility(): void {
    const host = { path: this.#path, phase: this.#phase, isEligible: this.#wantsShards };
    const { others } = this.membership;
    this.#earlierPaths ??= others.map(({ path }) => path);
    this.#wantsShards = wantsShards(host, others, this.#earlierPaths);
    if (this.#wantsShards !== host.isEligible) this.membership.renew();
  }

  #place(hosts: readonly HostEntry[]): readonly string[] {
    const { shards } = this.#port.store;
    const placement = placeShards(hosts, shards, compareVersions);
    const isLastResort = placement.length === 0 && this.#life?.phase === "draining" && this.#canRunShards;
    if (!isLastResort || hosts.some(({ phase }) => isStarting(phase))) return placement;
    return this.#owners.map((owner, shard) => (this.slots.has(shard) ? this.#path : (owner?.host.path ?? this.#path))); // AK6
  }

  #standBack(): void {
    this.#placement = [];
    for (const slot of this.slots.values()) slot.close();
    for (let shard = 0; shard < this.#port.store.shards; shard++) this.#storage.unwanted(shard);
  }

  #reviewShard(shard: number): void {
    const slot = this.slots.get(shard);
    const rival = this.#owners[shard];
    if (this.#placement[shard] !== this.#path || rival !== undefined) this.#storage.unwanted(shard);
    if (slot === undefined) {
      if (this.#placement[shard] === this.#path && rival === undefined && this.#mayClaim(shard)) this.#claim(shard); // AK1
    } else if (rival !== undefined && rival.token > (slot.token ?? Infinity)) {
      slot.abort(`${rival.host.path} has claimed the shard`);
    } else if ((this.#placement[shard] ?? this.#path) === this.#path) {
      slot.keep(); // AK3
    } else if (this.#isEligible && !this.#tooNew.has(shard)) {
      slot.closeWhenQuiet(); // AK8
    } else {
      slot.close();
    }
  }

  #mayClaim(shard: number): boolean {
    if (!this.membership.hasWholeList) return false; // AM3
    const setback = this.#setbacks.get(shard);
    if (setback === undefined) return true;
    const { core } = this.#port.runtime;
    if (setback.end.cause === "fenced" && this.membership.listedAtMs <= setback.atMs) return false; // AK2
    const leftMs = setback.atMs + setback.pauseMs - core.now();
    if (leftMs <= 0) return true;
    this.#forgetRetry ??= core.wait(() => this.#retry(), leftMs);
    return false;
  }

  #retry(): void {
    this.#forgetRetry = null;
    if (!this.#port.runtime.core.isOver) this.#review();
  }

  #claim(shard: number): void {
    const { runtime, store } = this.#port;
    let openedAtMs = -Infinity;
    const slot = new ShardSlot(shard, {
      store,
      clock: runtime.core.options.clock,
      start: (claim) => this.#port.start(claim),
      letsPromisesFinish: () => this.#port.letsPromisesFinish(),
      leftovers: () => new Leftovers({ runtime, store, shard, hasSuccessor: () => this.membership.others.length > 0 }),
      opened: (claim) => {
        openedAtMs = runtime.core.now();
        this.#storage.opened(claim);
        this.refresh();
      },
      released: (token) => {
        this.#released?.add(shard, token); // AK5
        this.refresh();
      },
    });
    this.#storage.claiming(shard);
    this.slots.set(shard, slot);
    void slot.ended.then((end) => this.#ended(shard, end, openedAtMs));
  }

  #ended(shard: number, end: ShardEnd, openedAtMs: number): void {
    this.slots.delete(shard);
    this.#hasLostShard ||= end.cause !== "closed";
    if (end.cause === "fenced" || end.cause === "failed") this.#noteSetback(shard, end, openedAtMs);
    else this.#setbacks.delete(shard);
    this.refresh();
  }

  #noteSetback(shard: number, end: ShardEnd, openedAtMs: number): void {
    const { core } = this.#port.runtime;
    const atMs = core.now();
    const before = this.#setbacks.get(shard);
    const isRepeated = before !== undefined && atMs - before.atMs < before.pauseMs + this.#port.leaseMs;
    const repeats = isRepeated ? before.repeats + 1 : 0;
    this.#setbacks.set(shard, { end, atMs, repeats, pauseMs: exponentialDelayMs(50, 2_000, repeats) });
    // A claim in flight is in no report yet, so hosts that start together may both claim a shard.
    const mayBeRace = end.cause === "fenced" && atMs - openedAtMs < this.#port.leaseMs;
    const isAlone = this.membership.others.length === 0;
    if (mayBeRace && isAlone && !isRepeated) this.#unexplained.set(shard, { end, atMs });
    else this.#logLoss(shard, end, isRepeated || mayBeRace);
  }

  /** The winner of a race is in every list that was asked for after the loss. */
  #explainLosses(): void {
    const { listedAtMs, others } = this.membership;
    for (const [shard, { end, atMs }] of this.#unexplained) {
      if (listedAtMs < atMs) continue;
      this.#unexplained.delete(shard);
      this.#logLoss(shard, end, others.length > 0);
    }
  }

  #logLoss(shard: number, end: ShardEnd, isExpected: boolean): void {
    const { core } = this.#port.runtime;
    const { kind } = this.#port.store;
    const atMs = core.now();
    const fields = { event: "actors.shardLost", path: core.path, kind, shard, cause: end.cause };
    const text = `shard ${shard} of ${kind} has stopped: ${end.reason}`;
    const isReported = atMs - (this.#warnedAtMs.get(end.cause) ?? -Infinity) < this.#port.leaseMs;
    if (isExpected || isReported) return core.log.debug(fields, text);
    this.#warnedAtMs.set(end.cause, atMs);
    core.log.warn(fields, text);
  }
}
