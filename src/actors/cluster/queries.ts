/** Reads over all shards of a kind: what a host answers, and how a caller gathers and merges the answers. */
import type { WaitOptions } from "../../base/async/deadline.js";
import { isUint } from "../../tree/protocol/fields.js";
import type { Queries } from "../filters/filter-queries.js";
import type { ActorDeadLetter, ActorView } from "../kind/views.js";
import { toDeadLetter } from "../shard/messages/messages.js";
import { compareIds } from "../state/names.js";
import type { ActorSummary, IndexValue } from "../state/state.js";
import { attemptInParts } from "./calls/large-answers.js";
import type { Query, QueryAnswer, QueryOperation } from "./messages.js";
import type { Router } from "./calls/router.js";

/** One actor in the result of `list`. Use `get` for its context. */
export interface ListedActor extends Pick<
  ActorView,
  "id" | "status" | "version" | "revision" | "tags" | "createdAtMs" | "updatedAtMs"
> {
  /** The paths of all active states, each after its parent: `["paid", "paid.shipped"]`. */
  readonly states: readonly string[];
  /** What the kind's `index` option returned. */
  readonly index: Readonly<Record<string, IndexValue>>;
}

/** How many stored actors match a filter. States and versions without actors are left out. */
export interface ActorCount {
  readonly total: number;
  readonly byStatus: Readonly<Record<ActorView["status"], number>>;
  /** By the path of each active state, so an actor in a nested state also counts for its parents. */
  readonly byState: Readonly<Record<string, number>>;
  readonly byVersion: Readonly<Record<string, number>>;
}

type Tally = readonly (readonly [name: string, count: number])[];

interface Tallies {
  readonly total: number;
  readonly byStatus: Tally;
  readonly byState: Tally;
  readonly byVersion: Tally;
}

type Read = (store: Queries, query: Query, wait: WaitOptions) => Promise<Omit<QueryAnswer<unknown>, "shards">>;

/** The default of 100 dead letters fits, also if each is as large as the default allows. */
const DEAD_LETTER_BYTES_MAX = 33_554_432;
/** The longest time that one attempt of a query gets, in milliseconds. It leaves room below the limit of a timer. */
const QUERY_MAX_MS = 2 ** 30;

export const QUERIES: Readonly<Record<QueryOperation, Read>> = {
  list: async (store, query, wait) => ({ result: (await store.list(query, wait)).map(toListed) }),
  count: async (store, query, wait) => {
    const { limit: _, ...filter } = query;
    const { total, byStatus, byState, byVersion } = await store.count(filter, wait);
    const result: Tallies = { total, byStatus: [...byStatus], byState: [...byState], byVersion: [...byVersion] };
    return { result };
  },
  deadLetters: async (store, query, wait) => {
    const letters = await store.deadLetters({ ...query, bytesMax: DEAD_LETTER_BYTES_MAX }, wait);
    let bytes = 0;
    const last = letters.findIndex(({ data }) => (bytes += data.length) >= DEAD_LETTER_BYTES_MAX);
    return { result: (last === -1 ? letters : letters.slice(0, last + 1)).map(toDeadLetter), isCut: last !== -1 };
  },
};

export function isQueryTime(timeoutMs: number): boolean {
  return isUint(timeoutMs) && timeoutMs > 0 && timeoutMs <= QUERY_MAX_MS;
}

/** A caller that waits for a query. */
export interface Asker {
  readonly router: Router;
  readonly signal: AbortSignal;
  /** When it gives up, by the router's clock. */
  readonly untilMs: number;
}

function toListed(actor: ActorSummary): ListedActor {
  const { id, status, version, revision, states, tags, index, createdAtMs, updatedAtMs } = actor;
  const copies = { states: [...states], tags: [...tags], index: { ...index } };
  return { id, status, version, revision, ...copies, createdAtMs, updatedAtMs };
}

const PAGE_MAX = 1_000;

