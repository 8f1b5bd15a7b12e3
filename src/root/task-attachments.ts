/** Attaches tasks' inputs and results to notices and answers, by the rules of `attachments.ts`. */
import { weigh } from "../../machines/tasks/board.js";
import { omittedFrom } from "../../machines/tasks/reading/omitted-values.js";
import type { Assignment, RequestOf, Short, TaskAnswer, TaskEnd } from "../../machines/tasks/requests.js";
import { fullRequest } from "../../machines/tasks/reading/short-forms.js";
import { isCreation } from "../tasks/client/created-inputs.js";
import { decodePayload } from "../tree/protocol/payloads/payload.js";
import type { AttachmentBudget } from "./service-adapter.js";

export class TaskAttachments {
  readonly #budget: AttachmentBudget;

  constructor(budget: AttachmentBudget) {
    this.#budget = budget;
  }

  toAnswer(answer: TaskAnswer, request: Uint8Array): TaskAnswer {
    if (answer.type !== "batch") return answer;
    const outcomes = answer.outcomes.map((each) => this.#toOutcome(each));
    const assignments = this.#toAssignments(answer.assignments, request);
    const ends = answer.ends?.map((each) => this.toNotice(each));
    return { ...answer, outcomes, assignments, ...(ends && { ends }) };
  }

  toNotice(notice: Short["notice"]): Short["notice"] {
    if (Array.isArray(notice)) return notice;
    if (notice.type === "batch") return { ...notice, notices: notice.notices.map((each) => this.toNotice(each)) };
    if (notice.type === "task.assigned") return { ...notice, assignment: this.#withInput(notice.assignment) };
    return notice.type === "task.ended" ? this.#withResult(notice) : notice;
  }

  #toOutcome(outcome: Short["outcome"]): Short["outcome"] {
    if (typeof outcome === "number" || "refusal" in outcome) return outcome;
    if (outcome.type === "task.claimed") return { ...outcome, assignment: this.#withInput(outcome.assignment) };
    if (outcome.type !== "task.followed" || outcome.end === null) return outcome;
    return { ...outcome, end: this.#withResult(outcome.end) };
  }

  /** The client still has the inputs of the tasks that this batch has created. */
  #toAssignments(assignments: readonly Short["assignment"][], batch: Uint8Array): readonly Short["assignment"][] {
    if (!assignments.some(lacksInput)) return assignments;
    const { requests } = decodePayload(batch, "request") as RequestOf<"batch">;
    const creations = requests.map(fullRequest).filter(isCreation);
    const created = new Set(creations.map(({ task }) => task.id));
    return assignments.map((each) => (lacksInput(each) && !created.has(each.id) ? this.#withInput(each) : each));
  }

  #withInput(assignment: Assignment): Assignment {
    const input = this.#take(assignment);
    return input === undefined ? assignment : { ...assignment, input, isLarge: undefined };
  }

  #withResult(end: TaskEnd): TaskEnd {
    const result = this.#take(end);
    if (result === undefined) return end;
    const { isLarge: _isLarge, ...rest } = end;
    return { ...rest, result };
  }

  /** After a value that does not fit, no later one is attached, so that its task does not overtake (AT1). */
  #take(message: Assignment | TaskEnd): unknown {
    const value = omittedFrom(message);
    this.#budget.freeBytes -= weigh(value);
    return this.#budget.freeBytes < 0 ? undefined : value;
  }
}

function lacksInput(assignment: Short["assignment"]): assignment is Assignment & { readonly isLarge: true } {
  return !Array.isArray(assignment) && assignment.isLarge === true;
}
