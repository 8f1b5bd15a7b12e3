/**
 * The root's part in checkpoints: it says where they are, names them for `explain`, and sweeps those that a crash or the
 * end of a retention has left behind.
 *
 * A sweep follows a decision after a delay, and repeats while any checkpoints exist. So an idle root without them reads nothing.
 */
import { unknownRequest } from "../../machines/state/unknown-request.js";
import { codeOf, textOf, toError } from "../base/mishaps.js";
import type { Timer } from "../base/time/clock.js";
import { setDelay } from "../base/time/manual-clock.js";
import { answerOf } from "../coordination/client/answers.js";
import type { Asked, Outcome } from "../coordination/host/host-contract.js";
import { LogLimiter } from "../coordination/host/log-limiter.js";
import { STORE } from "../coordination/host/store-pushes.js";
import { BacklogUnavailableError } from "../tasks/backlog/feeder.js";
import { type AnswerTo, TASKS } from "../tasks/client/board-line.js";
import { removeLeftovers } from "../tasks/checkpoints/leftovers.js";
import type { CheckpointPlace, CheckpointRequest } from "../tasks/checkpoints/requests.js";
import { type CheckpointOwner, checkpointOwner, type CheckpointStorage } from "../tasks/checkpoints/storage.js";
import { StoreCheckpoints } from "../tasks/checkpoints/store-checkpoints.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Node } from "../node-api/node.js";

/** Workflows explain the tasks of their steps as they run, and a step has no checkpoints. */
const STEP_TYPES = "step:";
const SWEEP_DELAY_MS = 30_000;
/** A sweep looks at every task with checkpoints, so many of them are swept less often. */
const DELAY_PER_PAGE_MS = 2_000;

export interface RootCheckpointsPort {
  readonly node: Node;
  readonly inBacklog: CheckpointStorage | undefined;
  read(asked: Asked): Promise<Outcome>;
  write(asked: Asked): Promise<Outcome>;
  /** Whether the root could not decide, and the request is to be repeated. */
  isRepeatable(code: string): boolean;
}

export class RootCheckpoints {
  readonly #port: RootCheckpointsPort;
  readonly #storage: CheckpointStorage;
  readonly #warnings: LogLimiter;
  /** It stays set while its sweep runs. */
  #timer: Timer | null = null;
  #isSweepDue = false;
  #isClosed = false;

  constructor(port: RootCheckpointsPort) {
    this.#port = port;
    this.#warnings = new LogLimiter(port.node.clock);
    this.#storage =
      port.inBacklog ??
      new StoreCheckpoints({
        read: (request) => port.read({ service: STORE, request }).then(answerOf),
        write: (request) => port.write({ service: STORE, request }).then(answerOf),
      });
  }

  async answer(request: CheckpointRequest): Promise<Outcome> {
    switch (request.type) {
      case "task.describe":
        return await this.#describeWithNames(request.id);
      case "checkpoints.sweep":
        return await this.#sweepTask(request.task);
      case "checkpoints.locate": {
        const place: CheckpointPlace = this.#port.inBacklog === undefined ? "store" : "backlog";
        return { status: "answered", answer: place };
      }
      default:
        return { status: "refused", ...unknownRequest(request, "checkpoints") };
    }
  }

  /** Call it after each decision. */
  changed(): void {
    this.#isSweepDue = true;
    if (this.#timer === null) this.#sweepAfter(SWEEP_DELAY_MS);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#port.node.clock.clearTimeout(this.#timer);
  }

  /** A task is still described when its checkpoints cannot be read. */
  async #describeWithNames(id: string): Promise<Outcome> {
    const outcome = await this.#describe(id);
    if (outcome.status !== "answered") return outcome;
    const { type, task } = outcome.answer as AnswerTo<"task.described">;
    if (task.state === "completed" || task.type.startsWith(STEP_TYPES)) return outcome;
    try {
      const checkpoints = await this.#storage.names(checkpointOwner(id, task.createdMs));
      return checkpoints.length === 0 ? outcome : { ...outcome, answer: { type, task: { ...task, checkpoints } } };
    } catch (error) {
      if (this.#port.isRepeatable(codeOf(error))) throw error;
      this.#warn(error);
      return outcome;
    }
  }

  #describe(id: string): Promise<Outcome> {
    return this.#port.read({ service: TASKS, request: { type: "task.describe", id } });
  }

  async #sweepTask(id: string): Promise<Outcome> {
    try {
      await this.#removeLeftovers(await this.#storage.ownersWithId(id));
      return { status: "answered", answer: null };
    } catch (error) {
      throw this.#storage.isOutage(error) ? new BacklogUnavailableError() : error;
    }
  }

  #sweepAfter(delayMs: number): void {
    if (!this.#isClosed) this.#timer = setDelay(this.#port.node.clock, () => void this.#sweep(), delayMs, true);
  }

  async #sweep(): Promise<void> {
    this.#isSweepDue = false;
    let pages = 0;
    try {
      pages = await this.#sweepPages();
    } catch (error) {
      this.#isSweepDue = true;
      if (!this.#port.isRepeatable(codeOf(error))) this.#warn(error);
    }
    this.#timer = null;
    if (this.#isSweepDue || pages > 0) this.#sweepAfter(Math.max(SWEEP_DELAY_MS, pages * DELAY_PER_PAGE_MS));
  }

  /** Returns how many pages of tasks had checkpoints. */
  async #sweepPages(): Promise<number> {
    let after: string | null = null;
    for (let pages = 0; ; pages += 1) {
      const page = await this.#storage.owners(after);
      if (page.next === null || this.#isClosed) return pages;
      await this.#removeLeftovers(page.owners);
      after = page.next;
    }
  }

  #removeLeftovers(owners: readonly CheckpointOwner[]): Promise<void> {
    const describe = async (id: string) => answerOf(await this.#describe(id)) as AnswerTo<"task.described">;
    return removeLeftovers(this.#storage, owners, describe);
  }

  /** The backlog reports an outage itself. */
  #warn(error: unknown): void {
    if (this.#isClosed || this.#storage.isOutage(error) || this.#warnings.admit() === null) return;
    const { node } = this.#port;
    const message = `the root cannot list or remove checkpoints: ${textOf(error)}`;
    coreOf(node)?.log.warn({ event: "checkpoints.unavailable", path: node.path, err: toError(error) }, message);
  }
}
