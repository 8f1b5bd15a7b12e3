/**
 * One running replica: its parts, and the steps of its life. `lifecycle.ts` orders those steps.
 *
 * AZ2. If the member or the candidate for the root ends by itself, the whole replica stops.
 */
import { actors, expectHosts } from "../../actors/cluster/actors.js";
import type { Actors } from "../../actors/cluster/api.js";
import { usesHandlers } from "../../actors/handoffs/services.js";
import { memoryActors } from "../../actors/state/memory.js";
import type { LiveActors } from "../../actors/live/api.js";
import { hostsLiveActors, liveActors } from "../../actors/live/live.js";
import { outboxOf } from "../../actors/live/outbox.js";
import { unlessAborted } from "../../base/async/abort.js";
import { WaitTimeoutError } from "../../base/errors.js";
import { codeOf, textOf, toError } from "../../base/mishaps.js";
import { runForStart, type StartObserver } from "../../base/start-observer.js";
import { addService } from "../../tree/node/core/services.js";
import type { Node, StopOptions } from "../../node-api/node.js";
import type { Health } from "../../tree/node/obstacles.js";
import { singletonElections } from "../../coordination/elections/singleton-elections.js";
import { type Locks, locks } from "../../coordination/locks/locks.js";
import { type Schedules, schedules } from "../../schedules/schedules.js";
import type { Store } from "../../coordination/store/store-api.js";
import { stores } from "../../coordination/store/store.js";
import { tasks } from "../../task-queue.js";
import type { Tasks } from "../../tasks/tasks.js";
import type { Workflows } from "../../workflows/api.js";
import { workflows } from "../../workflows/workflows.js";
import type { App } from "../api.js";
import { Candidacy } from "../succession/candidacy.js";
import { addChildren } from "./children.js";
import { defineWorkflows } from "./define-workflows.js";
import type { Closers } from "../closers.js";
import { declareSchedules } from "../settings/declared-schedules.js";
import { LagMonitor } from "../succession/lag-monitor.js";
import { Lifecycle, type LifecycleSteps } from "./lifecycle.js";
import { createCandidate, createMember, memberOptionsOf } from "./nodes.js";
import { type ResolvedAppOptions, workOptionsOf } from "../options/options.js";
import { OutageCutoff } from "./outage-cutoff.js";
import { ReplicaSettings } from "../settings/replica-settings.js";
import type { RootCandidate } from "../succession/root-candidate.js";
import { RootContact } from "../succession/root-contact.js";
import { Standby } from "../succession/standby.js";
import { Succession } from "../succession/succession.js";
import { untilReachable } from "../storage/waiting.js";
import { shareWithRoot, watchDeaths, suspicionOf } from "../succession/watch-deaths.js";
import type { AppStorage } from "../storage/app-storage.js";
import { type ReplicaContext, setReplica } from "../../node-api/replica-context.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { connectAsks } from "../../actors/live/ask-routes.js";
import { setStopCause } from "../../tree/node/core/stop-cause.js";

type ChildrenOfApp = Extract<ResolvedAppOptions["children"], (app: App) => unknown>;

const OVERDUE_WARNING =
  "a start is about to time out, so actors' invocations now run before all children have started. If a child's start " +
  "awaits an invocation, let it call that actor first, such as with get(id), and invocations run at once. " +
  "If it is only slow, raise its startTimeoutMs or initTimeoutMs";

export class Replica implements App {
  readonly name: string;
  readonly node: Node;
  readonly ended: Promise<string>;
  readonly #options: ResolvedAppOptions;
  readonly #storage: AppStorage;
  readonly #candidate: RootCandidate;
  readonly #standby: Standby | null;
  readonly #succession: Succession | null;
  readonly #lag: LagMonitor | null;
  readonly #contact: RootContact;
  readonly #settings: ReplicaSettings;
  readonly #life: Lifecycle;
  readonly #cutoff: OutageCutoff;
  #failure: Error | null = null;
  /** Set if the start has met a root of an older wire version. */
  #olderRoot: Error | null = null;

