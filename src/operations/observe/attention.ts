/** What needs an operator, across all services. A part that cannot be read is a concern too, never an empty list. */
import { spokenDuration } from "../../../machines/state/spoken-duration.js";
import { textOf } from "../../base/mishaps.js";
import { schedulesHealth } from "../../coordination/client/job-health.js";
import type { RunQuery } from "../../workflows/state/state-manager.js";
import { ACTOR_READINGS } from "./actors.js";
import { AGREEMENT_READINGS } from "./agreement.js";
import { inTime } from "./in-time.js";
import { LIMIT_MAX } from "./params.js";
import { reading, type Source } from "./source.js";
import { keptSlowQueues, keptTasksHealth, keptUnhandledTasks, TASK_READINGS } from "./tasks.js";
import { keptUnhandledRuns } from "./unhandled-runs.js";
import { counted, describeRetrying } from "./words.js";

export interface Concern {
  /** `unknown`: the part could not be checked. */
  readonly state: "failed" | "blocked" | "paused" | "retrying" | "slow" | "unknown";
  readonly text: string;
  /** The dashboard's screen on which the operator acts. */
  readonly link: readonly [screen: string, id?: string, query?: Readonly<Record<string, string>>];
}

type RunFilter = { readonly status: "paused" } | { readonly waitsFor: string };

const WINDOW = { offset: 0, limit: LIMIT_MAX };
/** Dead letters cannot be dismissed, so only recent ones count. */
const DEAD_LETTER_MS = 86_400_000;
const TYPES_MAX = 5;

const CHECKS = [
  { part: "storage", screen: "agreement", check: checkStorage },
  { part: "actors", screen: "actors", check: checkActors },
  { part: "tasks", screen: "tasks", check: checkTasks },
  { part: "workflow runs", screen: "workflows", check: checkRuns },
  { part: "schedules", screen: "schedules", check: checkSchedules },
];

export const ATTENTION_READINGS = {
  attention: reading({}, async (source) => (await Promise.all(CHECKS.map((each) => concernsOf(source, each)))).flat()),
};

/** A silent part leaves time for the others to be reported. */
function concernsOf(source: Source, { part, screen, check }: (typeof CHECKS)[number]): Promise<Concern[]> {
  const answer = source.memo.get(["attention", part], () => check(source));
  const within = { ...source.within, timeoutMs: Math.ceil(source.within.timeoutMs / 2) };
  return inTime({ ...source, within }, "an answer", answer).catch((error: unknown) => [
    { state: "unknown", text: `The ${part} could not be checked: ${textOf(error)}`, link: [screen] },
  ]);
}

async function checkStorage(source: Source): Promise<Concern[]> {
  const { isSure, isTakingOver = false } = await AGREEMENT_READINGS.host.read(source, {});
  return isSure || isTakingOver
    ? []
    : [{ state: "blocked", text: "The storage confirms no writes", link: ["agreement"] }];
}

async function checkActors(source: Source): Promise<Concern[]> {
  const kinds = await ACTOR_READINGS.actorKinds.read(source, {});
  const byKind = kinds.map(async ({ kind, counts, problem }): Promise<Concern[]> => {
    if (counts === null) return [{ state: "unknown", text: `${kind} actors: ${problem}`, link: ["actors"] }];
    return [
      ...ifAny(counts.byStatus.paused, `paused ${kind} actor`, "blocked", ["actors", kind, { status: "paused" }]),
      ...(await checkDeadLetters(source, kind)),
    ];
  });
  return (await Promise.all(byKind)).flat();
}

async function checkDeadLetters(source: Source, kind: string): Promise<Concern[]> {
  const [latest] = await ACTOR_READINGS.actorDeadLetters.read(source, { kind, limit: 1 });
  if (latest === undefined || latest.atMs < source.endpoint.clock.wallNow() - DEAD_LETTER_MS) return [];
  const text = `Dead letters of ${kind} actors, the latest at ${new Date(latest.atMs).toISOString()}: ${latest.reason}`;
  return [{ state: "failed", text, link: ["actors", kind, { show: "letters" }] }];
}

