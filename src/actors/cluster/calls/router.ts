/**
 * Finds the owners of one kind's shards for one caller, and makes single attempts to call them.
 *
 * AR1. A route is used until it fails. The root is asked only then, and a retry never waits for its answer.
 * AR2. Each shard backs off by itself, so a moving shard delays no other.
 * AR3. An attempt counts as not started only if the tree or the host says so.
 * AR4. After a timeout, an attempt ends as soon as its shard has another owner, however long it may take otherwise.
 * AR5. So does an attempt at a replica that has died. Either the caller or the root may be the first to know that.
 * AR6. A child with a proxy (`node-api/proxy.ts`) gets its listings from the proxy's router, and the proxy makes
 *      its calls in its name. If the proxy may not share its direct route, the child calls by itself, to get its own.
 *      So it does for a call that the host holds: those of many children would use up the credit of one session.
 */
import { type HostEntry, ownersOf } from "../../../../machines/actors/hosts.js";
import { placeShards } from "../../../../machines/actors/placement.js";
import { compareVersions } from "../../../../machines/actors/versions.js";
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { unlessAborted, whenAborted } from "../../../base/async/abort.js";
import type { WaitOptions } from "../../../base/async/deadline.js";
import { sleep } from "../../../base/async/sleep.js";
import { propertyOf, textOf, toError } from "../../../base/mishaps.js";
import { actorOperation, type KindListing } from "../../directory/protocol.js";
import { type DeathEvidence, deathEvidenceOf } from "../../../tree/node/core/death-evidence.js";
import type { NodeRuntime } from "../../../tree/node/runtime.js";
import { type Sender, senderOf } from "../../../statechart/steps/step-marks.js";
import type { Clock } from "../../../base/time/clock.js";
import type { Shard } from "../../shard/shard.js";
import { askDirectory, inBackground, isTransient } from "../directory-client.js";
import type { HostOperation, ItemResult, Query, QueryAnswer, QueryOperation, Reply } from "../messages.js";
import { withOfflineAdvice } from "../offline-site.js";
import { toEnvelope } from "./envelopes.js";
import { askForTicket, cannotShareRoute } from "../../../pools/direct/feature.js";
import type { Sharer } from "../../../tree/node/caller/shortcuts.js";

/**
 * The host of this kind on the caller's own node. It is called without the tree, also while the node stops.
 * Its answers are not copied, so they must share nothing with its actors or its state.
 */
export interface LocalHost {
  answer(operation: HostOperation, input: unknown, call: HostCall, caller: Sender | null): Promise<Reply<unknown>>;
  /** The shard, if this host has it open. */
  openShard(shard: number): Shard | undefined;
  /** Returns another host's answer to a query, or this host's own if a deploy has changed what the filter means. */
  inOwnMeaning<Result>(
    operation: QueryOperation,
    query: Query,
    answer: QueryAnswer<Result>,
    wait: WaitOptions,
  ): Promise<QueryAnswer<Result>>;
  /** What `answer` gives for a call that the shard has rejected. @throws an error that is no `ActorError` */
  failure(shard: number, error: unknown): ItemResult;
}

/** What a host knows of the call that it answers. */
export interface HostCall {
  readonly signal: AbortSignal;
  /** Infinity for a caller on the host's own node. */
  remainingMs(): number;
}

export type Attempt<Value> = { readonly value: Value } | { readonly mayHaveBegun: boolean };

export interface RouterProxy {
  readonly router: Router;
  /** The path of the child. */
  readonly caller: string;
}

export interface AttemptOptions {
  /** How long the host may hold the call on purpose, in milliseconds. */
  readonly holdMs?: number;
  readonly signal?: AbortSignal;
}

interface Route {
  path: string | null;
  /** Failed attempts since the last answer, counted once for each pause. */
  failures: number;
  timeouts: number;
  pause: Promise<void> | null;
  why: string;
}

/** An attempt in flight that may end early. */
interface MovableAttempt {
  readonly route: Route;
  readonly path: string;
  /** Ends the attempt if its shard has moved. Otherwise it keeps asking the root while the host is suspected. */
  check(): void;
}

/** How long an attempt may take, and the pauses between attempts, in milliseconds. Both double. */
const ATTEMPT_MIN_MS = 2_000;
const ATTEMPT_MAX_MS = 16_000;
const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 500;
/** The least time between two requests to the root, in milliseconds. */
const LOOKUP_GAP_MS = 100;
/** How often an attempt that follows a timeout checks whether its shard has moved, in milliseconds. */
const MOVE_CHECK_MS = 250;