  constructor(options: ResolvedAppOptions, storage: AppStorage, closers: Closers) {
    this.name = options.name;
    this.node = createMember(options, storage);
    this.#life = new Lifecycle(this.node, this.#stepsOf(options, closers), (name) =>
      this.#settings.kinds.some((kind) => kind.name === name && usesHandlers(kind)),
    );
    setReplica(runtimeOf(this.node).core, this.#contextOf(options, storage));
    outboxOf(this.node);
    connectAsks();
    // The sockets of live actors work without the storage, and a restart would end them.
    addService(this.node, { whyRestart: () => (hostsLiveActors(this.node) ? "" : (storage.whyRestart?.() ?? "")) });
    runtimeOf(this.node).useSingletons(singletonElections(this.node, this.#life));
    const backlog = options.parts.services?.backlog ?? storage.backlog;
    if (backlog !== undefined) tasks(this.node, { backlog });
    this.#options = options;
    this.#storage = storage;
    this.#cutoff = new OutageCutoff(this.node, options, storage.ping);
    this.#contact = new RootContact(this.node, storage, options);
    const hearsRoot = (): boolean => this.#contact.hearsRoot;
    const isShared = options.address.kind === "postgres" || options.address.kind === "jetstream";
    const { standbys } = storage;
    this.#standby = standbys === undefined ? null : new Standby(standbys, hearsRoot, options);
    const succession = isShared
      ? new Succession(this.node, storage.transport, this.#standby, this.#life, options)
      : null;
    this.#succession = succession;
    this.#lag = succession === null ? null : new LagMonitor(this.node, succession, options);
    const deaths = watchDeaths(this.node, storage, succession, options, this.#life.resigned);
    this.#settings = new ReplicaSettings(this.node, options, isShared, storage.rootCheck);
    expectHosts(this.node, this.#settings.kinds);
    const prepareRoot = (root: Node): void => (deaths === null ? undefined : shareWithRoot(deaths, root));
    const stallMs = (): number => this.#lag?.stallMs ?? 0;
    const hasJoined = (): boolean => this.#life.phase !== "joining";
    this.#candidate = createCandidate(options, storage, prepareRoot, succession, this.#settings, {
      hints: {
        isLeaderHeard: hearsRoot,
        isLastChoice: () => this.#life.isLeaving,
        suspicionOf: (id) => suspicionOf(id, deaths, succession),
        hasOutwaitedOlder: options.address.kind === "postgres",
        waitsForOlder: (error) => this.#waitForOlder(error),
      },
      stallMs,
      hasJoined,
    });
    this.ended = this.#life.ended.then((reason) => (this.#failure === null ? reason : "failed"));
  }

  get actors(): Actors {
    return actors(this.node);
  }

  get live(): LiveActors {
    return liveActors(this.node);
  }

  get tasks(): Tasks {
    return tasks(this.node);
  }

  get workflows(): Workflows {
    return workflows(this.node);
  }

  get schedules(): Schedules {
    return schedules(this.node);
  }

  get locks(): Locks {
    return locks(this.node);
  }

  get store(): Store {
    return stores(this.node);
  }

  get health(): Health {
    return this.node.health;
  }

  get isRoot(): boolean {
    return this.#candidate.root !== null;
  }

  /** Resolves when a root is reachable and everything is hosted. After a rejection, call `stop`. */
  async start(signal: AbortSignal): Promise<void> {
    void this.#storage.revoked?.then((error) => this.#fail(error));
    try {
      await this.#life.start(signal);
    } catch (error) {
      const isUnjoined = error instanceof WaitTimeoutError && this.node.state === "DISCONNECTED";
      throw this.#failure ?? (isUnjoined ? this.#olderRoot : null) ?? error;
    }
  }

  /** Reports that the start is about to time out, perhaps because a child waits for an invocation. */
  releaseInvocations(): void {
    this.#life.releaseInvocations();
  }

  async stop(options: StopOptions = {}): Promise<void> {
    await this.node.stop(options);
    await (options.signal === undefined ? this.ended : unlessAborted(this.ended, options.signal));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #contextOf(options: ResolvedAppOptions, storage: AppStorage): ReplicaContext {
    const keepsActorsInLog = options.address.kind === "folder" || options.address.kind === "jetstream";
    const { slots, finishOnStop } = workOptionsOf(options);
    return {
      life: this.#life,
      isOnFolder: storage.folderLock !== undefined,
      whyActorsFull: keepsActorsInLog ? storage.whyFull : undefined,
      actorState: storage.actors,
      liveMemory: storage.liveMemory,
      work: {
        slots,
        finishOnStop,
        publish: (handlers) => this.#settings.publish(handlers),
        wrap: (handlers) => this.#cutoff.track(handlers),
      },
      onRunRetention: (listener) => this.#settings.onRunRetention(listener),
    };
  }

  #stepsOf(options: ResolvedAppOptions, closers: Closers): LifecycleSteps {
    const { name: app, children, logger } = options;
    return {
      standForRoot: (signal) => this.#standForRoot(signal),
      join: (signal) => this.#join(signal),
      reportSettings: (signal) => this.#settings.report(signal),
      hostActors: (signal) => this.#despiteOutage(() => this.#hostActors(signal), signal),
      addChildren: typeof children === "function" ? (observer) => this.#addChildren(children, observer) : null,
      reportOverdue: () => logger.warn({ event: "app.startOverdue", app }, OVERDUE_WARNING),
      takeTasks: (signal) => this.#despiteOutage(() => this.#work(signal), signal),
      chooseSuccessor: () => this.#chooseSuccessor(),
      closeStorage: () => closers.closeAll(),
    };
  }

  async #join(signal: AbortSignal): Promise<void> {
    await this.node.start({ signal });
    if (this.#settings.isShared) void this.#contact.watch();
    await this.node.until("SYNCHRONIZED", { signal });
    await this.#settings.join(signal);
    await this.#runWorkflows(signal);
    await this.#despiteOutage(() => declareSchedules(this.node, this.#settings, this.#options, signal), signal);
  }

  #addChildren(childrenOf: ChildrenOfApp, observer: StartObserver): void {
    // A child's start may await a call that the function has begun.
    const children = runForStart(observer, () => childrenOf(this));
    addChildren(this.node, memberOptionsOf(this.#options, this.#storage.transport), children);
  }

  async #chooseSuccessor(): Promise<void> {
    const { root } = this.#candidate;
    if (root !== null) await this.#succession?.choose(root);
  }

  async #standForRoot(signal: AbortSignal): Promise<void> {
    if (!this.#options.canBeRoot) return;
    const port = {
      candidate: this.#candidate,
      transport: this.#storage.transport,
      standby: this.#standby,
      succession: this.#succession,
      lag: this.#lag,
      votes: this.#storage.votes,
      life: this.#life,
    };
    try {
      await new Candidacy(port, this.#options).run(signal);
    } catch (error) {
      this.#fail(toError(error));
    }
  }

  /** Repeats a step of the start while the storage is down, and after a stall that has outlasted the replica's lease. */
  #despiteOutage(step: () => Promise<unknown>, signal: AbortSignal): Promise<unknown> {
    const { isDown } = this.#storage;
    const mayPass = (error: unknown): boolean => codeOf(error) === "LEASE_LOST" || isDown?.(error) === true;
    return untilReachable(step, mayPass, this.#options, signal);
  }

  #waitForOlder(error: Error): void {
    const { name: app, logger } = this.#options;
    this.#olderRoot = error;
    logger.warn({ event: "app.waiting", app }, `${app} waits: ${error.message}`);
  }

  #fail(err: Error): void {
    if (this.#life.resigned.aborted || this.#failure !== null) return;
    this.#failure = err;
    setStopCause(runtimeOf(this.node).core, textOf(err));
    this.#options.logger.error({ event: "app.failed", app: this.name, err }, `${this.name} stops: ${textOf(err)}`);
    void this.node.stop({ reason: "failed" }); // AZ2
  }

  async #hostActors(signal: AbortSignal): Promise<void> {
    const { parts } = this.#options;
    const { kinds } = this.#settings;
    if (kinds.length === 0) return;
    await this.actors.host(kinds, { ...parts.actors, state: this.#storage.actors ?? memoryActors(), signal });
  }

  async #runWorkflows(signal: AbortSignal): Promise<void> {
    const { name: app, workflows: given, logger } = this.#options;
    const { definitions = [], executors = {}, ...options } = given ?? { runsMax: 0 };
    const state = this.#storage.workflows ?? this.#storage.workflowsInStore?.(this.node);
    const onError = (error: unknown): void =>
      logger.warn({ event: "app.workflowsDelayed", app, err: toError(error) }, textOf(error));
    const held = this.#life.handlers.hold(this.#cutoff.track(executors));
    const service = workflows(this.node, { onError, ...options, executors: held, ...(state && { state }) });
    await this.#despiteOutage(() => defineWorkflows(service, definitions, signal), signal);
    if (given !== undefined) schedules(this.node, { workflows: service });
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { tasks: handlers = {} } = this.#options;
    if (Object.keys(handlers).length > 0)
      await this.tasks.work(this.#life.handlers.hold(handlers), workOptionsOf(this.#options), { signal });
  }
}
