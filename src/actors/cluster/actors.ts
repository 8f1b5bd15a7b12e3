/** `actors(node)`: one object for each node or client, made at the first call. */
import type { AnyStateMachine } from "xstate";
import { isStarting, ownersOf } from "../../../machines/actors/hosts.js";
import { type WaitOptions, withDeadline } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { InvalidOptionError, NodeEndedError } from "../../base/errors.js";
import { textOf } from "../../base/mishaps.js";
import { type KindListing, LIST_KINDS } from "../directory/protocol.js";
import type { Endpoint } from "../../node-api/node.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { known, list, positiveInteger, record } from "../../base/option-checks.js";
import { onAbort } from "../../base/shared-listeners.js";
import { type ActorKind, assertKindName, checkKind } from "../kind/actor-kind.js";
import { declaredEventsOf } from "../kind/declared-events.js";
import type { DryRunReport } from "../kind/views.js";
import { checkId } from "../shard/checks.js";
import { dryRun, versionWarnings } from "../shard/dry-run.js";
import { checkState } from "../state/check-state.js";
import { ActorCalls } from "./calls/actor-calls.js";
import { type KindClient, KindHandle } from "./actors-of.js";
import type { ActorCheck, ActorCheckOptions, Actors, ActorsOf, ActorsOfOptions, KindInfo } from "./api.js";
import { askDirectory, isTransient } from "./directory-client.js";
import { type ActorHost, type ActorHostOptions, checkKinds, Hosts } from "./hosting/host.js";
import { withOfflineAdvice } from "./offline-site.js";
import { Router } from "./calls/router.js";
import { subscribe } from "./streams/stream-reader.js";
import { sendChunks } from "./streams/task-chunks.js";
import type { ChunkDelivery } from "../../tasks/worker/chunk-sender.js";
import { type ActorsInternals, INTERNALS } from "./subscription.js";
import { Watches } from "./watches/watches.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { stopCauseOf } from "../../tree/node/core/stop-cause.js";
import { proxyOf } from "../../node-api/proxy.js";

const byEndpoint = new WeakMap<Endpoint, Actors>();

/**
 * Returns the durable actors of the tree that a node or client is in.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const { createMachine } = await import("xstate");
 * const door = actorKind("door", createMachine({ initial: "shut", states: { shut: { on: { open: "open" } }, open: {} } }));
 * await actors(node).host([door], { state: memoryActors() });
 * await actors(node).of(door).create("front");
 * const { value } = await actors(node).of(door).send("front", { type: "open" });
 * ```
 */
export function actors(node: Endpoint): Actors {
  const made = byEndpoint.get(node) ?? new ActorsOfNode(node, runtimeOf(node));
  byEndpoint.set(node, made);
  return made;
}

/** Returns the actors as a proxy calls them in the name of a descendant, which may end meanwhile. Abort `closed` to free them. */
export function actorsAs(proxy: Endpoint, caller: string, closed: AbortSignal): Pick<Actors, "of"> {
  return new ActorsOfNode(proxy, runtimeOf(proxy), { caller, closed });
}

export function routerOf(node: Endpoint, kind: string): Router {
  return ActorsOfNode.routerOf(node, kind);
}

/** Announces the kinds that a node is about to host, so that its earlier events do not reach an older machine. */
export function expectHosts(node: Endpoint, kinds: readonly ActorKind[]): void {
  for (const kind of kinds) routerOf(node, kind.name).unlistedEvents = declaredEventsOf(kind);
}

export const deliverChunks: ChunkDelivery = (node, kind, batch, signal) =>
  sendChunks(routerOf(node, kind), batch, signal);

const QUEUE_MAX = 100_000;
const LIST_PAUSE_MS = 100;

class ActorsOfNode implements Actors {
  readonly #node: Endpoint;
  readonly #runtime: NodeRuntime;
  readonly #ended: AbortSignal;
  readonly #clients = new Map<string, KindClient>();
  readonly #proxy: { readonly node: Endpoint; readonly caller: string } | null;
  #hosts: Hosts | null = null;
  #keys = 0;

  constructor(node: Endpoint, runtime: NodeRuntime, as?: { readonly caller: string; readonly closed: AbortSignal }) {
    const ended = new AbortController();
    const end = (): void => ended.abort(new NodeEndedError(node.path, stopCauseOf(runtime.core) ?? "create a new one"));
    const proxy = as === undefined ? proxyOf(runtime.core) : node;
    this.#node = node;
    this.#runtime = runtime;
    this.#ended = ended.signal;
    this.#proxy = proxy === null ? null : { node: proxy, caller: as?.caller ?? node.path };
    if (runtime.core.isOver) end();
    // With one listener that stays, none is added to the signal and removed again for each call.
    onAbort(ended.signal, node.on("node.ended", end));
    if (as !== undefined) onAbort(as.closed, end);
  }

  static routerOf(node: Endpoint, kind: string): Router {
    return (actors(node) as ActorsOfNode).#clientOf(kind).router;
  }

