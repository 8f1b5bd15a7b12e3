/**
 * Keeps one host registered in the root's directory, and holds the list of the kind's hosts.
 *
 * AM1. Without the root, the last list stays in force.
 * AM2. A root that did not know this host may be new, or may have been cut off from all hosts. Hosts that it does not
 *      list yet are then assumed to live until the list is one lease old, or there is a verdict on their death. For
 *      the former root's replica, that lease began with the election.
 * AM3. A host that has never had a whole list claims nothing while a new root waits for replicas.
 */
import type { HostEntry, HostRejection, HostReport } from "../../../../machines/actors/hosts.js";
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { rememberLatest } from "../../../base/remember-latest.js";
import { deathEvidenceOf } from "../../../tree/node/core/death-evidence.js";
import { actorOperation, type Registration, RENEWALS_PER_LEASE } from "../../directory/protocol.js";
import type { NodeRuntime } from "../../../tree/node/runtime.js";
import { isWithin, rootOf } from "../../../tree/protocol/path.js";
import { endSubject } from "../../../tree/protocol/subjects.js";
import type { Timer } from "../../../base/time/clock.js";
import type { Subscription } from "../../../tree/transport/transport.js";
import { askDirectory, isTransient } from "../directory-client.js";

export interface MembershipPort {
  readonly kind: string;
  readonly runtime: NodeRuntime;
  readonly leaseMs: number;
  report(): HostReport;
  /** Whether shards are moving, so that the host needs news soon. */
  isMoving(): boolean;
  /** The root has answered. */
  answered(rejection: HostRejection | null): void;
  /** The root has rejected the request for a reason that is no other host. */
  failed(error: unknown): void;
}

/** The longest pause of a host that waits for news or for the root, in milliseconds. */
const PAUSE_MAX_MS = 1_000;
const CALLERS_MAX = 1_000;

export class Membership {
  /** The other hosts, without this one. */
  others: readonly HostEntry[] = [];
  /** True while the root's last answer admitted this host. */
  isAdmitted = false;
  /** True if the last request got no answer. */
  isOutOfTouch = false;
  /** Whether `others` has every host that may live (AM3). */
  hasWholeList = false;
  /** When the request was sent that the root has last answered. */
  listedAtMs = -Infinity;
  readonly #port: MembershipPort;
  readonly #closed = new AbortController();
  /** Only for a host that does not renew its entry, and so would not notice a new root. */
  #rootEnds: Subscription | null = null;
  /** Hosts that the root has not listed since it last failed to know this one, by path. */
  readonly #assumed = new Map<string, { readonly host: HostEntry; readonly untilMs: number }>();
  /** The latest list that a root has sent. */
  #listed: Pick<Registration, "hosts" | "digest"> = { hosts: [], digest: "" };
  /** When `fetchFor` last asked for the list, by caller. */
  readonly #askedAtMs = new Map<string, number>();
  #needsRenewal = true;
  #running: Promise<void> | null = null;
  #isWanted = false;
  #timer: Timer | null = null;
  #pauses = 0;

  constructor(port: MembershipPort) {
    this.#port = port;
  }

  /** Whether the root lists this host, and will for another half of a lease. */
  get isListed(): boolean {
    const { runtime, leaseMs } = this.#port;
    const isFresh = !this.#needsRenewal || runtime.core.now() - this.listedAtMs < leaseMs / 2;
    return this.isAdmitted && !this.isOutOfTouch && isFresh;
  }

  /** Reports to the root and fetches the list, at the end of this turn or after the request in flight. */
  renew(): void {
    this.#pauses = 0;
    this.#request();
  }

