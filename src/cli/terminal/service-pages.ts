/** The pages of `top` for coordination, tasks, schedules and workstreams. */
import type { ReadingParams } from "../../operations/observe/model.js";
import { LIMIT_MAX as limit } from "../../operations/observe/params.js";
import { payloadText } from "../../operations/observe/words.js";
import { GROUP_COLUMNS, PAUSED_COLUMNS, SCHEDULE_COLUMNS, TASK_COLUMNS } from "./columns.js";
import { actionsOf, listPage, menu, read, timeOf, toneOf, whole } from "./list-page.js";
import type { Page } from "./page.js";
import { factsPage, waysOf } from "./pages.js";
import { runs } from "./run-pages.js";
import type { Visit } from "./visit.js";

/** By the names that follow `:`. */
export function servicePages(visit: Visit): Readonly<Record<string, () => Page>> {
  const pages = {
    host,
    locks,
    barriers,
    elections,
    tasks,
    board,
    queues,
    workers,
    blockers,
    groups,
    runs,
    schedules,
    paused,
  };
  return Object.fromEntries(Object.entries(pages).map(([name, page]) => [name, () => page(visit)]));
}

// Agreement

function host(visit: Visit): Page {
  return listPage("host", {
    read: async () => whole([await read(visit, "host", {})]),
    columns: {
      LOG: ({ log }) => log,
      HOLDER: ({ hostname, pid }) => `${hostname}, pid ${pid}`,
      TERM: ({ term }) => term,
      POSITION: ({ index }) => index,
      STATE: ({ isSure, isTakingOver = false, isSlow = false }) =>
        isSure || isTakingOver || isSlow ? "holds the log" : "cannot reach the log: the services wait",
    },
  });
}

/** Of the whole tree, or those that one node holds or waits for. */
export function locks(visit: Visit, node?: string): Page {
  return listPage("locks", {
    read: (offset) => read(visit, "locks", { node, offset, limit }),
    columns: {
      LOCK: ({ name }) => name,
      WAITING: ({ waiting }) => waiting,
      HOLDERS: ({ holders }) => holders.map(({ caller }) => caller).join(" "),
      QUEUE: ({ queue }) => queue.map(({ caller }) => caller).join(" "),
    },
    item: ({ name }) => ({ id: name, ...waysOf(visit, "lock", name) }),
  });
}

function barriers(visit: Visit): Page {
  return listPage("barriers", {
    read: (offset) => read(visit, "barriers", { offset, limit }),
    columns: {
      BARRIER: ({ name }) => name,
      ARRIVED: ({ arrived, expected }) => `${arrived}/${expected}`,
      MISSING: ({ missing }) => missing.join(" "),
    },
    item: ({ name }) => ({ id: name, ...waysOf(visit, "barrier", name) }),
  });
}

function elections(visit: Visit): Page {
  return listPage("elections", {
    read: (offset) => read(visit, "elections", { offset, limit }),
    columns: {
      ELECTION: ({ name }) => name,
      LEADER: ({ leader }) => leader?.candidate,
      NEXT: ({ heirs }) => heirs.map(({ candidate }) => candidate).join(" "),
    },
    item: ({ name }) => ({ id: name, ...waysOf(visit, "election", name) }),
  });
}

// Tasks

function board(visit: Visit): Page {
  return listPage("board", {
    async read() {
      const stats = await read(visit, "board", {});
      return whole(Object.entries({ ...stats.tasks, unrunnable: stats.unrunnable }));
    },
    columns: { STATE: ([state]) => state, TASKS: ([, count]) => count },
    item: ([state]) => ({ open: () => (state === "unrunnable" ? queues(visit) : tasks(visit, { state })) }),
  });
}

function tasks(visit: Visit, filter: ReadingParams<"tasks"> = {}): Page {
  return listPage([...Object.values(filter), "tasks"].join(" "), {
    read: (offset) => read(visit, "tasks", { ...filter, offset, limit }),
    columns: TASK_COLUMNS,
    item: ({ id, state, actions }) => ({
      id,
      tone: toneOf(state),
      ...waysOf(visit, "task", id),
      open: () => factsPage(id, () => read(visit, "task", { id })),
      actions: actionsOf(visit, actions, { id }),
    }),
  });
}

