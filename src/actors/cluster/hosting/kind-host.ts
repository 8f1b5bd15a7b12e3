/** One kind on one node: it serves the kind's operations, runs its shards, and tells `host()` whether it is admitted. */
import type { HostConflict, HostRejection } from "../../../../machines/actors/hosts.js";
import { ActorError } from "../../../base/errors.js";
import { codeOf, shortened, textOf, toError } from "../../../base/mishaps.js";
import { addServiceToCore } from "../../../tree/node/core/services.js";
import { offerDirectly } from "../../../pools/direct/offers.js";
import { actorOperation } from "../../directory/protocol.js";
import type { PreparedHandler } from "../../../tree/node/handlers/executor.js";
import type { Endpoint } from "../../../node-api/node.js";
import { rootOf } from "../../../tree/protocol/path.js";
import { handoffPort } from "../../handoffs/services.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import { declaredEventsOf } from "../../kind/declared-events.js";
import { versionWarnings } from "../../shard/dry-run.js";
import { type InvocationHost, invocationHost } from "../../shard/invocations/invocation-host.js";
import type { MessagePort, ShardLimits, ShardObserver, ShardStats } from "../../shard/ports.js";
import { inspecting } from "../../shard/residents/activation.js";
import { Shard } from "../../shard/shard.js";
import { Tracing } from "../../shard/tracing.js";
import type { KindStore, ShardStore } from "../../state/state.js";
import { senderOf } from "../../../statechart/steps/step-marks.js";
import { hasDeparted } from "./departures.js";
import { inBackground } from "../directory-client.js";
import { withinGeneration } from "../storage/generations.js";
import { FilterSweep } from "./filter-sweep.js";
import { HostOperations } from "./host-operations.js";
import { measuredObserver } from "./measured-observer.js";
import { HOST_OPERATIONS, type HostOperation } from "../messages.js";
import { openEnvelope } from "../calls/envelopes.js";
import { PostDelivery } from "../posts/post-delivery.js";
import type { Router } from "../calls/router.js";
import { ShardKeeper } from "./shard-keeper.js";
import { WaitingActors } from "./waiting-actors.js";
import { MigrationSweep } from "./migration-sweep.js";
import { RetentionSweep } from "./retention-sweep.js";
import { ShardSweeps } from "./shard-sweeps.js";
import { incidentLog } from "../../../inspection/operating/incidents.js";
import { replicaContextOf } from "../../../node-api/replica-context.js";

export interface KindHostOptions {
  readonly node: Endpoint;
  readonly kind: ActorKind;
  readonly store: KindStore;
  readonly router: Router;
  readonly messages: MessagePort;
  readonly leaseMs: number;
  readonly limits: ShardLimits;
  readonly observer: ShardObserver;
}

/** One kind on one host, at this moment. */
export interface HostedKindStatus extends ShardStats {
  readonly kind: string;
  /** The numbers of the shards that the host has open, in order. */
  readonly shards: readonly number[];
}

const CONFLICTS: Readonly<Record<HostConflict, (other: string) => string>> = {
  superseded: (other) => `a newer process hosts it at ${other}`,
  volatile: (other) =>
    `${other} hosts it already, and state in memory has one host; give all hosts the same postgresActors or logActors`,
  otherState: (other) => `${other} hosts it already on a different state; give all hosts the same database or log`,
  notHosting: (other) =>
    `${other} hosts it already, and sharing shards needs ...hosting(log) in the options of the root ${rootOf(other)}`,
};

export class KindHost {
  /** Resolves when the root has admitted the host. Rejects if another host is in the way. */
  readonly admitted: Promise<void>;
  readonly keeper: ShardKeeper;
  readonly #options: KindHostOptions;
  readonly #operations: HostOperations;
  readonly #withdraw: () => void;
  readonly #invocations: InvocationHost;
  readonly #posts: PostDelivery;
  readonly #waiting: WaitingActors;
  readonly #sweeps: readonly ShardSweeps[];
  readonly #filterSweeps: ShardSweeps;
  readonly #stopped = new AbortController();
  readonly #removeReadinessCheck: () => void;
  #settle: ((error?: Error) => void) | null = null;
  #lastProblem = "";

