/** Creates the task of a tick by a request to the tasks machine, inside the decision that records the tick. */
import type { LinkedFacts, PeerOutcome } from "../state/linked-machine.js";
import type { Refusal } from "../state/log-machine.js";
import type { TaskAnswer, TaskRequest, TaskWish } from "../tasks/requests.js";
import { formatTime } from "../workflows/times.js";
import type { Tick } from "./requests.js";

const ENDED_STATES: ReadonlySet<string> = new Set(["completed", "dead", "cancelled", "expired"]);

export class TaskTicks {
  readonly #send: (request: TaskRequest, isDryRun?: boolean) => PeerOutcome;

  constructor({ send }: LinkedFacts, caller: string | null) {
    // No client has this lease, so nothing is notified when the task ends.
    this.#send = (request, isDryRun) => send("tasks", { request, lease: "$schedules", caller }, isDryRun);
  }

  /** Returns why the task was rejected, or null. */
  create(name: string, wish: TaskWish, { id, atMs }: Tick, isDryRun = false): Refusal | null {
    const meta = { ...wish.meta, schedule: name, scheduledAt: formatTime(atMs) };
    const outcome = this.#send({ type: "task.create", task: { ...wish, id, meta } }, isDryRun);
    if ("refusal" in outcome) return outcome.refusal;
    const answer = outcome.answer as TaskAnswer;
    if (answer.type !== "task.known" || answer.otherType === undefined) return null;
    const message = `the id ${id} belongs to the task type ${answer.otherType}, so ${wish.type} was not started`;
    return { code: "ID_CONFLICT", message };
  }

  /** A task that is no longer known has ended. */
  isUnfinished(id: string): boolean {
    const outcome = this.#send({ type: "task.describe", id });
    if ("refusal" in outcome) return false;
    return !ENDED_STATES.has((outcome.answer as Extract<TaskAnswer, { type: "task.described" }>).task.state);
  }

  replace(id: string, replacedBy: string): void {
    this.#send({ type: "task.cancel", id, reason: `replaced by ${replacedBy}`, replacedBy });
  }
}