async function checkTasks(source: Source): Promise<Concern[]> {
  const { tasks, unrunnable } = await TASK_READINGS.board.read(source, { type: undefined });
  const { total } = await TASK_READINGS.pausedTypes.read(source, WINDOW);
  const { length } = tasks.dead === 0 ? [] : await keptUnhandledTasks(source);
  const dead = ifAny(length, "dead task", "failed", ["tasks", "", { state: "dead", show: "unhandled" }]);
  return [
    ...(length < LIMIT_MAX ? dead : dead.map(atLeast)),
    ...ifAny(unrunnable, "unrunnable task", "blocked", ["tasks", "", { show: "unrunnable" }]),
    ...ifAny(total ?? 0, "paused task type", "paused", ["tasks", "", { show: "paused" }]),
    ...(await checkRetries(source)),
    ...(tasks.waiting + tasks.limited === 0 ? [] : await checkQueues(source)),
  ];
}

async function checkRetries(source: Source): Promise<Concern[]> {
  const { retrying = [] } = await keptTasksHealth(source);
  const named = retrying
    .slice(0, TYPES_MAX)
    .map((each): Concern => ({ state: "retrying", text: describeRetrying(each), link: ["task", each.id] }));
  const more = retrying.length - named.length;
  return [...named, ...ifAny(more, "more failing task type", "retrying", ["tasks", "", { state: "delayed" }])];
}

/** Names each type's longest wait and its cause. Paused and unrunnable tasks have entries of their own. */
async function checkQueues(source: Source): Promise<Concern[]> {
  const slowest = (await keptSlowQueues(source)).filter(({ isPaused }) => !isPaused);
  const nowMs = source.endpoint.clock.wallNow();
  const named = slowest.slice(0, TYPES_MAX).map(({ type, sinceMs, explanation }): Concern => {
    const text = `Tasks of type ${type} have waited for ${spokenDuration(nowMs - sinceMs)}: ${explanation}`;
    return { state: "slow", text, link: ["tasks", "", { type }] };
  });
  return [...named, ...ifAny(slowest.length - named.length, "more slow task type", "slow", ["tasks"])];
}

/** Asks by status, because an old run needs an operator as much as a new one. */
async function checkRuns(source: Source): Promise<Concern[]> {
  const flows = await source.runs();
  const list = (query: RunQuery) => flows.list({ ...query, limit: LIMIT_MAX });
  const find = async (noun: string, state: Concern["state"], query: RunFilter) => {
    const { length } = await list(query);
    const found = ifAny(length, noun, state, ["workflows", "", query]);
    return length < LIMIT_MAX ? found : found.map(atLeast);
  };
  const stuck = await list({ status: ["running", "cancelling"], step: { status: "unrunnable" } });
  const executors = new Set(stuck.flatMap(({ waitsFor }) => waitsFor.filter((wait) => wait.startsWith("executor:"))));
  return [
    ...(await checkFailedRuns(source)),
    ...(await find("failed undo", "failed", { waitsFor: "retryUndo" })),
    ...[...executors].map((waitsFor): Concern => {
      const text = `Workflow runs wait for the ${waitsFor.replace(":", " ")}, which no replica has`;
      return { state: "blocked", text, link: ["workflows", "", { waitsFor }] };
    }),
    ...(await find("held workflow run", "paused", { status: "paused" })),
  ];
}

async function checkFailedRuns(source: Source): Promise<Concern[]> {
  const { items, isPartial } = await keptUnhandledRuns(source);
  const query = { status: "failed", show: "unhandled" };
  const found = ifAny(items.length, "failed workflow run", "failed", ["workflows", "", query]);
  return isPartial ? found.map(atLeast) : found;
}

async function checkSchedules({ endpoint }: Source): Promise<Concern[]> {
  const health = await schedulesHealth(endpoint);
  return [
    ...ifAny(health.blocked.count, "blocked schedule", "blocked", ["schedules", "", { show: "blocked" }]),
    ...ifAny(health.paused, "paused schedule", "paused", ["schedules", "", { show: "paused" }]),
  ];
}

function atLeast(concern: Concern): Concern {
  return { ...concern, text: `At least ${concern.text}` };
}

function ifAny(count: number, noun: string, state: Concern["state"], link: Concern["link"]): Concern[] {
  return count === 0 ? [] : [{ state, text: counted(count, noun), link }];
}
