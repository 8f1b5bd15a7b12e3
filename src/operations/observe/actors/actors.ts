/** Readings and actions for durable actors. They need no kind object: charts come from the hosts. */
import { isDeepStrictEqual } from "node:util";
import { actors } from "../../../actors/cluster/actors.js";
import { KindHandle } from "../../../actors/cluster/actors-of.js";
import type { ActorsOf, KindInfo } from "../../../actors/cluster/api.js";
import type { ActorCount } from "../../../actors/cluster/queries.js";
import type { ActorExplanation, ActorPause, ActorRetry, ActorView } from "../../../actors/kind/views.js";
import { checkEvent } from "../../../actors/shard/checks.js";
import type { ForTools, StepDetail } from "../../../actors/shard/views.js";
import { WrongStateError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import { operatorName } from "../../../tree/protocol/machine-events.js";
import { type MachineChart, sourceName } from "../../../statechart/describe.js";
import { activeStates } from "../../../statechart/view.js";
import { reportPayloadOf, WITH_CRASH } from "../crashes.js";
import { ACTOR_FILTER, countOptionsOf } from "./actor-filter.js";
import { eventText, handledEvents, innermostText, sentText, stateText, timerText } from "../charts.js";
import { sendToLiveActor } from "./live-actors.js";
import { EVENT, eventOf } from "../machines.js";
import { untilOutcome } from "../in-time.js";
import { param, WINDOW } from "../params.js";
import { payload, shownError } from "../payloads.js";
import { reading, serviceAction, type Source } from "../source.js";

const KIND = { kind: param.text };
const ACTOR = { ...KIND, id: param.text };
const DISCARDABLE: ReadonlySet<ActorPause["cause"]> = new Set(["timer", "message"]);

/** A count is kept for a millisecond per so many actors, so a kind with a million is counted every ten seconds. */
const ACTORS_PER_KEPT_MS = 100;

export const ACTOR_READINGS = {
  /** The kinds that have had a host since the root started. `counts` is null, with a `problem`, if no host answers. */
  actorKinds: reading({}, async (source) => {
    const kinds = await actors(source.endpoint).kinds(source.within);
    return await Promise.all(kinds.map((kind) => summaryOf(source, kind)));
  }),

  /** A kind's chart, hosts and counts. */
  actorKind: reading(KIND, async (source, { kind }) => {
    const info = hostedKind(await actors(source.endpoint).kinds(source.within), kind);
    const [chart, counts] = await Promise.all([handleOf(source, kind).describe(source.within), countOf(source, kind)]);
    return { kind, hosts: hostsOf(info), chart, counts };
  }),

  /** One page of a kind's actors, in the order of their ids. `next` is the `after` of the following page, or null. */
  actors: reading(
    {
      ...KIND,
      ...ACTOR_FILTER,
      after: param.optional(param.text),
      limit: WINDOW.limit,
    },
    async (source, { kind, limit, after, ...given }) => {
      const filter = { ...countOptionsOf(given), ...(after && { after }) };
      const listed = await ifHosted(source, kind, (handle) =>
        handle.list({ ...filter, ...source.within, limit: limit + 1 }),
      );
      const items = listed.slice(0, limit).map((actor) => ({
        id: actor.id,
        status: actor.status,
        state: innermostText(actor.states),
        states: actor.states,
        version: actor.version,
        updatedAtMs: actor.updatedAtMs,
        index: Object.keys(actor.index).length === 0 ? null : payload(actor.index),
      }));
      return { items, next: listed.length > limit ? (items.at(-1)?.id ?? null) : null };
    },
  ),

  /** Events are listed newest first. `failedAtMs` is the time of the latest that reports a failed invocation. */
  actor: reading({ ...ACTOR, ...WITH_CRASH }, async (source, { kind, id, withCrash }) => {
    const [actor, chart] = await ifHosted(source, kind, (handle) =>
      Promise.all([
        KindHandle.explainForTools(handle, id, { withCrash }, source.within),
        handle.describe(source.within),
      ]),
    );
    const { status, version, revision, createdAtMs, updatedAtMs, pause, parkedMessages, host, shard } = actor;
    const { summary, shortSummary, hasHistory } = actor;
    const facts = {
      status,
      version,
      revision,
      createdAtMs,
      updatedAtMs,
      summary,
      shortSummary,
      parkedMessages,
      hasHistory,
      host,
      shard,
    };
    return {
      kind,
      id,
      ...facts,
      chart,
      state: stateText(actor.value),
      active: activeStates(actor.value),
      handled: status === "done" ? [] : handledEvents(chart, actor.value),
      undelivered: actor.undelivered,
      context: isUnreadable(actor) ? null : payload(actor.context),
      output: payload(actor.output),
      pause: pause && { ...pause, error: pause.error && shownError(pause.error) },
      crash: reportPayloadOf({ report: actor.crash }),
      timers: actor.timers.map(({ type, dueAtMs, retry }) => ({
        event: timerText(chart, type),
        dueAtMs,
        retry: shownRetry(retry),
      })),
      invocations: actor.invocations.map(({ src, path, handoff, retry }) => ({
        src: sourceName(src),
        path,
        ...(handoff && { handoff }),
        retry: shownRetry(retry),
      })),
      events: shownEvents(chart, actor),
      failedAtMs: actor.recentEvents.findLast(({ type }) => type.startsWith("xstate.error."))?.atMs ?? null,
    };
  }),

  /** The messages between actors that a kind has given up, newest first. */
  actorDeadLetters: reading({ ...KIND, limit: WINDOW.limit }, async (source, { kind, limit }) => {
    const letters = await ifHosted(source, kind, (handle) => handle.deadLetters({ ...source.within, limit }));
    return letters.map(({ event, ...letter }) => ({ ...letter, type: event.type, event: payload(event) }));
  }),
};

export const ACTOR_ACTIONS = {
  "actor.send": serviceAction(
    { ...ACTOR, ...EVENT, isLive: param.optional(param.flag, false) },
    {
      check: async (source, { kind, id, isLive }) => isLive || existing(source, kind, id),
      async run(source, { kind, id, type, data, isLive }, who) {
        const event = eventOf(type, data);
        // `sendAs` would let a reply through, which only a machine may send.
        checkEvent(kind, id, event);
        if (isLive) return sendToLiveActor(source, { kind, id, event, who });
        const handle = handleOf(source, kind);
        // The chart's host may be down while the actor's is up.
        const briefly = { ...source.within, timeoutMs: Math.ceil(source.within.timeoutMs / 3) };
        const [{ value, isHandled }, chart] = await Promise.all([
          KindHandle.sendAs(handle, { id, event, sender: operatorName(who) }, untilOutcome(source)),
          handle.describe(briefly).catch(() => null),
        ]);
        return { effect: sentText(`${kind} ${id}`, type, value, chart, isHandled) };
      },
    },
  ),

  "actor.delete": serviceAction(
    { ...ACTOR, reason: param.optional(param.text) },
    {
      // Not `existing`: an actor whose snapshot cannot be read must be deletable.
      check: (source, { kind }) => ifHosted(source, kind, (handle) => handle.list({ ...source.within, limit: 1 })),
      async run(source, { kind, id }) {
        if (await handleOf(source, kind).delete(id, untilOutcome(source)))
          return { effect: `${kind} ${id} is deleted` };
        throw new WrongStateError(`there is no ${kind} ${id}`);
      },
    },
  ),

  "actor.resume": serviceAction(
    { ...ACTOR, discard: param.optional(param.flag, false), reason: param.optional(param.text) },
    {
      async check(source, { kind, id, discard }) {
        await existing(source, kind, id);
        const { pause } = await handleOf(source, kind).explain(id, source.within);
        if (pause === null) throw new WrongStateError(`${kind} ${id} is not paused`);
        if (!discard || DISCARDABLE.has(pause.cause)) return;
        const problem = `${kind} ${id} is paused by its ${pause.cause}, and only a timer or a message can be discarded`;
        throw new WrongStateError(`${problem}; fix the cause, and resume it without discard`);
      },
      async run(source, { kind, id, discard }) {
        const { status } = await handleOf(source, kind).resume(id, { ...untilOutcome(source), discard });
        if (status === "paused")
          throw new WrongStateError(
            `${kind} ${id} is still paused; fix the cause that "actor explain" shows, then resume it again`,
          );
        return { effect: `${kind} ${id} is resumed${discard ? ", and what paused it is discarded" : ""}` };
      },
    },
  ),
};

export function handleOf({ endpoint }: Source, kind: string): ActorsOf {
  return actors(endpoint).of(kind);
}

async function existing(source: Source, kind: string, id: string): Promise<ActorView> {
  const view = await ifHosted(source, kind, (handle) => handle.get(id, source.within));
  if (view === null) throw new WrongStateError(`there is no ${kind} ${id}`);
  return view;
}

/**
 * A call to a kind without a host would wait until its deadline, so the root's list of kinds may end it sooner. The
 * call does not depend on that list, because hosts answer while the root is down.
 */
export function ifHosted<Value>(
  source: Source,
  kind: string,
  call: (handle: ActorsOf) => Promise<Value>,
): Promise<Value> {
  const answer = call(handleOf(source, kind));
  const listed = actors(source.endpoint).kinds(source.within);
  const checked = listed.then(
    (kinds) => void hostedKind(kinds, kind),
    () => {},
  );
  return Promise.race([answer, checked.then(() => answer)]);
}

/** @throws WrongStateError */
function hostedKind(kinds: readonly KindInfo[], kind: string): KindInfo {
  const hosted = kinds.filter(({ hosts }) => hosts.length > 0);
  const info = hosted.find((each) => each.kind === kind);
  if (info !== undefined) return info;
  const others = hosted.length === 0 ? "" : `; the hosted kinds are ${hosted.map((each) => each.kind).join(", ")}`;
  throw new WrongStateError(`no node hosts the actor kind ${kind}${others}`);
}

function countOf(source: Source, kind: string): Promise<ActorCount> {
  const count = (): Promise<ActorCount> => handleOf(source, kind).count(source.within);
  return source.memo.get(["actor counts", kind], count, ({ total }) => total / ACTORS_PER_KEPT_MS);
}

/** A silent kind leaves time for the others to be listed. */
async function summaryOf(source: Source, info: KindInfo) {
  const summary = { kind: info.kind, hosts: hostsOf(info) };
  if (info.hosts.length === 0) return { ...summary, counts: null, problem: "No node hosts this kind now." };
  const within = { ...source.within, timeoutMs: Math.ceil(source.within.timeoutMs / 3) };
  try {
    return { ...summary, counts: await countOf({ ...source, within }, info.kind), problem: "" };
  } catch (error) {
    within.signal.throwIfAborted();
    return { ...summary, counts: null, problem: textOf(error) };
  }
}

function hostsOf({ hosts }: KindInfo) {
  return hosts.map(({ shards, ...host }) => ({ ...host, shards: shards.length }));
}

/** A host answers with an empty state and an empty context for a snapshot that it cannot decode. */
function isUnreadable({ pause, value, context }: ActorExplanation): boolean {
  return pause?.cause === "snapshot" && isDeepStrictEqual([value, context], [{}, {}]);
}

/** Newest first. */
function shownEvents(chart: MachineChart, { recentEvents, steps }: ActorExplanation & ForTools) {
  const events = recentEvents.map(({ type, source: cause, atMs, value, isHandled }, place) => {
    const { source, isFromMachine, refusedBy, isRefusalUnknown } = steps[place] as StepDetail;
    return {
      atMs,
      event: eventText(chart, type),
      state: stateText(value),
      cause,
      ...(isHandled !== undefined && { isHandled }),
      ...(source !== undefined && { source }),
      ...(isFromMachine === true && { isFromMachine }),
      ...(refusedBy !== undefined && { refusedBy }),
      ...(isHandled === false && isRefusalUnknown === true && { isRefusalUnknown }),
    };
  });
  return events.toReversed();
}

function shownRetry(retry: ActorRetry | null) {
  return retry && { ...retry, error: shownError(retry.error) };
}