/** Lists page by page. */
export async function listActors(asker: Asker, query: Query): Promise<readonly ListedActor[]> {
  const listed: ListedActor[] = [];
  while (listed.length < query.limit) {
    const limit = Math.min(PAGE_MAX, query.limit - listed.length);
    const after = listed.at(-1)?.id ?? query.after;
    const pageQuery = { ...query, limit, ...(after !== undefined && { after }) };
    const pages = await gather<readonly ListedActor[]>(asker, "list", pageQuery);
    const page = pages.flatMap(({ result }) => result).toSorted((a, b) => compareIds(a.id, b.id));
    listed.push(...page.slice(0, limit));
    if (page.length < limit) break;
  }
  return listed;
}

export async function countActors(asker: Asker, query: Query): Promise<ActorCount> {
  const parts = (await gather<Tallies>(asker, "count", query)).map(({ result }) => result);
  return {
    total: parts.reduce((sum, { total }) => sum + total, 0),
    byStatus: { active: 0, paused: 0, done: 0, ...summed(parts.flatMap(({ byStatus }) => byStatus)) },
    byState: summed(parts.flatMap(({ byState }) => byState)),
    byVersion: summed(parts.flatMap(({ byVersion }) => byVersion)),
  };
}

function summed(tally: Tally): Readonly<Record<string, number>> {
  const sums = new Map<string, number>();
  for (const [name, count] of tally) sums.set(name, (sums.get(name) ?? 0) + count);
  return Object.fromEntries(sums);
}

export async function listDeadLetters(asker: Asker, limit: number): Promise<readonly ActorDeadLetter[]> {
  const parts = await gather<readonly ActorDeadLetter[]>(asker, "deadLetters", { limit });
  // Where one host's answer is cut, older letters of the other hosts would leave a gap.
  const oldestMs = Math.max(...parts.map(({ result, isCut }) => (isCut === true ? (result.at(-1)?.atMs ?? 0) : 0)));
  return parts
    .flatMap(({ result }) => result.filter(({ atMs }) => atMs >= oldestMs))
    .toSorted((a, b) => b.atMs - a.atMs)
    .slice(0, limit);
}

/** Returns results that cover each shard exactly once. One host answers for all if the state is central. */
async function gather<Result>(
  { router, signal, untilMs }: Asker,
  operation: QueryOperation,
  query: Query,
): Promise<readonly QueryAnswer<Result>[]> {
  const results: QueryAnswer<Result>[] = [];
  const missing = new Set(Array.from({ length: router.shards }, (_, shard) => shard));
  const ask = async (shards: readonly number[]): Promise<void> => {
    const [first = 0] = shards;
    const timeoutMs = Math.min(Math.max(1, Math.ceil(untilMs - router.clock.now())), QUERY_MAX_MS);
    const input: Query = { ...query, shards, timeoutMs };
    const options = { holdMs: timeoutMs, signal };
    const attempt = await attemptInParts<QueryAnswer<Result>>(router, first, operation, input, options);
    if (!("value" in attempt)) return signal.aborted ? undefined : router.backOff(first);
    const own = router.local?.inOwnMeaning(operation, query, attempt.value, { signal, timeoutMs });
    const answer = await (own?.catch(() => null) ?? attempt.value);
    if (answer === null) return signal.aborted ? undefined : router.backOff(first);
    results.push(answer);
    if (attempt.value.shards === null) missing.clear();
    for (const shard of attempt.value.shards ?? []) missing.delete(shard);
  };
  for (let round = 0; missing.size > 0; round++) {
    signal.throwIfAborted();
    await Promise.all((router.isCentral ? [[round % router.shards]] : byOwner(router, missing)).map(ask));
  }
  return results;
}

function byOwner(router: Router, shards: ReadonlySet<number>): readonly (readonly number[])[] {
  const groups = new Map<string | null, number[]>();
  for (const shard of shards) groups.set(router.ownerOf(shard), [...(groups.get(router.ownerOf(shard)) ?? []), shard]);
  return [...groups.values()];
}
