/** The board of tasks. */
import { WrongStateError } from "../errors.js";
import { tasks } from "../services/tasks/tasks.js";
import { param } from "./params.js";
import { action } from "./source.js";

export const TASK_ACTIONS = {
  "task.retry": action({ id: param.text }, async ({ endpoint }, { id }) => {
    await tasks(endpoint).redrive(id);
    return { effect: `task ${id} is tried anew` };
  }),

  "task.cancel": action({ id: param.text }, async ({ endpoint }, { id }, who) => {
    const state = await tasks(endpoint).cancel(id, `by ${who}`);
    if (state !== "cancelled") throw new WrongStateError(`cannot cancel task ${id}: it is ${state} already`);
    return { effect: `task ${id} is cancelled` };
  }),
};