function queues(visit: Visit): Page {
  return listPage("queues", {
    read: (offset) => read(visit, "queues", { offset, limit }),
    columns: {
      TYPE: ({ type }) => type,
      NEEDS: ({ needs }) => needs.map(({ text }) => text).join(", "),
      WAITING: ({ waiting }) => waiting,
      LIMITED: ({ limited = 0 }) => limited,
      WHY: ({ explanation }) => explanation,
    },
    item: ({ type, next, waiting, isUnrunnable, isPaused }) => ({
      tone: isUnrunnable ? "bad" : "plain",
      ...waysOf(visit, "task", next),
      open: () => tasks(visit, { state: waiting > 0 ? "waiting" : "limited", type }),
      actions: actionsOf(visit, [isPaused ? "task.resumeType" : "task.pauseType"], { type }),
      label: type,
    }),
  });
}

function workers(visit: Visit): Page {
  return listPage("workers", {
    read: (offset) => read(visit, "workers", { offset, limit }),
    columns: {
      WORKER: ({ id }) => id,
      HEALTH: ({ health }) => health,
      SLOTS: ({ used, slots }) => `${used}/${slots}`,
      DONE: ({ completed }) => completed,
      FAILED: ({ failed }) => failed,
      TYPES: ({ types }) => types.join(" "),
      CAPABILITIES: ({ capabilities }) => capabilities.map(({ text }) => text).join(", "),
    },
    item: ({ id, health }) => ({ id, tone: toneOf(health) }),
  });
}

function blockers(visit: Visit): Page {
  return listPage("blockers", {
    read: (offset) => read(visit, "blockers", { offset, limit }),
    columns: {
      BLOCKED: ({ task, worker }) => task ?? worker,
      SEVERITY: ({ severity }) => severity,
      MESSAGE: ({ message }) => message,
    },
    item: ({ help }) => ({ id: help.id, ...waysOf(visit, "task", help.id) }),
  });
}

function paused(visit: Visit): Page {
  return listPage("paused task types", {
    read: (offset) => read(visit, "pausedTypes", { offset, limit }),
    columns: PAUSED_COLUMNS,
    item: ({ type }) => ({ id: type, actions: actionsOf(visit, ["task.resumeType"], { type }) }),
  });
}

function schedules(visit: Visit): Page {
  return listPage("schedules", {
    read: (offset) => read(visit, "schedules", { offset, limit }),
    columns: SCHEDULE_COLUMNS,
    item: ({ name: id, isPaused, problem, actions }) => ({
      id,
      tone: problem === null ? toneOf(isPaused ? "paused" : "") : "bad",
      actions: actionsOf(visit, actions, { id }),
    }),
  });
}

// Workstreams

function groups(visit: Visit): Page {
  return listPage("groups", {
    read: (offset) => read(visit, "groups", { offset }),
    columns: GROUP_COLUMNS,
    item: ({ name: id, state, actions }) => ({
      id,
      tone: toneOf(state),
      ...waysOf(visit, "group", id),
      open: () => menu(visit, id, { streams, contentions, changes, events: groupEvents }),
      actions: actionsOf(visit, actions, { id }),
    }),
  });
}

function streams(visit: Visit, id: string): Page {
  return listPage("streams", {
    read: async () => whole((await read(visit, "group", { id })).streams),
    columns: {
      STREAM: (stream) => stream.id,
      STATE: ({ state }) => state,
      WORKER: ({ worker }) => worker,
      WHY: ({ explanation }) => explanation,
    },
    item: ({ state }) => ({ tone: toneOf(state) }),
  });
}

function contentions(visit: Visit, id: string): Page {
  return listPage("contentions", {
    read: async () => whole((await read(visit, "group", { id })).contentions),
    columns: {
      RESOURCE: ({ resource }) => resource,
      HOLDERS: ({ holders }) => holders.map(({ stream }) => stream).join(" "),
      QUEUE: ({ waiters }) => waiters.map(({ stream }) => stream).join(" "),
    },
  });
}

function changes(visit: Visit, id: string): Page {
  return listPage("changes", {
    read: (offset) => read(visit, "group.changes", { id, offset, limit }),
    columns: {
      TIME: timeOf,
      KEY: ({ key }) => key,
      STREAM: ({ stream }) => stream,
      VALUE: ({ value }) => payloadText(value),
    },
  });
}

function groupEvents(visit: Visit, id: string): Page {
  return listPage("events", {
    read: (offset) => read(visit, "group.events", { id, offset, limit }),
    columns: {
      TIME: timeOf,
      EVENT: ({ what }) => what,
      STREAM: ({ stream }) => stream,
      MESSAGE: ({ message }) => message,
    },
  });
}
