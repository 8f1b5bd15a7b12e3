/** Readings and actions for schedules. */
import { WrongStateError } from "../../base/errors.js";
import { type Schedule, schedules } from "../../schedules/schedules.js";
import { mapped, type Range, readWindow, windowOf } from "./lists.js";
import { param, WINDOW } from "./params.js";
import { reading, serviceAction, type Source } from "./source.js";

const FILTER = { prefix: param.optional(param.text, ""), show: param.optional(param.oneOf(["paused"] as const)) };
/** The root has no filter for paused schedules. */
const SEARCHED = { offset: 0, limit: 10_000 };
const PAUSED_KEPT_MS = 5_000;

export const SCHEDULE_READINGS = {
  /** Sorted by name. */
  schedules: reading({ ...FILTER, ...WINDOW }, async (source, { prefix, show, ...range }) => {
    const list = (part: Range) => schedules(source.endpoint).list({ prefix, ...part });
    const listPaused = async () => (await list(SEARCHED)).filter(({ isPaused }) => isPaused);
    const window =
      show === undefined
        ? await readWindow(range, list)
        : windowOf(await source.memo.get(["paused schedules", prefix], listPaused, () => PAUSED_KEPT_MS), range);
    return mapped(window, (schedule) => ({ ...schedule, actions: actionsOf(schedule) }));
  }),
};

const TARGET = { id: param.text, reason: param.optional(param.text) };

export const SCHEDULE_ACTIONS = {
  "schedule.pause": serviceAction(TARGET, {
    check: (source, { id }) => checkSchedule(source, id, true),
    async run({ endpoint }, { id }) {
      await schedules(endpoint).pause(id);
      return { effect: `schedule ${id} is paused` };
    },
  }),

  "schedule.resume": serviceAction(TARGET, {
    check: (source, { id }) => checkSchedule(source, id, false),
    async run({ endpoint }, { id }) {
      const { nextMs } = await schedules(endpoint).resume(id);
      const next = nextMs === null ? "it has no further tick" : `its next tick is at ${new Date(nextMs).toISOString()}`;
      return { effect: `schedule ${id} is resumed; ${next}` };
    },
  }),

  "schedule.run": serviceAction(TARGET, {
    check: (source, { id }) => checkSchedule(source, id),
    async run({ endpoint, within }, { id }) {
      const started = await schedules(endpoint).runNow(id, { signal: within.signal });
      return { effect: `schedule ${id} has started ${started}` };
    },
  }),

  "schedule.remove": serviceAction(TARGET, {
    check: (source, { id }) => checkSchedule(source, id),
    async run({ endpoint }, { id }) {
      await schedules(endpoint).remove(id);
      return { effect: `schedule ${id} is removed` };
    },
  }),
};

async function checkSchedule({ endpoint }: Source, name: string, unlessPaused?: boolean): Promise<void> {
  const schedule = await schedules(endpoint).get(name, { nextTimes: 1 });
  if (schedule === null) throw new WrongStateError(`there is no schedule ${name}`);
  if (schedule.isPaused === unlessPaused)
    throw new WrongStateError(`schedule ${name} is ${unlessPaused ? "already paused" : "not paused"}`);
}

/** Lists offer no removal: it cannot be undone there. */
function actionsOf({ isPaused }: Schedule): readonly Exclude<keyof typeof SCHEDULE_ACTIONS, "schedule.remove">[] {
  return ["schedule.run", isPaused ? "schedule.resume" : "schedule.pause"];
}
