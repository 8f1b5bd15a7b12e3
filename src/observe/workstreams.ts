/** Groups of workstreams. */
import { workstreams } from "../services/workstreams/workstreams.js";
import { param } from "./params.js";
import { action } from "./source.js";

export const GROUP_ACTIONS = {
  "group.cancel": action({ id: param.text }, async ({ endpoint }, { id }, who) => {
    await (await workstreams(endpoint).get(id)).cancel(`by ${who}`);
    return { effect: `group ${id} is cancelled` };
  }),
};
