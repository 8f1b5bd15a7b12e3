/**
 * Logs that the task queue is nearly full, that a bound or an old rate limit holds tasks up, that a bound shortens the
 * retention, or that the backlog is missing.
 *
 * The monitor reads the queue shortly after a decision, so an idle root reads nothing. Neither does a silent one.
 */
import { defaultLogOf } from "../tree/node/core/default-log.js";
import { givenLevelOf } from "../base/logging/resolve-logger.js";
import type { TasksHealth } from "../../machines/tasks/reading/descriptions.js";
import { isNearlyFull } from "../../machines/tasks/reading/health.js";
import { codeOf, surface } from "../base/mishaps.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Node } from "../node-api/node.js";
import type { Timer } from "../base/time/clock.js";
import type { Outcome } from "../coordination/host/host-contract.js";
import { LogLimiter } from "../coordination/host/log-limiter.js";

const DELAY_MIN_MS = 1_000;
/** A check may visit every unfinished task, so a long queue is checked less often. */
const DELAY_PER_TASK_MS = 0.1;

export class QueueMonitor {
  readonly #node: Node;
  readonly #askHealth: () => Promise<Outcome>;
  readonly #full: LogLimiter;
  readonly #rates: LogLimiter;
  readonly #stranded: LogLimiter;
  readonly #bounds: LogLimiter;
  /** Undefined for a silent node, and after `close`. */
  #core: NodeCore | undefined;
  #timer: Timer | null = null;
  #delayMs = DELAY_MIN_MS;
  #isReading = false;
  #hasChanged = false;

  constructor(node: Node, askHealth: () => Promise<Outcome>) {
    const core = coreOf(node);
    this.#node = node;
    this.#askHealth = askHealth;
    this.#core = core === undefined || isSilent(core) ? undefined : core;
    this.#full = new LogLimiter(node.clock);
    this.#rates = new LogLimiter(node.clock);
    this.#stranded = new LogLimiter(node.clock);
    this.#bounds = new LogLimiter(node.clock);
  }

  /** Call it after each decision. */
  changed(): void {
    this.#hasChanged = true;
    if (this.#core === undefined || this.#timer !== null || this.#isReading) return;
    this.#timer = this.#node.clock.setTimeout(() => void this.#check(), this.#delayMs);
  }

  close(): void {
    if (this.#timer !== null) this.#node.clock.clearTimeout(this.#timer);
    this.#core = undefined;
  }

  async #check(): Promise<void> {
    [this.#timer, this.#isReading, this.#hasChanged] = [null, true, false];
    try {
      const outcome = await this.#askHealth();
      if (outcome.status === "answered") this.#report((outcome.answer as { readonly health: TasksHealth }).health);
    } catch (error) {
      if (codeOf(error) !== "TERM_OVER" && codeOf(error) !== "LOG_BUSY") surface(error, "a check of the tasks failed");
    }
    this.#isReading = false;
    if (this.#hasChanged) this.changed();
  }

  #report(health: TasksHealth): void {
    if (this.#core === undefined) return;
    const { log, path } = this.#core;
    const { unfinished, tasksMax, oldRates, stranded, behindKeysMax, behindMemory } = health;
    this.#delayMs = Math.max(DELAY_MIN_MS, Math.ceil(unfinished * DELAY_PER_TASK_MS));
    if (isNearlyFull(health) && this.#full.admit() !== null) {
      const message = `${unfinished} tasks are unfinished, and new ones are rejected at ${tasksMax}: add workers, or raise tasksMax`;
      log.warn({ event: "tasks.nearlyFull", path, unfinished, tasksMax }, message);
    }
    if (stranded !== undefined && this.#stranded.admit() !== null) {
      const message = `${stranded} tasks wait in a backlog that this root lacks: give the option backlog to every candidate`;
      log.warn({ event: "backlog.missing", path, tasks: stranded }, message);
    }
    if (behindKeysMax !== undefined && this.#bounds.admit("keysMax") !== null) {
      const message = `${behindKeysMax} tasks wait behind keys beyond keysMax: raise the backlog's keysMax`;
      log.warn({ event: "tasks.heldUp", path, bound: "keysMax", waiting: behindKeysMax }, message);
    }
    if (behindMemory !== undefined && this.#bounds.admit("tasksMax") !== null) {
      const { waiting, reason } = behindMemory;
      const message = `${waiting} due tasks stay in the backlog, because ${reason}: cancel tasks, or raise tasksMax`;
      log.warn({ event: "tasks.heldUp", path, bound: "tasksMax", waiting }, message);
    }
    for (const { key, waiting, reason } of oldRates)
      if (this.#rates.admit(key) !== null) log.warn({ event: "tasks.oldRate", path, key, waiting }, reason);
  }
}

function isSilent({ options }: NodeCore): boolean {
  return givenLevelOf(options.logger ?? defaultLogOf(options).logger) === "silent";
}
