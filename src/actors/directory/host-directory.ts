/**
 * The root's list of actor hosts. It exists from the first request on, and only in memory: hosts register again with
 * a new root. It decides no ownership. Hosts compute the placement from it, and the storage fences them.
 *
 * HD1. An entry ends when its host leaves, when the host's end is announced, or after its lease. Time in which the root
 *      was stalled or disconnected makes a host overdue at most.
 *      An entry also ends at a verdict that its process has died.
 * HD2. Kinds and hosts are bounded.
 */
import { type HostEntry, rejectionOf } from "../../../machines/actors/hosts.js";
import { compareEpochs } from "../../../machines/node/epoch.js";
import { digestOf } from "../../base/digest.js";
import { propertyOf } from "../../base/mishaps.js";
import { decodeEndNotice } from "../../tree/protocol/end-notice.js";
import { endSubject } from "../../tree/protocol/subjects.js";
import { Alarm } from "../../base/time/alarm.js";
import type { Subscription } from "../../tree/transport/transport.js";
import type { Caller } from "../../tree/node/caller/caller.js";
import { exits } from "../../tree/node/caller/exits.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { type Executor, InvalidInput, type PreparedHandler } from "../../tree/node/handlers/executor.js";
import { deathEvidenceOf } from "../../tree/node/core/death-evidence.js";
import { AwaitedReplicas } from "./awaited-replicas.js";
import {
  directoryEvents,
  type KindListing,
  LIST_KINDS,
  type Registration,
  RENEWALS_PER_LEASE,
  toHostReport,
} from "./protocol.js";
import { formerRootOf } from "../../coordination/replicas/root-succession.js";
import { isInThread } from "../../tree/node/core/thread-peers.js";

export interface HostDirectoryPort {
  readonly core: NodeCore;
  readonly caller: Caller;
  readonly work: { readonly requesting: Executor };
}

interface Registered {
  entry: HostEntry;
  /** When the host last renewed its entry, or the root was last seen disconnected. */
  heardMs: number;
  silentMs: number;
  readonly needsRenewal: boolean;
  readonly endNotices: Subscription;
}

const KINDS_MAX = 1_000;
const HOSTS_PER_KIND_MAX = 256;
const TICK_MS = 250;
const OPERATION = /^ft\.actor\.([\w-]+)\.(hosts|register|leave)$/;

const directories = new WeakMap<NodeCore, HostDirectory>();

/** Returns the root's handler for a request to the directory, or undefined for any other name. */
export function directoryHandler(root: HostDirectoryPort, name: string): PreparedHandler | undefined {
  if (name !== LIST_KINDS && !OPERATION.test(name)) return undefined;
  return (input, { origin }) => directoryOf(root).answer(name, input, origin === null ? null : origin.caller);
}

export function directoryOf(root: HostDirectoryPort): HostDirectory {
  const directory = directories.get(root.core) ?? new HostDirectory(root);
  directories.set(root.core, directory);
  return directory;
}

class HostDirectory {
  /** Tells the root's own host of changes, whether or not the root takes calls. */
  onChanged: (kind: string) => void = () => {};
  readonly #port: HostDirectoryPort;
  /** By kind and path. A kind without hosts stays, so that its callers wait for the next host. */
  readonly #kinds = new Map<string, Map<string, Registered>>();
  /** When each list of hosts last got its first entry. */
  readonly #listedSinceMs = new WeakMap<object, number>();
  /** The digest of each list of hosts, until the list changes. */
  readonly #digests = new WeakMap<object, string>();
  /** The paths to notify at the end of this turn, by kind. */
  readonly #unnotified = new Map<string, Set<string>>();
  readonly #alarm: Alarm;
  #awaited: AwaitedReplicas | null = null;

