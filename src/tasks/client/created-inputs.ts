/** A task that is assigned in the batch that created it takes its large input from the request, which saves a read. */
import type { Assignment, RequestOf, TaskOutcome, TaskRequest } from "../../../machines/tasks/requests.js";

export function isCreation(request: TaskRequest): request is RequestOf<"task.create"> {
  return request.type === "task.create";
}

/** All three arguments belong to one batch. */
export function withCreatedInputs(
  assignments: readonly Assignment[],
  requests: readonly TaskRequest[],
  outcomes: readonly TaskOutcome[],
): readonly Assignment[] {
  if (!assignments.some(({ isLarge }) => isLarge)) return assignments;
  const inputs = createdInputs(requests, outcomes);
  return assignments.map((each) =>
    each.isLarge === true && inputs.has(each.id) ? { ...each, input: inputs.get(each.id), isLarge: undefined } : each,
  );
}

function createdInputs(requests: readonly TaskRequest[], outcomes: readonly TaskOutcome[]): Map<string, unknown> {
  const inputs = new Map<string, unknown>();
  for (const [place, outcome] of outcomes.entries()) {
    const request = requests[place] as TaskRequest;
    if ("refusal" in outcome || !isCreation(request)) continue;
    if (outcome.type === "task.created") inputs.set(request.task.id, request.task.input);
    // A debounced creation replaces the input of the task that it finds.
    else if (outcome.type === "task.known") inputs.delete(outcome.id);
  }
  return inputs;
}