const NO_OPTIONS: AttemptOptions = {};

export class Router {
  readonly kind: string;
  readonly runtime: NodeRuntime;
  /** Aborts when the node has ended. */
  readonly ended: AbortSignal;
  /** The node in whose name it calls. */
  readonly caller: Sender | null;
  local: LocalHost | null = null;
  /** True while the root says that the kind has never had a host. */
  isUnknown = false;
  /** The events of the machine that this node is about to host, until the root has listed that host. */
  unlistedEvents: readonly string[] | null = null;
  readonly #deaths: DeathEvidence | undefined;
  readonly #proxy: RouterProxy | null;
  readonly #movable = new Set<MovableAttempt>();
  #hosts: readonly HostEntry[] = [];
  #routes: readonly Route[] = [];
  #why = "the root has not answered yet";
  #discovery: Promise<void> | null = null;
  #discoveries = 0;
  #isLookingUp = false;
  #lookedUpAtMs = -Infinity;
  #hasLookupFailed = false;
  /** The slowest recent answer. Under slow commits, a shorter attempt would only time out and repeat its commit. */
  #slowest = { tookMs: 0, atMs: -Infinity };

  /** The root's latest answer that has hosts, and the request for the next one that a child has made. */
  #listing: KindListing | null = null;
  #sharedRequest: Promise<KindListing> | null = null;
  #callsItself = false;

  constructor(kind: string, runtime: NodeRuntime, ended: AbortSignal, proxy: RouterProxy | null = null) {
    this.#proxy = proxy;
    this.kind = kind;
    this.runtime = runtime;
    this.ended = ended;
    this.caller = senderOf(proxy?.caller ?? runtime.core.path);
    this.#deaths = deathEvidenceOf(runtime.core);
    const forget = this.#deaths?.listen(({ path }) => {
      for (const route of this.#routes) if (route.path === path) route.timeouts ||= 1;
      for (const attempt of this.#movable) if (attempt.path === path) attempt.check(); // AR5
    });
    if (forget !== undefined) whenAborted(ended, forget);
  }

  get clock(): Clock {
    return this.runtime.core.options.clock;
  }

  /** 0 until a host is known. */
  get shards(): number {
    return this.#routes.length;
  }

  get isCentral(): boolean {
    return this.#hosts[0]?.isCentral === true;
  }

