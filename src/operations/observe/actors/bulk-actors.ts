/** Resumes, deletes or migrates all durable actors that match a filter. */
import { compareVersions } from "../../../../machines/actors/versions.js";
import { actors } from "../../../actors/cluster/actors.js";
import type { ActorBulkOptions, ActorBulkResult } from "../../../actors/cluster/bulk/bulk-api.js";
import { Deadline } from "../../../base/async/deadline.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { ACTOR_FILTER, type CheckedFilter, countOptionsOf } from "./actor-filter.js";
import { handleOf, ifHosted } from "./actors.js";
import { param } from "../params.js";
import { reading, serviceAction, type Source } from "../source.js";
import { counted } from "../words.js";

const BULK = { kind: param.text, perSecondMax: param.optional(param.integer(1)), reason: param.optional(param.text) };

/** The share of the timeout after which an action without a receiver of progress stops, so that it answers in time. */
const TIME_SHARE = 0.7;

export const BULK_ACTOR_READINGS = {
  /** How many actors of a kind match a filter. */
  actorCount: reading({ kind: param.text, ...ACTOR_FILTER }, async (source, { kind, ...filter }) => {
    const options = { ...countOptionsOf(filter), ...source.within };
    return { total: (await ifHosted(source, kind, (handle) => handle.count(options))).total };
  }),

  /** What `actor.migrateAll` would change: the unfinished actors that are older than the newest host. */
  migratableActors: reading({ kind: param.text }, async (source, { kind }) => {
    const count = (status: "active" | "paused") =>
      ifHosted(source, kind, (handle) => handle.count({ status, ...source.within }));
    const [kinds, ...counts] = await Promise.all([
      actors(source.endpoint).kinds(source.within),
      count("active"),
      count("paused"),
    ]);
    const hosts = kinds.find((each) => each.kind === kind)?.hosts ?? [];
    const older = counts
      .flatMap(({ byVersion }) => Object.entries(byVersion))
      .filter(([stored]) => hosts.some(({ version }) => compareVersions(stored, version) < 0));
    return { total: older.reduce((sum, [, each]) => sum + each, 0) };
  }),
};

export const BULK_ACTOR_ACTIONS = {
  "actor.resumeMany": serviceAction(
    { ...BULK, ...ACTOR_FILTER, discard: param.optional(param.flag, false) },
    {
      check: checkFiltered,
      run: (source, params) =>
        runBulk(source, params, `resumed (${filterText(params)})`, (options) =>
          handleOf(source, params.kind).resumeMany(countOptionsOf(params), { ...options, discard: params.discard }),
        ),
    },
  ),

  "actor.deleteMany": serviceAction(
    { ...BULK, ...ACTOR_FILTER },
    {
      check: checkFiltered,
      run: (source, params) =>
        runBulk(source, params, `deleted (${filterText(params)})`, (options) =>
          handleOf(source, params.kind).deleteMany(countOptionsOf(params), options),
        ),
    },
  ),

  "actor.migrateAll": serviceAction(BULK, {
    check: (source, { kind }) => checkHosted(source, kind),
    run: (source, params) =>
      runBulk(source, params, "migrated", (options) => handleOf(source, params.kind).migrateAll(options)),
  }),
};

async function checkFiltered(source: Source, params: CheckedFilter & { readonly kind: string }): Promise<void> {
  if (Object.keys(countOptionsOf(params)).length === 0) {
    const rule = `given at least one of ${Object.keys(ACTOR_FILTER).join(", ")}`;
    throw new InvalidOptionError("filter", undefined, rule, "got none");
  }
  await checkHosted(source, params.kind);
}

async function checkHosted(source: Source, kind: string): Promise<void> {
  await ifHosted(source, kind, (handle) => handle.list({ ...source.within, limit: 1 }));
}

/** The effect is recorded, so it leaves out the values of the index, which are users' data. */
function filterText({ state, status, index, updatedSince, updatedBefore }: CheckedFilter): string {
  const parts = [
    state && `state ${state}`,
    status && `status ${status}`,
    ...Object.keys(index ?? {}).map((name) => `index ${name}`),
    updatedSince !== undefined && `changed since ${new Date(updatedSince).toISOString()}`,
    updatedBefore !== undefined && `changed before ${new Date(updatedBefore).toISOString()}`,
  ];
  return parts.filter(Boolean).join(", ");
}

async function runBulk(
  { endpoint: { clock }, within, onProgress }: Source,
  { kind, perSecondMax }: { readonly kind: string; readonly perSecondMax: number | undefined },
  verb: string,
  run: (options: ActorBulkOptions) => Promise<ActorBulkResult>,
) {
  const limitMs = Math.ceil(TIME_SHARE * within.timeoutMs);
  const outOfTime = new Error("the time for the action is over");
  const timeoutMs = onProgress === undefined ? limitMs : null;
  using deadline = new Deadline({ clock, timeoutMs, signal: within.signal, timedOut: () => outOfTime });
  let result: ActorBulkResult = { count: 0, skipped: 0, failed: 0, failures: [] };
  let hasMore = false;
  try {
    result = await run({
      ...(perSecondMax !== undefined && { perSecondMax }),
      // An actor that does not answer must fail before the action counts as stalled.
      timeoutMs: limitMs,
      signal: deadline.signal,
      onProgress: ({ total, ...done }) => {
        result = done;
        onProgress?.({ count: done.count + done.skipped + done.failed, total });
      },
    });
  } catch (error) {
    if (error !== outOfTime) throw error;
    hasMore = true;
  }
  const effect = [
    `${hasMore ? "at least " : ""}${counted(result.count, `${kind} actor`)} ${verb}`,
    result.skipped > 0 && `${result.skipped} no longer matched`,
    result.failed > 0 && `${result.failed} failed`,
    hasMore && "the time ran out: repeat the action",
  ];
  return { effect: effect.filter(Boolean).join("; "), ...result, hasMore };
}
