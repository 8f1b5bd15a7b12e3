/** How the parts of `tasks` ask the board. */
import type { RequestOf, TaskAnswer, TaskRequest } from "../../../machines/tasks/requests.js";
import { answerOf } from "../client/answers.js";
import type { ServiceClient } from "../client/client.js";
import type { UsedLease } from "../client/used-lease.js";

export const TASKS = "tasks";

type AnswerTo<Type extends TaskAnswer["type"]> = Extract<TaskAnswer, { readonly type: Type }>;

/** @throws RequestRefusedError, LeaseLostError, … */
export async function proposeTask<Type extends TaskAnswer["type"]>(
  lease: UsedLease,
  request: TaskRequest,
): Promise<AnswerTo<Type>> {
  return answerOf(await lease.propose({ service: TASKS, request })) as AnswerTo<Type>;
}

/** Asks what changes nothing. @throws RequestRefusedError, … */
export async function askBoard<Type extends TaskAnswer["type"]>(
  client: ServiceClient,
  request: TaskRequest,
): Promise<AnswerTo<Type>> {
  return answerOf(await client.ask({ service: TASKS, request })) as AnswerTo<Type>;
}

/** What was too large for a notice. */
export async function readValue(
  client: ServiceClient,
  id: string,
  what: RequestOf<"task.read">["what"],
): Promise<unknown> {
  return (await askBoard<"task.value">(client, { type: "task.read", id, what })).value;
}