  get [INTERNALS](): ActorsInternals {
    return {
      core: this.#runtime.core,
      subscribe: (kind, id, listener, replay) => {
        checkId(id);
        return subscribe({ ...this.#clientOf(kind), id }, listener, { needsViews: true, replay });
      },
    };
  }

  async host(kinds: readonly ActorKind[], options: ActorHostOptions = {} as ActorHostOptions): Promise<ActorHost> {
    this.#ended.throwIfAborted();
    const port = { node: this.#node, runtime: this.#runtime, ended: this.#ended };
    this.#hosts ??= new Hosts({ ...port, routerOf: (kind) => this.#clientOf(kind).router });
    return await this.#hosts.host(kinds, options);
  }

  of<Machine extends AnyStateMachine>(
    kind: ActorKind<Machine> | string,
    options: ActorsOfOptions = {},
  ): ActorsOf<Machine> {
    known("options", record("options", options), ["queueMax", "state"]);
    if (typeof kind === "string") assertKindName("kind", kind);
    const client = this.#clientOf(typeof kind === "string" ? kind : checkKind("kind", kind));
    const queueMax = positiveInteger("queueMax", options.queueMax ?? QUEUE_MAX);
    const withMachine = typeof kind === "string" ? client : { ...client, machine: kind.machine };
    const state = options.state === undefined ? undefined : checkState(options.state, ["open"]);
    return new KindHandle({ ...withMachine, state }, queueMax);
  }

  async kinds(options: WaitOptions = {}): Promise<readonly KindInfo[]> {
    const { clock, commandTimeoutMs } = this.#runtime.core.options;
    let why = "";
    const explain = (): string => withOfflineAdvice(this.#runtime, why);
    const wait = { clock, signal: this.#ended, what: "the root's list of actor kinds", why: explain };
    const bounded = { ...record("options", options), timeoutMs: options.timeoutMs ?? commandTimeoutMs };
    return await withDeadline(bounded, wait, async ({ signal }) => {
      for (;;) {
        try {
          return (await askDirectory<readonly KindListing[]>(this.#runtime, LIST_KINDS, null, signal)).map(toKindInfo);
        } catch (error) {
          if (signal.aborted || !isTransient(error)) throw error;
          why = textOf(error);
        }
        await sleep(clock, LIST_PAUSE_MS, signal);
      }
    });
  }

  async check(kinds: readonly ActorKind[], options: ActorCheckOptions): Promise<ActorCheck> {
    checkKinds(kinds);
    known("options", record("options", options), ["state", "newKinds", "maxProblems", "timeoutMs", "signal"]);
    const { state, newKinds = [], maxProblems = 100, ...wait } = options;
    checkState(state, ["open", "has"]);
    if (!list("newKinds", newKinds).every((name) => kinds.some((kind) => kind.name === name))) {
      throw new InvalidOptionError("newKinds", newKinds, "a list of names of the kinds that are checked");
    }
    positiveInteger("maxProblems", maxProblems);
    const { clock, random } = this.#runtime.core.options;
    return await withDeadline(wait, { clock, what: "the check of the stored actors" }, async ({ signal }) => {
      const reports = [];
      for (const kind of kinds) {
        const isStored = await state.has(kind.name, { clock, signal });
        const report = isStored
          ? await dryRun(kind, await state.open(kind.name, { clock, random, signal }), { signal, maxProblems })
          : notStored(kind, newKinds.includes(kind.name));
        reports.push({ kind: kind.name, isStored, ...report });
      }
      return { ok: reports.every(({ ok }) => ok), kinds: reports };
    });
  }

  #clientOf(kind: string): KindClient {
    let client = this.#clients.get(kind);
    if (client === undefined) {
      const proxy = this.#proxy && { router: routerOf(this.#proxy.node, kind), caller: this.#proxy.caller };
      const router = new Router(kind, this.#runtime, this.#ended, proxy);
      const own = actors(this.#node) as ActorsOfNode;
      const newKey = (): string => `${this.#node.boot}.${(++own.#keys).toString(36)}`;
      client = { router, calls: new ActorCalls(router), watches: new Watches(router), newKey };
      this.#clients.set(kind, client);
    }
    return client;
  }
}

/** A check of the wrong storage finds no actor that fails, and must not pass for that reason. */
function notStored({ name: kind, version }: ActorKind, isNew: boolean): DryRunReport {
  const advice =
    "check its name and the state's database, schema, folder or prefix; for a first deploy, list it in newKinds";
  const problems = isNew ? [] : [{ id: "", version: "", reason: `the kind ${kind} is not stored here; ${advice}` }];
  const counts = { checked: 0, migrated: 0, failed: 0 };
  return { ok: isNew, ...counts, problems, warnings: versionWarnings(version) };
}

function toKindInfo({ kind, hosts }: KindListing): KindInfo {
  const shards = hosts[0]?.shards ?? 0;
  const owners = ownersOf(hosts, shards);
  return {
    kind,
    shards,
    hosts: hosts.map((host) => ({
      path: host.path,
      version: host.version,
      shards: [...owners.keys()].filter((shard) => owners[shard]?.host === host),
      isLeaving: !host.isEligible && !isStarting(host.phase),
    })),
  };
}