  constructor(port: HostDirectoryPort) {
    this.#port = port;
    this.#alarm = new Alarm({ clock: port.core.options.clock, wake: (nowMs) => this.#tick(nowMs) });
    port.core.emitter.on("node.ended", () => this.#close());
    const forget = deathEvidenceOf(port.core)?.listen(({ path }) => {
      for (const [kind, hosts] of this.#kinds) if (hosts.has(path)) this.#expire(kind, path, "has died"); // HD1, EV1
    });
    if (forget !== undefined) port.core.emitter.on("node.ended", forget);
  }

  /** @throws InvalidInput */
  answer(name: string, input: unknown, caller: string | null): unknown {
    if (name === LIST_KINDS) return [...this.#kinds.keys()].toSorted().map((kind) => this.#listing(kind));
    const [, kind = "", operation] = OPERATION.exec(name) ?? [];
    if (operation === "hosts") return this.#listing(kind);
    if (caller === null) throw new InvalidInput("the request does not name its caller");
    if (operation === "register") {
      const registration = this.#register(kind, { ...toHostReport(input), path: caller });
      return this.#withoutKnownHosts(kind, registration, propertyOf(input, "knownDigest"));
    }
    if (this.#kinds.get(kind)?.get(caller)?.entry.boot === input) this.#remove(kind, caller); // HD1
    return undefined;
  }

  /** Whether a host has ever registered the kind with this root. */
  knows(kind: string): boolean {
    return this.#kinds.has(kind);
  }

  #listing(kind: string): KindListing {
    const hosts = Array.from(this.#kinds.get(kind)?.values() ?? [], ({ entry }) => entry);
    return { kind, isKnown: this.#kinds.has(kind), hosts: hosts.toSorted((a, b) => (a.path < b.path ? -1 : 1)) };
  }

  #register(kind: string, entry: HostEntry): Omit<Registration, "digest"> {
    const { core, work } = this.#port;
    const rejection = rejectionOf(entry, this.#listing(kind).hosts, work.requesting.serves(exits.ended.command));
    const needsRenewal = entry.boot !== core.boot && !isInThread(core, entry.boot);
    const wasListed = this.#kinds.get(kind)?.get(entry.path)?.entry.boot === entry.boot;
    if (rejection === null && !core.isOver) this.#admit(kind, entry, needsRenewal);
    const ageMs = core.now() - (this.#listedSinceMs.get(this.#kinds.get(kind) ?? {}) ?? core.now());
    const awaitsReplicas = (this.#awaited ??= new AwaitedReplicas(this.#port)).hasOtherThan(entry.path);
    const { hosts } = this.#listing(kind);
    const registration = { rejection, hosts, wasListed, ageMs, needsRenewal, awaitsReplicas };
    const former = wasListed ? undefined : formerRootOf(core, entry.leaseMs);
    if (former === undefined) return registration;
    const hasDied = deathEvidenceOf(core)?.verdictOn(former.path) !== undefined;
    return { ...registration, formerRoot: { path: former.path, usedMs: hasDied ? entry.leaseMs : former.silentMs } };
  }

  #withoutKnownHosts(kind: string, registration: Omit<Registration, "digest">, knownDigest: unknown): Registration {
    const list = this.#kinds.get(kind);
    if (list === undefined) return { ...registration, digest: "" };
    const digest = this.#digests.get(list) ?? digestOf(JSON.stringify(registration.hosts));
    this.#digests.set(list, digest);
    return { ...registration, digest, hosts: digest === knownDigest ? [] : registration.hosts };
  }

  #admit(kind: string, entry: HostEntry, needsRenewal: boolean): void {
    const hosts = this.#hostsWithRoom(kind, entry.path);
    if (hosts.size === 0) this.#listedSinceMs.set(hosts, this.#port.core.now());
    const before = hosts.get(entry.path);
    const endNotices = before?.endNotices ?? this.#followEnd(kind, entry.path);
    const heardMs = this.#port.core.now();
    hosts.set(entry.path, { entry, heardMs, silentMs: 0, needsRenewal, endNotices });
    if (JSON.stringify(before?.entry) !== JSON.stringify(entry)) this.#notify(kind, entry.path);
    if (needsRenewal) this.#alarm.coverUntil(heardMs + overdueMs(entry));
  }

  #hostsWithRoom(kind: string, path: string): Map<string, Registered> {
    if (!this.#kinds.has(kind) && this.#kinds.size >= KINDS_MAX) {
      for (const [name, { size }] of this.#kinds) if (size === 0) this.#kinds.delete(name);
      if (this.#kinds.size >= KINDS_MAX) throw new InvalidInput(`a tree has at most ${KINDS_MAX} actor kinds`); // HD2
    }
    const hosts = this.#kinds.get(kind) ?? new Map<string, Registered>();
    if (!hosts.has(path) && hosts.size >= HOSTS_PER_KIND_MAX) {
      throw new InvalidInput(`an actor kind has at most ${HOSTS_PER_KIND_MAX} hosts`);
    }
    this.#kinds.set(kind, hosts);
    return hosts;
  }

  /** A host that its parent gave up for its silence may live, so the lease decides about it. */
  #followEnd(kind: string, path: string): Subscription {
    const { transport } = this.#port.core.options;
    return transport.subscribe(endSubject(transport, path), (payload) => {
      const notice = decodeEndNotice(payload);
      const host = this.#kinds.get(kind)?.get(path);
      if (notice === null || host === undefined || (notice.speaker === "silence" && host.needsRenewal)) return;
      if (compareEpochs(notice.epoch, host.entry.epoch) >= 0) this.#remove(kind, path); // HD1
    });
  }

  #remove(kind: string, path: string): void {
    const hosts = this.#kinds.get(kind);
    hosts?.get(path)?.endNotices.unsubscribe();
    hosts?.delete(path);
    this.#notify(kind, path);
  }

  /**
   * Sleeps until a host may be overdue, and returns when to look again. From then on it counts ticks instead of reading
   * the clock, so a stall of the root is one tick (HD1).
   */
  #tick(nowMs: number): number {
    const { connected } = this.#port.core.options.transport;
    const deaths = deathEvidenceOf(this.#port.core);
    let delayMs = Infinity;
    for (const [kind, hosts] of this.#kinds) {
      for (const [path, host] of hosts) {
        if (!host.needsRenewal) continue;
        if (!connected) host.heardMs = nowMs;
        const limitMs = overdueMs(host.entry);
        host.silentMs = Math.min(nowMs - host.heardMs, Math.max(host.silentMs + TICK_MS, limitMs));
        if (host.silentMs > host.entry.leaseMs) this.#expire(kind, path, "is silent");
        else if (isOverdue(host) && deaths?.verdictOn(path) !== undefined) this.#expire(kind, path, "has died");
        else delayMs = Math.min(delayMs, connected ? limitMs - host.silentMs : 0);
        if (isOverdue(host)) deaths?.look(); // EV4
      }
    }
    return nowMs + Math.max(delayMs, TICK_MS);
  }

  #expire(kind: string, host: string, why: string): void {
    const { log, path } = this.#port.core;
    log.warn({ event: "actors.hostLost", path, kind, host }, `${host} ${why}: its shards of ${kind} move`);
    this.#remove(kind, host);
  }

  /** Notifies all hosts of a kind but the one that has changed. */
  #notify(kind: string, changed: string): void {
    this.#digests.delete(this.#kinds.get(kind) ?? {});
    if (this.#unnotified.size === 0) this.#port.core.options.clock.defer(() => this.#flush());
    const paths = this.#unnotified.get(kind) ?? new Set();
    for (const path of this.#kinds.get(kind)?.keys() ?? []) if (path !== changed) paths.add(path);
    this.#unnotified.set(kind, paths);
  }

  #flush(): void {
    const { core, caller } = this.#port;
    const due = [...this.#unnotified];
    this.#unnotified.clear();
    if (core.isOver) return;
    for (const [kind, paths] of due) {
      if (paths.delete(core.path)) this.onChanged(kind);
      for (const path of paths) caller.call(path, directoryEvents.changed.command, kind, NOTIFYING).catch(() => {});
    }
  }

  #close(): void {
    this.#alarm.stop();
    for (const hosts of this.#kinds.values()) for (const host of hosts.values()) host.endNotices.unsubscribe();
    this.#kinds.clear();
  }
}

/** The silence after which a renewal is clearly late. It is never more than the lease. */
function overdueMs({ leaseMs }: HostEntry): number {
  return Math.min(leaseMs, leaseMs / RENEWALS_PER_LEASE + 2 * TICK_MS);
}

function isOverdue({ silentMs, entry }: Registered): boolean {
  return silentMs >= overdueMs(entry);
}

/** A host that misses the call learns of the change with its next renewal. */
const NOTIFYING = { timeoutMs: 1_000, urgent: true } as const;