  /**
   * Fetches the list if it may lack the caller's host, which may have registered just now. Returns null if there is no
   * need: the host is listed, or the list was fetched for this caller within the last lease.
   */
  fetchFor(caller: string): Promise<void> | null {
    const { runtime, leaseMs } = this.#port;
    const paths = [runtime.core.path, ...this.others.map(({ path }) => path)];
    const isListed = paths.some((path) => path === caller || (path !== rootOf(path) && isWithin(path, caller)));
    if (isListed || this.isOutOfTouch) return null;
    const nowMs = runtime.core.now();
    const askedAtMs = this.#askedAtMs.get(caller) ?? -Infinity;
    if (askedAtMs + leaseMs > nowMs) return this.listedAtMs < askedAtMs ? this.#running : null;
    rememberLatest(this.#askedAtMs, caller, nowMs, CALLERS_MAX);
    this.renew();
    return this.#running;
  }

  /** Ends the renewals and takes the entry back. If the root does not answer, the entry expires. */
  async leave(): Promise<void> {
    const { kind, runtime } = this.#port;
    this.#closed.abort();
    this.#rootEnds?.unsubscribe();
    this.#clearTimer();
    await this.#running;
    const isReachable = runtime.isRoot || (runtime.uplink?.isOpen === true && runtime.core.options.transport.connected);
    if (!isReachable || runtime.core.isOver) return;
    const timeout = new AbortController();
    const forget = runtime.core.wait(() => timeout.abort(), PAUSE_MAX_MS / 2);
    await askDirectory(runtime, actorOperation(kind, "leave"), runtime.core.boot, timeout.signal).catch(() => {});
    forget();
  }

  #request(): void {
    if (this.#closed.signal.aborted) return;
    this.#isWanted = true;
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    const { clock } = this.#port.runtime.core.options;
    this.#clearTimer();
    while (this.#isWanted && !this.#closed.signal.aborted) {
      await new Promise<void>((resolve) => clock.defer(resolve));
      this.#isWanted = false;
      await this.#register();
    }
    this.#running = null;
    const delayMs = this.#closed.signal.aborted ? null : this.#nextDelayMs();
    if (delayMs !== null) this.#timer = clock.setTimeout(() => this.#request(), delayMs);
  }

  async #register(): Promise<void> {
    const port = this.#port;
    const { runtime, kind } = port;
    const { signal } = this.#closed;
    if (signal.aborted || runtime.core.epoch.length === 0) return;
    const sentAtMs = runtime.core.now();
    try {
      const report = { ...port.report(), knownDigest: this.#listed.digest };
      const answer = await askDirectory<Registration>(runtime, actorOperation(kind, "register"), report, signal);
      if (signal.aborted) return;
      if (answer.digest !== report.knownDigest) this.#listed = answer;
      this.#accept({ ...answer, hosts: this.#listed.hosts });
      this.listedAtMs = sentAtMs;
      port.answered(answer.rejection);
    } catch (error) {
      this.isOutOfTouch = true; // AM1
      if (!signal.aborted && !isTransient(error)) port.failed(error);
    }
  }

  #accept({ rejection, hosts, wasListed, ageMs, needsRenewal, formerRoot, awaitsReplicas }: Registration): void {
    const { core } = this.#port.runtime;
    const nowMs = core.now();
    if (!wasListed && this.isAdmitted) {
      for (const host of this.others) {
        const usedMs = host.path === formerRoot?.path ? formerRoot.usedMs : 0; // EV2
        this.#assumed.set(host.path, { host, untilMs: nowMs + host.leaseMs - ageMs - usedMs }); // AM2
      }
    }
    const deaths = deathEvidenceOf(core);
    for (const [path, { untilMs }] of this.#assumed) {
      const isGone = untilMs <= nowMs || deaths?.verdictOn(path) !== undefined; // EV1
      if (isGone || hosts.some((host) => host.path === path)) this.#assumed.delete(path);
    }
    if (this.#assumed.size > 0) deaths?.look(); // EV4
    const assumed = Array.from(this.#assumed.values(), ({ host }) => host);
    this.others = [...hosts.filter(({ path }) => path !== core.path), ...assumed];
    this.isAdmitted = rejection === null;
    this.hasWholeList ||= awaitsReplicas !== true;
    this.isOutOfTouch = false;
    this.#needsRenewal = needsRenewal;
    if (needsRenewal || this.#port.runtime.isRoot) return;
    const { transport } = core.options;
    this.#rootEnds ??= transport.subscribe(endSubject(transport, rootOf(core.path)), () => this.renew());
  }

  /** Null if only the root's notification or an event of the node can bring news. */
  #nextDelayMs(): number | null {
    const renewalMs = Math.ceil(this.#port.leaseMs / RENEWALS_PER_LEASE);
    const isWaiting = this.isOutOfTouch || !this.isAdmitted || this.#assumed.size > 0 || this.#port.isMoving();
    // At multiples of the interval, the renewals of all kinds travel in one message.
    if (!isWaiting) return this.#needsRenewal ? renewalMs - (this.#port.runtime.core.now() % renewalMs) : null;
    const nowMs = this.#port.runtime.core.now();
    const expiriesMs = Array.from(this.#assumed.values(), ({ untilMs }) => Math.ceil(untilMs - nowMs));
    const pauseMs = exponentialDelayMs(20, PAUSE_MAX_MS, this.#pauses++);
    return Math.min(pauseMs, renewalMs, ...expiriesMs.filter((leftMs) => leftMs > 0));
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#port.runtime.core.options.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
