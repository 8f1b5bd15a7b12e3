/** Readings for live actors. They need no kind object: counts and charts come from the replicas that run the actors. */
import { countLive, describeLive, listLive } from "../../actors/live/queries.js";
import type { MachineChart } from "../../tree/statechart/describe.js";
import { stateText } from "./charts.js";
import { shownMachine } from "./machines.js";
import { param, WINDOW } from "./params.js";
import { reading, type Source } from "./source.js";

const KIND = { kind: param.text };
const CHART_KEPT_MS = 10_000;
/** The first actor of a list may end before it is asked for its chart. */
const CHART_CANDIDATES = 3;

export const LIVE_READINGS = {
  /** The kinds that have actors now. It fails with `WRONG_STATE` under a root of a release without live actors. */
  liveKinds: reading({}, ({ endpoint, within }) => countLive(endpoint, {}, within)),

  /** A kind's counts and chart. The chart is null while the kind has no actor. */
  liveKind: reading(KIND, async (source, { kind }) => {
    const [counts] = await countLive(source.endpoint, { kind }, source.within);
    if (counts === undefined) return { kind, total: 0, byState: {}, byReplica: {}, chart: null };
    const keptMs = (found: MachineChart | null): number => (found === null ? 0 : CHART_KEPT_MS);
    const chart = await source.memo.get(["live chart", kind], () => chartOf(source, kind), keptMs);
    return { ...counts, chart };
  }),

  /** One page of a kind's actors, in the order of their ids. `next` is the `after` of the following page, or null. */
  liveActors: reading(
    { ...KIND, state: param.optional(param.text), after: param.optional(param.text, ""), limit: WINDOW.limit },
    async ({ endpoint, within }, { kind, state, after, limit }) => {
      const states = state === undefined ? [] : [state];
      const rows = await listLive(endpoint, { kind, states, after, limit: limit + 1 }, within);
      const items = rows.slice(0, limit).map(({ value, ...row }) => ({ ...row, state: stateText(value) }));
      return { items, next: rows.length > limit ? (items.at(-1)?.id ?? null) : null };
    },
  ),

  /** Null if no replica runs the id. Events are listed newest first. The context needs `revealPayloads` at the replica. */
  liveActor: reading({ ...KIND, id: param.text }, async ({ endpoint, within }, { kind, id }) => {
    const detail = await describeLive(endpoint, { kind, id }, within);
    return detail && { kind, id, replica: detail.replica, ...shownMachine(detail) };
  }),
};

async function chartOf({ endpoint, within }: Source, kind: string): Promise<MachineChart | null> {
  for (const { id } of await listLive(endpoint, { kind, limit: CHART_CANDIDATES }, within)) {
    const detail = await describeLive(endpoint, { kind, id }, within);
    if (detail !== null) return detail.chart;
  }
  return null;
}
