/** The pages of `top` for the runs of workflows. */
import { mapped } from "../../operations/observe/lists.js";
import type { Read } from "../../operations/observe/model.js";
import { LIMIT_MAX as limit } from "../../operations/observe/params.js";
import type { Span } from "../../operations/observe/runs/run-history.js";
import { countsText, isWait } from "../../operations/observe/words.js";
import { RUN_COLUMNS } from "./columns.js";
import { actionsOf, listPage, menu, read, timeOf, toneOf, whole } from "./list-page.js";
import type { Action, Page } from "./page.js";
import { factsPage, waysOf } from "./pages.js";
import type { Visit } from "./visit.js";

const TIMELINE_COLUMNS = 24;

export function runs(visit: Visit): Page {
  return listPage("runs", {
    read: (offset) => read(visit, "runs", { offset, limit }),
    columns: RUN_COLUMNS,
    item: ({ id, status, actions }) => ({
      id,
      tone: toneOf(status),
      ...waysOf(visit, "run", id),
      open: () => menu(visit, id, { timeline, graph, events: runEvents }),
      actions: actionsOf(visit, actions, { id }),
    }),
  });
}

/** Enter unfolds a mapped step, and shows all of any other. */
function timeline(visit: Visit, id: string, unfolded = ""): Page {
  const detail = (step: string) => factsPage(step, async () => (await read(visit, "run", { id, step })).selected);
  return listPage(unfolded || "timeline", {
    async read(offset) {
      const run = await read(visit, "run", { id, step: unfolded, offset, limit });
      return mapped(run.steps, (step) => ({ ...step, bar: barOf(run, step.spans) }));
    },
    columns: {
      STEP: (step) => step.id,
      STATUS: ({ status }) => status,
      TIME: ({ bar }) => bar,
      WHY: ({ explanation }) => explanation,
    },
    item: ({ id: step, status, elements, actions, signals }) => ({
      id: step,
      tone: toneOf(status),
      open: () => (elements > 0 && step !== unfolded ? timeline(visit, id, step) : detail(step)),
      actions: [...actionsOf(visit, actions, { id, step }), ...signalActions(visit, { id, step }, signals)],
    }),
  });
}

/** The keys 1 to 9 send the signals that a step accepts. */
function signalActions(
  { observer, who }: Visit,
  target: { readonly id: string; readonly step: string },
  names: readonly string[],
): readonly Action[] {
  return names.slice(0, 9).map((name, place) => ({
    key: String(place + 1),
    name: `signal ${name}`,
    takesInput: true,
    run: (value) => observer.act("run.signal", { ...target, name, value }, { who }),
  }));
}

function barOf({ createdMs, endedMs, nowMs }: Read<"run">, spans: readonly Span[]): string {
  const columnOf = (atMs: number) =>
    Math.floor((TIMELINE_COLUMNS * (atMs - createdMs)) / ((endedMs ?? nowMs) - createdMs + 1));
  const bar = Array.from({ length: TIMELINE_COLUMNS }, () => "·");
  for (const { status, fromMs, toMs } of spans)
    bar.fill(isWait(status) ? "░" : "█", Math.max(0, columnOf(fromMs)), columnOf(toMs ?? nowMs) + 1);
  return bar.join("");
}

function graph(visit: Visit, id: string): Page {
  return listPage("graph", {
    read: async () => whole((await read(visit, "run", { id })).graph.vertices),
    columns: {
      STEP: (step) => step.id,
      STATUS: ({ status, counts }) => countsText(counts) || status,
      AFTER: ({ dependencies }) => dependencies.join(", "),
    },
  });
}

function runEvents(visit: Visit, id: string): Page {
  return listPage("events", {
    read: async (eventOffset) => (await read(visit, "run", { id, eventOffset, limit })).events,
    columns: {
      TIME: timeOf,
      EVENT: ({ what }) => what,
      STEP: ({ step }) => step,
      BY: ({ by }) => by,
      MESSAGE: ({ message }) => message,
    },
  });
}
