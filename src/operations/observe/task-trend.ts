/** The completed and dead tasks over time, as far back as they are kept. */
import { type TaskTrend, TREND_REQUEST } from "../../../machines/tasks/trend.js";
import { WrongStateError } from "../../base/errors.js";
import { clientOf } from "../../coordination/client/client.js";
import { TASKS } from "../../tasks/board-line.js";
import { reading, type Source } from "./source.js";

/** An answer is kept for so many times as long as it took. */
const KEPT_FACTOR = 50;

export const TREND_READINGS = {
  taskTrend: reading({}, (source) => {
    const { clock } = source.endpoint;
    const startMs = clock.now();
    const keptMs = (): number => KEPT_FACTOR * (clock.now() - startMs);
    return source.memo.get(["task trend"], () => askTrend(source), keptMs);
  }),
};

async function askTrend({ endpoint, within }: Source): Promise<TaskTrend> {
  const client = clientOf(endpoint);
  const outcome = await client.within(within, (until) => client.ask({ service: TASKS, request: TREND_REQUEST }, until));
  if (outcome.status !== "answered") throw new WrongStateError("The root runs an older release, which has no charts.");
  return (outcome.answer as { readonly value: TaskTrend }).value;
}