  /** Whether a host would ignore a new event of this node, because it cannot know yet that a newer host is coming. */
  get mustAwaitOwnHost(): boolean {
    const own = (this.#proxy?.router ?? this).unlistedEvents;
    if (own === null || this.runtime.core.isLeaving) return false;
    return this.#hosts.some(({ events = own }) => own.some((event) => !events.includes(event)));
  }

  ownerOf(shard: number): string | null {
    return this.#routes[shard]?.path ?? null;
  }

  /** The host on the caller's own node, if the shard's route leads there and is not backing off. */
  localOwnerOf(shard: number): LocalHost | null {
    const route = this.#routes[shard];
    return route?.path === this.runtime.core.path && route.pause === null && route.timeouts === 0 ? this.local : null;
  }

  /** Why calls to a shard, or to any shard, do not succeed; for people. */
  why(shard?: number): string {
    const route = shard === undefined ? this.#routes.find(({ why }) => why !== "") : this.#routes[shard];
    const why = this.runtime.core.outage || this.#why || route?.why || "its host has not answered";
    return withOfflineAdvice(this.runtime, why);
  }

  /** Takes over what the directory lists. A listing of a new root may lack hosts, so routes that work are kept (AR1). */
  learn(hosts: readonly HostEntry[]): void {
    const shards = hosts[0]?.shards;
    this.#why = shards === undefined ? "no node hosts this kind" : "";
    if (shards === undefined) return;
    this.isUnknown = false;
    this.#hosts = hosts;
    if (shards !== this.shards) this.#routes = Array.from({ length: shards }, newRoute);
    const owners = ownersOf(hosts, shards);
    let placement: readonly string[] | undefined;
    for (const [shard, route] of this.#routes.entries()) {
      const owner = owners[shard]?.host.path;
      if (owner === undefined && route.path !== null && route.failures === 0) continue;
      route.path = owner ?? (placement ??= placeShards(hosts, shards, compareVersions))[shard] ?? route.path;
    }
    for (const attempt of this.#movable) {
      if (attempt.route.path !== attempt.path && !hosts.some(({ path }) => path === attempt.path)) attempt.check(); // AR5
    }
  }

  /** Asks the root for the hosts once, and pauses if there are none. Call it while `shards` is 0. @throws a final error */
  discover(): Promise<void> {
    return (this.#discovery ??= this.#discover().finally(() => (this.#discovery = null)));
  }

  /** Calls the presumed owner of a shard once. @throws an error that a repetition would not fix */
  attempt<Value>(
    shard: number,
    operation: HostOperation,
    input: unknown,
    options: AttemptOptions = NO_OPTIONS,
  ): Promise<Attempt<Value>> {
    const route = this.#routes[shard];
    const path = route?.path ?? null;
    if (route === undefined || path === null) return Promise.resolve({ mayHaveBegun: false });
    // Not an async function, which would keep the input alive until the answer.
    const call = this.#call<Value>(route, path, operation, input, options);
    const isMovable = route.timeouts > 0 || (this.#deaths !== undefined && path !== this.runtime.core.path);
    return (isMovable ? this.#unlessMoved(route, path, call) : call).then(
      (reply) => (reply === null ? { mayHaveBegun: true } : this.#answered(route, path, reply)),
      (error: unknown) =>
        options.signal?.aborted === true ? { mayHaveBegun: true } : this.#failed(route, path, error),
    );
  }

  /** Ends the shard's backoff. */
  succeeded(shard: number): void {
    const route = this.#routes[shard];
    if (route === undefined) return;
    route.failures = 0;
    route.why = "";
  }

  /** The pause that the shard's calls are in, if any. */
  pauseOf(shard: number): Promise<void> | null {
    return this.#routes[shard]?.pause ?? null;
  }

  /** Waits before the next attempt, together with all other calls to the shard (AR2). */
  backOff(shard: number, why?: string): Promise<void> {
    const route = this.#routes[shard] ?? newRoute();
    if (why !== undefined) route.why = why;
    if (route.pause !== null) return route.pause;
    const pauseMs = pauseAfter(route.failures++);
    this.#refresh();
    return (route.pause = sleep(this.clock, pauseMs, this.ended).then(() => void (route.pause = null)));
  }

  #call<Value>(
    route: Route,
    path: string,
    operation: HostOperation,
    input: unknown,
    { holdMs = 0, signal }: AttemptOptions,
  ): Promise<Reply<Value>> {
    const { core, caller } = this.runtime;
    const proxy = this.#proxy;
    const local = proxy?.router.runtime === this.runtime ? proxy.router.local : this.local;
    try {
      if (path === core.path && local !== null) {
        const answer = local.answer(
          operation,
          input,
          { signal: signal ?? this.ended, remainingMs: forever },
          this.caller,
        );
        return (signal === undefined ? answer : unlessAborted(answer, signal)) as Promise<Reply<Value>>;
      }
      const timeoutMs = holdMs + exponentialDelayMs(this.#firstAttemptMs, ATTEMPT_MAX_MS, route.timeouts);
      const options = signal === undefined ? { timeoutMs } : { timeoutMs, signal };
      const [name, sent] = toEnvelope(operation, input);
      const command = actorOperation(this.kind, name);
      const via = proxy?.router.runtime;
      // A router on the proxy itself sends for a child that may have ended.
      if (via !== undefined && via !== this.runtime) this.#callsItself ||= cannotShareRoute(via, path, command); // AR6
      const sharer = proxy && { path: proxy.caller, caller: via === this.runtime ? null : this.#ticketAsker };
      const reply: Promise<Reply<Value>> =
        sharer === null || via === undefined || this.#callsItself || (holdMs > 0 && via !== this.runtime)
          ? inBackground(core, () => caller.call(path, command, sent, options))
          : inBackground(via.core, () => via.caller.callAs(sharer, path, command, sent, options));
      if (holdMs === 0) this.#measure(reply);
      return reply;
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  get #ticketAsker(): NonNullable<Sharer["caller"]> {
    return { askForTicket: (group, operation) => askForTicket(this.runtime, group, operation) };
  }

  get #slowestMs(): number {
    return this.clock.now() - this.#slowest.atMs < ATTEMPT_MAX_MS ? this.#slowest.tookMs : 0;
  }

  get #firstAttemptMs(): number {
    return Math.min(Math.max(ATTEMPT_MIN_MS, Math.ceil(2 * this.#slowestMs)), ATTEMPT_MAX_MS);
  }

  #measure(reply: Promise<unknown>): void {
    const sentMs = this.clock.now();
    const answered = (): void => {
      const atMs = this.clock.now();
      if (atMs - sentMs > this.#slowestMs) this.#slowest = { tookMs: atMs - sentMs, atMs };
    };
    reply.then(answered, () => {});
  }

  /** Resolves with null if the route leads to another host before the call is answered (AR4). */
  #unlessMoved<Value>(route: Route, path: string, call: Promise<Value>): Promise<Value | null> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (route.path !== path) return resolve(null);
        // A poll of a watch is held on purpose, and any answer of the host ends the suspicion.
        if (route.timeouts === 0) return;
        this.#refresh();
        if (timer !== null) this.clock.clearTimeout(timer);
        timer = this.clock.setTimeout(check, MOVE_CHECK_MS);
      };
      let timer = route.timeouts === 0 ? null : this.clock.setTimeout(check, MOVE_CHECK_MS);
      const attempt = { route, path, check };
      this.#movable.add(attempt);
      void call.then(resolve, reject).finally(() => {
        this.#movable.delete(attempt);
        if (timer !== null) this.clock.clearTimeout(timer);
      });
    });
  }

  #answered<Value>(route: Route, path: string, reply: Reply<Value>): Attempt<Value> {
    route.timeouts = 0;
    if ("value" in reply) return reply;
    route.why = `${path} ${reply.why}`;
    if (route.path === path && reply.owner !== null) route.path = reply.owner;
    return { mayHaveBegun: false };
  }

  #failed(route: Route, path: string, error: unknown): Attempt<never> {
    if (!isTransient(error)) throw error;
    const status = propertyOf(error, "status");
    route.why = textOf(error);
    if (status === "timedOut" && route.path === path && route.pause === null) route.timeouts++;
    // Without the root, another host can still tell who owns the shard now.
    const isRootSilent =
      this.#hasLookupFailed || (this.#isLookingUp && this.clock.now() > this.#lookedUpAtMs + ATTEMPT_MIN_MS);
    if (isRootSilent && route.path === path && route.failures >= 2) route.path = this.#hostAfter(path);
    return { mayHaveBegun: status !== "notStarted" }; // AR3
  }

  #hostAfter(path: string): string {
    const place = this.#hosts.findIndex((host) => host.path === path);
    return this.#hosts[(place + 1) % this.#hosts.length]?.path ?? path;
  }