  constructor(options: KindHostOptions) {
    const { kind, store, router, leaseMs } = options;
    this.#options = options;
    const gate = replicaContextOf(router.runtime.core)?.life.invocations;
    let servingSinceMs = Math.floor(router.clock.wallNow());
    if (gate?.isOpen === false) gate.onOpen(() => (servingSinceMs = Math.floor(router.clock.wallNow())));
    this.#invocations = {
      ...invocationHost(kind, router.clock, router.runtime.core),
      gate,
      isAlone: () => !this.keeper.membership.others.some(({ phase, isEligible }) => isEligible && phase === "serving"),
      servingSinceMs: () => servingSinceMs,
      // A host that is still listed has lost the shard without dying.
      hasSurvived: (boot) =>
        hasDeparted(store, boot) || this.keeper.membership.others.some((host) => host.boot === boot),
    };
    this.#posts = new PostDelivery(router.runtime.core, kind, (text) => this.#incident(text));
    this.#waiting = new WaitingActors(store, router.clock);
    this.#sweeps = this.#createSweeps();
    const around = inspecting(kind, store.valueBytesMax, options.node);
    this.#filterSweeps = new ShardSweeps(
      new FilterSweep(around, store, router.clock),
      router.clock,
      this.#stopped.signal,
    );
    this.#warnOfVersion();
    this.admitted = new Promise((resolve, reject) => (this.#settle = (error) => (error ? reject(error) : resolve())));
    this.admitted.catch(() => {});
    this.keeper = new ShardKeeper({
      runtime: router.runtime,
      store,
      version: kind.version,
      events: declaredEventsOf(kind),
      leaseMs,
      start: (claim) => this.#start(claim),
      letsPromisesFinish: () => this.letsPromisesFinish,
      listed: (hosts) => {
        router.learn(hosts);
        for (const sweeps of this.#sweeps) sweeps.review();
      },
      answered: (rejection) => this.#answered(rejection),
      failed: (error) => this.#failed(toError(error)),
      incident: (text) => this.#incident(text),
    });
    this.#removeReadinessCheck = addServiceToCore(router.runtime.core, {
      whyNotReady: () => (this.keeper.isDraining ? "it drains" : this.keeper.obstacle),
      prepareDrain: () => this.keeper.prepareDrain(),
    });
    this.#operations = new HostOperations(around, store, this.keeper, router.runtime.core);
    router.local = this.#operations;
    this.#withdraw = this.#serve();
    this.keeper.refresh();
  }

  get status(): HostedKindStatus {
    const open = [...this.keeper.slots].flatMap(([number, slot]) => (slot.open ? [{ number, ...slot.open }] : []));
    const stats = open.map(({ shard }) => shard.stats());
    const sum = (field: keyof ShardStats): number => stats.reduce((total, each) => total + each[field], 0);
    return {
      kind: this.#options.kind.name,
      shards: open.map(({ number }) => number).toSorted((a, b) => a - b),
      awake: sum("awake"),
      pending: sum("pending"),
      invocations: sum("invocations"),
      outbox: sum("outbox"),
    };
  }

  /** Not while the node refuses commands: the shard's events would have to wait for its promises. */
  get letsPromisesFinish(): boolean {
    const { kind, router } = this.#options;
    return kind.settings.finishTimeoutMs > 0 && !router.runtime.work.isDraining;
  }

  /** Begins the handover, and waits for the promises of all shards, also of those that no other host can take. */
  async finishPromises(): Promise<void> {
    if (!this.letsPromisesFinish) return;
    const finished = [...this.keeper.slots.values()].flatMap(({ open }) => open?.shard.finishPromises() ?? []);
    await Promise.all([...finished, this.keeper.handOver()]);
  }

  stopInvocations(): void {
    for (const { open } of this.keeper.slots.values()) open?.shard.stopInvocations();
  }

  async stop(signal?: AbortSignal): Promise<void> {
    const { router } = this.#options;
    this.#removeReadinessCheck();
    this.#stopped.abort();
    await this.keeper.stop(signal);
    if (router.local === this.#operations) router.local = null;
    this.#withdraw();
  }

  /** Only as commands: a request from below would reach the host without passing `authorize`. */
  #serve(): () => void {
    const { node, kind, router } = this.#options;
    const { executor } = router.runtime.work;
    const handlerOf = (operation: HostOperation): PreparedHandler => {
      return (input, invocation) => {
        if (operation === "watch") executor.park(invocation.id);
        const { origin } = invocation;
        const caller = senderOf(origin === null ? router.runtime.core.commander : origin.caller);
        return this.#operations.answer(...openEnvelope(operation, input), invocation, caller);
      };
    };
    const handlers = new Map(HOST_OPERATIONS.map((each) => [actorOperation(kind.name, each), handlerOf(each)]));
    executor.serve(handlers);
    const withdrawOffer = offerDirectly(node, handlers.keys());
    return () => {
      withdrawOffer();
      executor.withdraw(handlers);
    };
  }

  #start(claim: ShardStore): Shard {
    const { node, kind, store, router, messages, limits, observer } = this.#options;
    const { core } = router.runtime;
    const { telemetry, revealPayloads, logCrashReports } = core.options;
    const shard: Shard = new Shard({
      ...limits,
      kind,
      store: claim,
      valueBytesMax: store.valueBytesMax,
      clock: core.options.clock,
      random: core.options.random,
      logger: core.log,
      revealPayloads,
      logCrashReports,
      messages: withinGeneration(messages, claim),
      handoffs: handoffPort(node, kind),
      scanWaiting: (visit, signal) => this.#waiting.scan(claim.shard, visit, signal),
      posts: this.#posts.follow(claim, (batch) => shard.receive(batch)),
      newerEvents: this.keeper.newerEvents,
      node,
      host: this.#invocations,
      tracing: telemetry === null ? undefined : new Tracing(telemetry, core.path, kind.name),
      observer: {
        ...measuredObserver(core, kind.name, observer),
        incident: (text) => this.#incident(text),
        tooNew: (version) => this.keeper.needsVersion(claim.shard, version),
      },
    });
    for (const sweeps of this.#sweeps) sweeps.add(claim.shard, shard);
    if (shard.filterMarks.isUsed) this.#filterSweeps.add(claim.shard, shard);
    return shard;
  }

  #createSweeps(): readonly ShardSweeps[] {
    const { node, kind, store, router } = this.#options;
    const { clock } = router;
    const migration = new MigrationSweep({
      kind,
      store,
      clock,
      node,
      otherVersions: () => this.keeper.membership.others.map(({ version }) => version),
      stopped: (id, reason) => this.#reportStoppedMigration(id, reason),
    });
    const retention = new RetentionSweep(kind, store, clock);
    return [migration, retention].map((sweep) => new ShardSweeps(sweep, clock, this.#stopped.signal));
  }

  #reportStoppedMigration(id: string, reason: string): void {
    const { kind, router } = this.#options;
    const { log, path } = router.runtime.core;
    const text = `the migration of the sleeping actors of ${kind.name} has stopped at ${id}: ${shortened(reason)}; deploy a fix, or migrate the others with "fractal-tree actor migrate ${kind.name}"`;
    log.error({ event: "actors.migrationStopped", path, kind: kind.name, id }, text);
    this.#incident(text);
  }

  #warnOfVersion(): void {
    const { kind, router } = this.#options;
    const { log, path } = router.runtime.core;
    for (const { reason } of versionWarnings(kind.version))
      log.warn({ event: "actors.versionUnordered", path, kind: kind.name }, reason);
  }

  #incident(text: string): void {
    const { router, observer } = this.#options;
    incidentLog.need(router.runtime).note("failure", router.runtime.core.path, text);
    observer.incident?.(text);
  }

  #answered(rejection: HostRejection | null): void {
    if (rejection !== null) return void this.#rejected(rejection);
    this.#options.router.unlistedEvents = null;
    this.#settle?.();
    this.#settle = null;
    this.#lastProblem = "";
  }

  /** A host that has died is listed until its lease ends, so only one that answers is a conflict. */
  async #rejected({ conflict, other }: HostRejection): Promise<void> {
    const { kind, router } = this.#options;
    const { core, caller } = router.runtime;
    if (conflict === "superseded" && this.#settle === null) return;
    try {
      const name = actorOperation(kind.name, "describe");
      if (conflict !== "superseded") await inBackground(core, () => caller.call(other, name, {}, PROBING));
    } catch (error) {
      if (!isSignOfLife(error)) return;
    }
    const reason = `${core.path} cannot host it: ${CONFLICTS[conflict](other)}`;
    if (this.keeper.membership.isAdmitted) return;
    this.#failed(new ActorError({ code: "ACTOR_HOST_CONFLICT", kind: kind.name, id: null, reason }));
  }

  #failed(err: Error): void {
    const { kind, router } = this.#options;
    const { path, log, isOver } = router.runtime.core;
    const settle = this.#settle;
    this.#settle = null;
    if (settle !== null) return settle(err);
    if (isOver || textOf(err) === this.#lastProblem) return;
    this.#lastProblem = textOf(err);
    log.error({ event: "actors.notAdmitted", path, kind: kind.name, err }, this.#lastProblem);
    this.#incident(this.#lastProblem);
  }
}

const PROBING = { timeoutMs: 2_000 } as const;

/** `authorize` may hide the other host, which then has to be taken for alive. */
function isSignOfLife(error: unknown): boolean {
  return codeOf(error) === "FORBIDDEN";
}
