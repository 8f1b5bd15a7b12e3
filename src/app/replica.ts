/**
 * One running replica. It owns the order of starting and stopping.
 *
 * AP1. A replica stops its member first, which needs a root to hand its work over, then its root, then its storage.
 * AP2. If the member or the candidate for the root ends by itself, the whole replica stops.
 */
import { actors } from "../actors/cluster/actors.js";
import type { Actors } from "../actors/cluster/api.js";
import { unlessAborted } from "../async/abort.js";
import { textOf, toError } from "../mishaps.js";
import type { Node, StopOptions } from "../node/node.js";
import type { Health } from "../node/obstacles.js";
import { type Locks, locks } from "../services/locks/locks.js";
import { type Schedules, schedules } from "../services/schedules/schedules.js";
import { type Store, stores } from "../services/store/store.js";
import { type Tasks, tasks } from "../services/tasks/tasks.js";
import type { Workflows } from "../workflows/api.js";
import { workflows } from "../workflows/workflows.js";
import type { App } from "./api.js";
import type { Closers } from "./closers.js";
import { declareSchedules } from "./declared-schedules.js";
import { createCandidate, createMember } from "./nodes.js";
import type { ResolvedAppOptions } from "./options.js";
import type { RootCandidate } from "./root-candidate.js";
import type { AppStorage } from "./storage.js";

const WORK_DEFAULTS = { slots: 10, finishOnStop: true } as const;

export class Replica implements App {
  readonly name: string;
  readonly node: Node;
  readonly ended: Promise<string>;
  readonly #options: ResolvedAppOptions;
  readonly #storage: AppStorage;
  readonly #candidate: RootCandidate;
  readonly #stopStanding = new AbortController();
  #standing: Promise<void> = Promise.resolve();
  #failure: Error | null = null;

  constructor(options: ResolvedAppOptions, storage: AppStorage, closers: Closers) {
    this.name = options.name;
    this.node = createMember(options, storage);
    this.#options = options;
    this.#storage = storage;
    this.#candidate = createCandidate(options, storage);
    this.ended = this.node.ended.then(async (reason) => {
      this.#stopStanding.abort(); // AP1, AP2
      await this.#standing;
      await closers.closeAll();
      return this.#failure === null ? reason : "failed";
    });
  }

  get actors(): Actors {
    return actors(this.node);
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
    if (this.#options.canBeRoot) this.#standing = this.#stand();
    try {
      await this.node.start({ signal });
      await this.node.until("SYNCHRONIZED", { signal });
      await Promise.all([this.#hostActors(signal), this.#runWorkflows(signal)]);
      await declareSchedules(this.schedules, this.#options, signal);
      await this.#work(signal);
    } catch (error) {
      throw this.#failure ?? error;
    }
  }

  async stop(options: StopOptions = {}): Promise<void> {
    await this.node.stop(options);
    await (options.signal === undefined ? this.ended : unlessAborted(this.ended, options.signal));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stand(): Promise<void> {
    try {
      await this.#candidate.run(this.#stopStanding.signal);
    } catch (error) {
      if (this.#stopStanding.signal.aborted) return;
      const err = (this.#failure = toError(error));
      this.#options.logger.error({ event: "app.failed", app: this.name, err }, `${this.name} stops: ${textOf(err)}`);
      void this.node.stop({ reason: "failed" }); // AP2
    }
  }

  async #hostActors(signal: AbortSignal): Promise<void> {
    const { actors: kinds = [], parts } = this.#options;
    const state = this.#storage.actors;
    if (kinds.length > 0) await this.actors.host(kinds, { ...parts.actors, ...(state && { state }), signal });
  }

  async #runWorkflows(signal: AbortSignal): Promise<void> {
    const { name: app, workflows: given, logger } = this.#options;
    const { definitions = [], ...options } = given ?? { runsMax: 0 };
    const state = this.#storage.workflows;
    const onError = (error: unknown): void =>
      logger.warn({ event: "app.workflowsDelayed", app, err: toError(error) }, textOf(error));
    const service = workflows(this.node, { onError, ...options, ...(state && { state }) });
    await Promise.all(definitions.map((definition) => service.define(definition, { signal })));
    if (given !== undefined) schedules(this.node, { workflows: service });
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { tasks: handlers = {}, parts } = this.#options;
    if (Object.keys(handlers).length > 0)
      await this.tasks.work(handlers, { ...WORK_DEFAULTS, ...parts.tasks }, { signal });
  }
}
