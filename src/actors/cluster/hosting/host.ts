/** `actors(node).host()`: opens the kinds' state, and ties their hosts to the life of the node. */
import { deadlineOf, type WaitOptions, waitOptionsOf, withDeadline } from "../../../base/async/deadline.js";
import { ActorError, InvalidOptionError } from "../../../base/errors.js";
import { toError } from "../../../base/mishaps.js";
import { addService } from "../../../tree/node/core/services.js";
import { deathEvidenceOf } from "../../../tree/node/core/death-evidence.js";
import { directoryOf } from "../../directory/host-directory.js";
import { directoryEvents } from "../../directory/protocol.js";
import type { Endpoint } from "../../../node-api/node.js";
import type { NodeRuntime } from "../../../tree/node/runtime.js";
import { atLeast, delay, known, list, positiveInteger, record } from "../../../base/option-checks.js";
import { checkHandoffServices } from "../../handoffs/services.js";
import { type ActorKind, checkKind } from "../../kind/actor-kind.js";
import type { ShardLimits, ShardObserver } from "../../shard/ports.js";
import type { ActorState, KindStore } from "../../state/state.js";
import { rejectRenames } from "../../renames/start-check.js";
import { checkState } from "../../state/check-state.js";
import { prepareHistory } from "../history.js";
import { withOfflineAdvice } from "../offline-site.js";
import { type HostedKindStatus, KindHost } from "./kind-host.js";
import { messagePort } from "./message-port.js";
import { postTo } from "../posts/post.js";
import { proveWritable } from "../storage/presence.js";
import type { Router } from "../calls/router.js";
import { replicaContextOf } from "../../../node-api/replica-context.js";

/** The limits apply to each shard. `timeoutMs` and `signal` bound the wait for the state and for the root. */
export interface ActorHostOptions extends ShardLimits, WaitOptions {
  /** Where the actors are stored: `postgresActors(…)`, `logActors(…)`, or `memoryActors()` for tests. */
  readonly state: ActorState;
  /**
   * How long the host may be silent before its shards move to the other hosts, in milliseconds; at least 1,000.
   *
   * On JetStream, the new owner needs up to twice the log's `silenceMs` more, 6 s by default. Keep both above the
   * longest pause of a healthy host.
   *
   * @default the node's `failureDetector.deadMs`
   */
  readonly leaseMs?: number;
  /** Receives each committed step, and other measurements. */
  readonly observer?: ShardObserver;
}

/** The kinds of one call to `host`. They stop with their node. */
export interface ActorHost extends AsyncDisposable {
  /** The shards that the host has open, and their load. */
  status(): readonly HostedKindStatus[];
  /**
   * Commits what was accepted and gives the shards to the other hosts, while the node goes on. When `timeoutMs` or
   * `signal` ends the wait, uncommitted work is dropped, and its callers repeat it.
   */
  stop(options?: WaitOptions): Promise<void>;
}

export interface HostsPort {
  readonly node: Endpoint;
  readonly runtime: NodeRuntime;
  /** Aborts when the node has ended. */
  readonly ended: AbortSignal;
  routerOf(kind: string): Router;
}

const LIMITS = [
  "maxAwake",
  "maxPending",
  "maxOutbox",
  "awakeBytesMax",
  "callbackBytesMax",
  "heldResultsMax",
  "actorStreamBytesMax",
  "hostStreamBytesMax",
] as const;
const LEASE_MIN_MS = 1_000;

/** All kinds that one node hosts. */
export class Hosts {
  readonly #port: HostsPort;
  /** Null while the kind's state is being opened. */
  readonly #byKind = new Map<string, KindHost | null>();

  constructor(port: HostsPort) {
    const { node, runtime } = port;
    const changed = (kind: string): void => this.#byKind.get(kind)?.keeper.refresh();
    const refreshAll = (): void => this.#byKind.forEach((host) => host?.keeper.refresh());
    this.#port = port;
    node.serve(directoryEvents, { changed });
    const life = replicaContextOf(runtime.core)?.life;
    life?.onPhase(refreshAll);
    life?.invocations.onOpen(() => {
      if (life.phase === "starting") refreshAll();
    });
    if (runtime.isRoot) directoryOf(runtime).onChanged = changed;
    node.on("state.changed", refreshAll);
    node.on("transport.changed", refreshAll);
    const deaths = deathEvidenceOf(runtime.core);
    if (deaths !== undefined) {
      node.on("node.ended", deaths.listen(refreshAll));
      // A suspected root is replaced before the node's state changes.
      addService(node, { parentSession: refreshAll });
    }
    // An invocation may catch the error, and its result would then be one that the stop has caused.
    const callFailed = (code: string): void => {
      if (runtime.core.isLeaving || (runtime.work.isDraining && code === "DRAINING"))
        this.#byKind.forEach((host) => host?.stopInvocations());
    };
    addService(node, { refusingCommands: refreshAll, callFailed });
  }

