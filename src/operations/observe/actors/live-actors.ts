/** Readings for live actors. They need no kind object: counts and charts come from the replicas that run the actors. */
import {
  countLive,
  describeCrashedLive,
  describeLive,
  describeLiveAt,
  listLive,
  listMembers,
  listRooms,
  type LiveActorDetail,
  type LiveKindCount,
} from "../../../actors/live/queries.js";
import type { Address } from "../../../actors/live/messages.js";
import { type OperatorEvent, sendAsOperator } from "../../../actors/live/operator-send.js";
import type { MachineChart } from "../../../statechart/describe.js";
import { sentText, stateText } from "../charts.js";
import { crashedAtMsOf, FRESH_WITH_CRASH, WITH_CRASH, withReport } from "../crashes.js";
import { briefly, untilOutcome } from "../in-time.js";
import { shownMachine } from "../machines.js";
import { param, WINDOW } from "../params.js";
import { payload } from "../payloads.js";
import { type Effect, reading, type Source } from "../source.js";

const KIND = { kind: param.text };
const CHART_KEPT_MS = 10_000;
/** The first actor of a list may end before it is asked for its chart. */
const CHART_CANDIDATES = 3;
/** A count visits every actor, so it is kept for a millisecond per so many: 20,000 are counted every four seconds. */
const ACTORS_PER_KEPT_MS = 5;
/** While an actor runs, the other replicas are asked only this often whether it has crashed there before. */
const ELSEWHERE_KEPT_MS = 10_000;

export const LIVE_READINGS = {
  /** The kinds that have actors now. */
  liveKinds: reading({}, (source) => countsOf(source, null)),

  /** A kind's counts and chart. The chart is null while the kind has no actor. */
  liveKind: reading(KIND, async (source, { kind }) => {
    const [counts] = await countsOf(source, kind);
    if (counts === undefined) return { kind, total: 0, byState: {}, byReplica: {}, chart: null };
    const chart = await source.memo.get(["live chart", kind], () => chartOf(source, kind), chartKeptMs);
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

  /**
   * As the reading `machine`. Null if no replica runs the id, unless `withCrash` finds that it has ended at a crash. The
   * context and `crash` need `revealPayloads` at the replica.
   */
  liveActor: reading({ ...KIND, id: param.text, ...WITH_CRASH }, async (source, { kind, id, withCrash }) => {
    const address = { kind, id };
    const detail = await (withCrash
      ? readLiveActor(source, address)
      : describeLive(source.endpoint, address, source.within));
    return detail && { kind, id, replica: detail.replica, ...shownMachine(detail) };
  }),

  /** A kind's largest rooms, and how many rooms it has. */
  liveRooms: reading({ ...KIND, limit: WINDOW.limit }, ({ endpoint, within, memo }, { kind, limit }) =>
    memo.get(
      ["live rooms", kind, limit],
      () => listRooms(endpoint, { kind, limit }, within),
      ({ total }) => total / ACTORS_PER_KEPT_MS,
    ),
  ),

  /** One page of a room's members, by id. A `meta` needs `revealPayloads` at the replica that answers. */
  liveRoom: reading(
    { ...KIND, room: param.text, after: param.optional(param.text, ""), limit: WINDOW.limit },
    async ({ endpoint, within }, query) => {
      const page = await listMembers(endpoint, query, within);
      return { ...page, items: page.items.map(({ id, meta }) => ({ id, meta: payload(meta) })) };
    },
  ),
};

/** The action `actor.send`, for a live actor. */
export async function sendToLiveActor(
  source: Source,
  sent: OperatorEvent & { readonly event: { readonly type: string } },
): Promise<Effect> {
  const { endpoint } = source;
  const { kind, id, event } = sent;
  // Read first, because the event may end the actor.
  const detail = await describeLive(endpoint, { kind, id }, briefly(source).within).catch(() => null);
  const { value, isHandled } = await sendAsOperator(endpoint, sent, untilOutcome(source));
  return { effect: sentText(`${kind} ${id}`, event.type, value, detail?.chart ?? null, isHandled) };
}

/** An actor that has crashed in one replica may have started again in another. */
async function readLiveActor(source: Source, address: Address): Promise<LiveActorDetail | null> {
  const { endpoint, within, memo } = source;
  const startMs = endpoint.clock.now();
  const reported = (detail: LiveActorDetail): Promise<LiveActorDetail> =>
    withReport(source, startMs, detail, (question, rest) =>
      describeLiveAt(endpoint, detail.replica, { ...address, ...question }, rest),
    );
  const listed = await describeLive(endpoint, { ...address, ...FRESH_WITH_CRASH }, within);
  if (listed === null) {
    const last = await latestEnded(source, address);
    return last === undefined ? null : reported(last);
  }
  // A stalled replica must not hold up the answer for an actor that runs elsewhere.
  const load = (): Promise<LiveActorDetail | undefined> => latestEnded(briefly(source), address);
  const ended = await memo.get(["live crash", listed.boot], load, () => ELSEWHERE_KEPT_MS);
  const isLater = ended !== undefined && crashedAtMsOf(ended) > crashedAtMsOf(listed);
  return isLater && ended.id === listed.id ? withCrashOf(listed, await reported(ended)) : reported(listed);
}

async function latestEnded({ endpoint, within }: Source, address: Address): Promise<LiveActorDetail | undefined> {
  const all = await describeCrashedLive(endpoint, address, within).catch(() => []);
  const known = all.filter((detail) => crashedAtMsOf(detail) > -Infinity);
  return known.toSorted((one, other) => crashedAtMsOf(other) - crashedAtMsOf(one))[0];
}

function withCrashOf(running: LiveActorDetail, { crashes = [], report }: LiveActorDetail): LiveActorDetail {
  return { ...running, crashes, ...(report !== undefined && { report }) };
}

function countsOf({ endpoint, within, memo }: Source, kind: string | null): Promise<LiveKindCount[]> {
  return memo.get(["live counts", kind], () => countLive(endpoint, { kind, marksCrashes: true }, within), countsKeptMs);
}

function countsKeptMs(kinds: readonly LiveKindCount[]): number {
  return kinds.reduce((sum, { total }) => sum + total, 0) / ACTORS_PER_KEPT_MS;
}

function chartKeptMs(chart: MachineChart | null): number {
  return chart === null ? 0 : CHART_KEPT_MS;
}

async function chartOf({ endpoint, within }: Source, kind: string): Promise<MachineChart | null> {
  for (const { id } of await listLive(endpoint, { kind, limit: CHART_CANDIDATES }, within)) {
    const detail = await describeLive(endpoint, { kind, id }, within);
    if (detail !== null) return detail.chart;
  }
  return null;
}
