/** The reading of an actor's history. */
import type { ActorHistoryEntry } from "../../../actors/kind/history.js";
import type { MachineChart } from "../../../statechart/describe.js";
import { activeStates } from "../../../statechart/view.js";
import { ifHosted } from "./actors.js";
import { eventText, stateText } from "../charts.js";
import { param, WINDOW } from "../params.js";
import { payload } from "../payloads.js";
import { reading } from "../source.js";

const COUNT = param.optional(param.integer(), 0);

export const ACTOR_HISTORY_READINGS = {
  /** One page of an actor's history, oldest first. `next` is the `after` of the following page, or null. */
  actorHistory: reading(
    { kind: param.text, id: param.text, after: COUNT, previous: COUNT, limit: WINDOW.limit },
    (source, { kind, id, after, previous, limit }) =>
      ifHosted(source, kind, async (handle) => {
        const query = { ...source.within, previous };
        const [entries, chart] = await Promise.all([
          handle.history(id, { ...query, after, limit }),
          handle.describe(source.within),
        ]);
        // A short page may have ended because of its size.
        const last = entries.at(-1)?.revision ?? null;
        const hasMore = last !== null && (await handle.history(id, { ...query, after: last, limit: 1 })).length > 0;
        return { chart, items: entries.map((entry) => shownEntry(chart, entry)), next: hasMore ? last : null };
      }),
  ),
};

function shownEntry(chart: MachineChart, { event, value, ...facts }: ActorHistoryEntry) {
  const { type, ...fields } = event;
  return {
    ...facts,
    type,
    event: eventText(chart, type),
    data: Object.keys(fields).length === 0 ? null : payload(fields),
    state: stateText(value),
    active: activeStates(value),
  };
}