  async host(kinds: readonly ActorKind[], options: ActorHostOptions): Promise<ActorHost> {
    const { node, runtime, ended } = this.#port;
    const { leaseMs, observer, limits, wait } = resolveOptions(options, runtime);
    const state = checkState(options.state, ["open"]);
    const names = this.#reserve(checkKinds(kinds));
    const group = new HostGroup(node, () => {
      for (const name of names) this.#byKind.delete(name);
    });
    const messages = messagePort((kind) => this.#port.routerOf(kind));
    const { clock, random } = runtime.core.options;
    let why = "its storage does not answer";
    const explain = (): string => withOfflineAdvice(runtime, why);
    try {
      await withDeadline(
        wait,
        { clock, signal: ended, what: "the start of an actor host", why: explain },
        async ({ signal }) => {
          why = "the root, which runs the tasks of its actors, does not answer";
          await checkHandoffServices(node, kinds, { isStarted: runtime.isStarted, signal });
          why = "its storage does not answer";
          const stores = await Promise.all(names.map((name) => state.open(name, { clock, random, signal })));
          await Promise.all([
            ...stores.map((store) => proveWritable(store, signal)),
            ...kinds.map((kind, place) => prepareHistory(kind, stores[place] as KindStore)),
            rejectRenames(kinds, stores, signal),
          ]);
          signal.throwIfAborted();
          for (const [place, kind] of kinds.entries()) {
            const [store, router] = [stores[place] as KindStore, this.#port.routerOf(kind.name)];
            const host = new KindHost({ node, kind, store, router, messages, leaseMs, limits, observer });
            this.#byKind.set(kind.name, host);
            group.hosts.push(host);
            postTo(runtime.core, kind.name, state);
          }
          group.followNode();
          why = "the root has not admitted it; does the root run, and has the previous host ended?";
          await this.#untilAdmitted(group);
        },
      );
    } catch (error) {
      await group.stop();
      throw error;
    }
    return group;
  }

  /** A node that has not started cannot ask the root, and its start may wait for this call. It fails if it is rejected. */
  async #untilAdmitted({ hosts }: HostGroup): Promise<void> {
    const { runtime } = this.#port;
    const admitted = Promise.all(hosts.map((host) => host.admitted));
    if (runtime.isStarted) return void (await admitted);
    admitted.catch((error: unknown) => runtime.fail(toError(error).message, { dependencyDown: false }));
  }

  #reserve(names: readonly string[]): readonly string[] {
    const kind = names.find((name) => this.#byKind.has(name));
    if (kind !== undefined) {
      const reason = `${this.#port.node.path} hosts it already; host each kind only once on a node`;
      throw new ActorError({ code: "ACTOR_HOST_CONFLICT", kind, id: null, reason });
    }
    for (const name of names) this.#byKind.set(name, null);
    return names;
  }
}

class HostGroup implements ActorHost {
  readonly hosts: KindHost[] = [];
  readonly #node: Endpoint;
  readonly #stopped: () => void;
  readonly #hooks: (() => void)[] = [];
  /** Aborts when a caller of `stop` waits no longer. */
  readonly #impatient = new AbortController();
  #stopping: Promise<void> | null = null;

  constructor(node: Endpoint, stopped: () => void) {
    this.#node = node;
    this.#stopped = stopped;
  }

  followNode(): void {
    const handOver = async (): Promise<void> =>
      void (await Promise.all(this.hosts.map((each) => each.keeper.handOver())));
    this.#hooks.push(
      addService(this.#node, {
        drain: handOver,
        endingCalls: () => this.hosts.forEach((host) => host.stopInvocations()),
      }),
      this.#node.onStop("actors", ({ signal }) => this.stop({ signal })),
    );
    for (const host of this.hosts) {
      if (host.letsPromisesFinish)
        this.#hooks.push(addService(this.#node, { prepareStop: () => host.finishPromises() }));
    }
  }

  status(): readonly HostedKindStatus[] {
    return this.hosts.map((host) => host.status);
  }

  async stop(options: WaitOptions = {}): Promise<void> {
    using deadline = deadlineOf(options, { clock: this.#node.clock, what: "the stop of an actor host" });
    try {
      await deadline.race((this.#stopping ??= this.#stop()));
    } finally {
      this.#impatient.abort();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.stop(this.#impatient.signal)));
    for (const forget of this.#hooks) forget();
    this.#stopped();
  }
}

/** Returns the names of the kinds. @throws InvalidOptionError */
export function checkKinds(kinds: readonly ActorKind[]): readonly string[] {
  const names = list("kinds", kinds).map((kind, place) => checkKind(`kinds[${place}]`, kind));
  if (names.length > 0 && new Set(names).size === names.length) return names;
  throw new InvalidOptionError("kinds", kinds, "at least one kind, each with a name of its own");
}

export interface ResolvedOptions {
  readonly leaseMs: number;
  readonly observer: ShardObserver;
  readonly limits: ShardLimits;
  readonly wait: WaitOptions;
}

/** Checks all options but `state`. @throws InvalidOptionError */
export function resolveOptions(options: Omit<ActorHostOptions, "state">, { core }: NodeRuntime): ResolvedOptions {
  known("options", record("options", options), ["state", "leaseMs", "observer", "timeoutMs", "signal", ...LIMITS]);
  const leaseMs = delay("leaseMs", options.leaseMs ?? Math.max(LEASE_MIN_MS, core.options.failureDetector.deadMs));
  atLeast("leaseMs", leaseMs, "one second", LEASE_MIN_MS);
  const limits = LIMITS.flatMap((name) => {
    const value = options[name];
    return value === undefined ? [] : [[name, positiveInteger(name, value)] as const];
  });
  return {
    leaseMs: Math.ceil(leaseMs),
    observer: record("observer", options.observer ?? {}),
    limits: Object.fromEntries(limits),
    wait: waitOptionsOf(options),
  };
}