  async #discover(): Promise<void> {
    try {
      await this.lookUp();
    } catch (error) {
      if (!isTransient(error)) throw error;
      this.#why = `the root does not list its hosts: ${textOf(error)}`;
    }
    if (this.shards === 0) await sleep(this.clock, pauseAfter(this.#discoveries++), this.ended);
  }

  #refresh(): void {
    if (this.#isLookingUp || this.clock.now() < this.#lookedUpAtMs + LOOKUP_GAP_MS) return;
    this.#isLookingUp = true;
    this.#lookedUpAtMs = this.clock.now();
    void this.lookUp()
      .catch(() => (this.#hasLookupFailed = true))
      .finally(() => (this.#isLookingUp = false));
  }

  /** Asks the root for the hosts once. */
  async lookUp(): Promise<void> {
    const proxy = this.#proxy?.router;
    const { hosts, isKnown } = await (proxy === undefined ? this.#askRoot() : proxy.#share(this.shards === 0));
    this.#hasLookupFailed = false;
    this.isUnknown = !isKnown && this.shards === 0;
    this.learn(hosts);
  }

  async #askRoot(): Promise<KindListing> {
    const listing = await askDirectory<KindListing>(this.runtime, actorOperation(this.kind, "hosts"));
    this.#listing = listing.hosts.length > 0 ? listing : null;
    return listing;
  }

  /** A child's first listing may be old, as any route may be (AR1). */
  #share(isFirst: boolean): KindListing | Promise<KindListing> {
    if (isFirst && this.#listing !== null) return this.#listing;
    return (this.#sharedRequest ??= this.#askRoot().finally(() => (this.#sharedRequest = null)));
  }
}

function newRoute(): Route {
  return { path: null, failures: 0, timeouts: 0, pause: null, why: "" };
}

function pauseAfter(failures: number): number {
  return exponentialDelayMs(PAUSE_MIN_MS, PAUSE_MAX_MS, failures);
}

function forever(): number {
  return Infinity;
}
