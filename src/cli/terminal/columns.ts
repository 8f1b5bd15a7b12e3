/** The columns of the lists that both `top` and the `list` subcommands show. */
import type { Read } from "../../operations/observe/model.js";
import { countsText, ownerText, timingText } from "../../operations/observe/words.js";
import { timeOf } from "./list-page.js";
import type { Columns } from "./subcommands.js";

export const TASK_COLUMNS: Columns<Read<"tasks">["items"][number]> = {
  TASK: ({ id }) => id,
  TYPE: ({ type }) => type,
  STATE: ({ state }) => state,
  WORKER: ({ worker }) => worker,
  SINCE: ({ sinceMs }) => timeOf({ atMs: sinceMs }),
  OWNER: ownerText,
};

export const PAUSED_COLUMNS: Columns<Read<"pausedTypes">["items"][number]> = {
  TYPE: ({ type }) => type,
  SINCE: ({ sinceMs }) => timeOf({ atMs: sinceMs }),
  BY: ({ by }) => by,
  REASON: ({ reason }) => reason,
};

export const RUN_COLUMNS: Columns<Read<"runs">["items"][number]> = {
  RUN: ({ id }) => id,
  WORKFLOW: ({ name, definitionVersion }) => (definitionVersion === undefined ? name : `${name} v${definitionVersion}`),
  STATUS: ({ status, undo }) => (undo === undefined ? status : `${status} (undo ${undo})`),
  STEPS: ({ progress }) => `${progress.ended}/${progress.total}`,
  "WAITS FOR": ({ waitsFor }) => waitsFor.join(" "),
  UNTIL: ({ dueMs }) => (dueMs === null || dueMs === 0 ? null : timeOf({ atMs: dueMs })),
  OWNER: ownerText,
};

export const SCHEDULE_COLUMNS: Columns<Read<"schedules">["items"][number]> = {
  SCHEDULE: ({ name }) => name,
  WHEN: ({ timing }) => timingText(timing),
  STARTS: ({ target }) => `${target.kind} ${target.name}`,
  NEXT: ({ isPaused, nextMs }) => (isPaused ? "paused" : nextMs === null ? "never" : timeOf({ atMs: nextMs })),
  LAST: ({ recent: [last] }) => last && `${timeOf(last)} ${last.outcome}`,
  PROBLEM: ({ problem }) => problem,
};

export const GROUP_COLUMNS: Columns<Read<"groups">["items"][number]> = {
  GROUP: ({ name }) => name,
  STATE: ({ state }) => state,
  STREAMS: ({ counts }) => countsText(counts),
  WHY: ({ explanation }) => explanation,
};
