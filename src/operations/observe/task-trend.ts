/** The completed and dead tasks over time, as far back as they are kept. */
import { type TaskTrend, TREND_REQUEST } from "../../../machines/tasks/reading/trend.js";
import { answerOf } from "../../coordination/client/answers.js";
import { clientOf } from "../../coordination/client/client.js";
import { TASKS } from "../../tasks/client/board-line.js";
import { reading, type Source } from "./source.js";

export const TREND_READINGS = {
  taskTrend: reading({}, (source) => source.memo.get(["task trend"], () => askTrend(source))),
};

async function askTrend({ endpoint, within }: Source): Promise<TaskTrend> {
  const client = clientOf(endpoint);
  const outcome = await client.within(within, (until) => client.ask({ service: TASKS, request: TREND_REQUEST }, until));
  return (answerOf(outcome) as { readonly value: TaskTrend }).value;
}
