/** Retries or cancels all workflow runs that match a filter. */
import type { RunSummary } from "../../../../machines/workflows/records.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { codeOf, textOf } from "../../../base/mishaps.js";
import type { Workflows } from "../../../workflows/api.js";
import { isGivenUpError } from "../../../workflows/held/owners.js";
import type { RunQuery } from "../../../workflows/state/state-manager.js";
import { uncertainStepsIn } from "../../../workflows/uncertain-reruns.js";
import type { BulkCount } from "../bulk-count.js";
import { type Checked, param, present } from "../params.js";
import { keyNotices, stepsToCheck } from "./retry-warning.js";
import { RUN_STATUSES } from "./run-picture.js";
import { reading, serviceAction, type Source } from "../source.js";
import { RUN_KEPT_MS, SHOW, unhandledRuns } from "./unhandled-runs.js";
import { counted, signedBy } from "../words.js";

export const RUN_FILTER = {
  status: param.optional(param.oneOf(RUN_STATUSES)),
  name: param.optional(param.text),
  tag: param.optional(param.text),
  waitsFor: param.optional(param.text),
  parent: param.optional(param.text),
};

const BULK = { ...RUN_FILTER, reason: param.optional(param.text) };
const CANCELLABLE = ["pending", "running", "paused"] as const;

const RUNS_MAX = 10_000;
/** How many uncertain runs a count tries out. */
const PREVIEWS_MAX = 50;
const CONCURRENCY = 8;
/** The share of the timeout after which no further run is changed, so that the answer arrives in time. */
const TIME_SHARE = 0.7;

interface BulkChange {
  readonly verb: string;
  /** Whether a run is skipped because its actor has given it up. */
  readonly skips?: (run: RunSummary) => boolean;
  readonly change: (flows: Workflows, id: string) => Promise<unknown>;
}

export const BULK_RUN_READINGS = {
  /** What `run.retryMany` would change. */
  retryableRuns: reading({ ...RUN_FILTER, ...SHOW }, async (source, filter) =>
    countRetries(source, await listToCount(source, await retryQuery(source, filter))),
  ),

  /** What `run.cancelMany` would change. */
  cancellableRuns: reading(RUN_FILTER, async (source, filter) =>
    countOf(await listToCount(source, cancelQuery(filter)), 0),
  ),
};

export const BULK_RUN_ACTIONS = {
  /** A child run is retried through its parent, unless `parent` asks for the children of one run. */
  "run.retryMany": serviceAction(
    { ...BULK, ...SHOW, keepKeys: param.optional(param.flag) },
    {
      check: (source, { status }) => checkFilter(source, status, ["failed"]),
      async run(source, { reason, keepKeys = false, ...filter }, by) {
        const query = await retryQuery(source, filter);
        const twice: string[] = [];
        const kept: string[] = [];
        const done = await changeAll(source, query, {
          verb: "retried",
          skips: isGivenUp,
          async change(flows, id) {
            const { mayTakeEffectTwice = [], keptKeys = [] } = await flows.rerun(id, {
              ...signedBy(by, reason),
              keepKeys,
            });
            for (const step of mayTakeEffectTwice) twice.push(`${step} of run ${id}`);
            for (const step of keptKeys) kept.push(`${step} of run ${id}`);
          },
        });
        const notices = keyNotices({ mayTakeEffectTwice: twice, keptKeys: kept });
        return { ...done, effect: [done.effect, ...notices].join("; ") };
      },
    },
  ),

  "run.cancelMany": serviceAction(BULK, {
    async check(source, { reason: _reason, ...filter }) {
      if (Object.keys(present(filter)).length === 0)
        throw new InvalidOptionError("filter", undefined, "at least one of status, name, tag, waitsFor and parent");
      await checkFilter(source, filter.status, CANCELLABLE);
    },
    run(source, { reason, ...filter }, by) {
      return changeAll(source, cancelQuery(filter), {
        verb: "cancelled",
        change: (flows, id) => flows.cancel(id, signedBy(by, reason)),
      });
    },
  }),
};

async function retryQuery(
  source: Source,
  { show, ...filter }: Checked<typeof RUN_FILTER & typeof SHOW>,
): Promise<RunQuery> {
  const ids = show && (await unhandledRuns(source)).items.map(({ id }) => id);
  return { parent: null, ...present({ ...filter, ids }), status: "failed" };
}

function cancelQuery(filter: Checked<typeof RUN_FILTER>): RunQuery {
  return { status: CANCELLABLE, ...present(filter) };
}

function isGivenUp({ isAwaited }: RunSummary): boolean {
  return isAwaited === false;
}

function listToCount(source: Source, query: RunQuery): Promise<readonly RunSummary[]> {
  return source.memo.get(
    ["runs to change", query],
    async () => (await source.runs()).list({ ...query, limit: RUNS_MAX }),
    ({ length }) => RUN_KEPT_MS * length,
  );
}

function countOf({ length }: readonly RunSummary[], skipped: number): BulkCount {
  return { total: length - skipped, skipped, ...(length === RUNS_MAX && { bound: "at least" }) };
}

async function countRetries(source: Source, listed: readonly RunSummary[]): Promise<BulkCount> {
  const flows = await source.runs();
  const uncertain = listed.filter((run) => run.undo === "uncertain" && !isGivenUp(run));
  const previews = await Promise.all(uncertain.slice(0, PREVIEWS_MAX).map(({ id }) => stepsToCheck(flows, id)));
  const skipped = listed.filter(isGivenUp).length + previews.filter((steps) => steps.length > 0).length;
  return { ...(uncertain.length > PREVIEWS_MAX && { bound: "up to" }), ...countOf(listed, skipped) };
}

async function checkFilter({ runs }: Source, status: string | undefined, allowed: readonly string[]): Promise<void> {
  if (status !== undefined) param.oneOf(allowed)("status", status);
  await (await runs()).list({ limit: 1 });
}

/** The ids of the runs that a bulk action has dealt with. */
interface Handled {
  readonly tried: Set<string>;
  readonly skipped: Set<string>;
}

/** Reads on past the skipped and the tried runs, which would otherwise hide the same older ones from every repetition. */
async function listTargets(
  flows: Workflows,
  query: RunQuery,
  { skips }: BulkChange,
  { tried, skipped }: Handled,
  hasTime: () => boolean,
): Promise<{ readonly ids: string[]; readonly isCut: boolean }> {
  const ids = new Set<string>();
  for (let offset = 0; ; offset += RUNS_MAX) {
    const page = await flows.list({ ...query, offset, limit: RUNS_MAX });
    for (const run of page) {
      if (tried.has(run.id)) continue;
      if (skips?.(run) === true) skipped.add(run.id);
      else ids.add(run.id);
    }
    const isCut = page.length === RUNS_MAX;
    if (!isCut || ids.size > 0 || !hasTime()) return { ids: [...ids], isCut };
  }
}

/**
 * Changes each run once, also one that fails again meanwhile. For a caller that follows the progress, it goes on until no
 * run remains. For any other, it stops after one page, or before the timeout.
 */
async function changeAll({ endpoint: { clock }, runs, within, onProgress }: Source, query: RunQuery, bulk: BulkChange) {
  const isFollowed = onProgress !== undefined;
  const untilMs = isFollowed ? Infinity : clock.now() + TIME_SHARE * within.timeoutMs;
  const flows = await runs();
  const hasTime = (): boolean => clock.now() < untilMs && !within.signal.aborted;
  const handled: Handled = { tried: new Set(), skipped: new Set() };
  const errors: string[] = [];
  let uncertain = 0;
  let count = 0;
  let answered = 0;
  const work = async (ids: string[]): Promise<void> => {
    while (ids.length > 0 && hasTime()) {
      const id = ids.pop() as string;
      handled.tried.add(id);
      try {
        await bulk.change(flows, id);
        count += 1;
      } catch (error) {
        if (isGivenUpError(error)) handled.skipped.add(id);
        else if (uncertainStepsIn(error) !== null) uncertain += 1;
        else if (codeOf(error) !== "WORKFLOW_NOT_FOUND") errors.push(textOf(error));
      }
      answered += 1;
      onProgress?.({ count: answered, total: handled.tried.size + ids.length });
    }
  };
  const changePage = async (): Promise<boolean> => {
    const { ids, isCut } = await listTargets(flows, query, bulk, handled, hasTime);
    await Promise.all(Array.from({ length: CONCURRENCY }, () => work(ids)));
    return isCut || ids.length > 0;
  };
  let hasMore = await changePage();
  if (isFollowed) while (hasMore && hasTime()) hasMore = await changePage();
  const givenUp = handled.skipped.size;
  const skipped = givenUp + uncertain;
  const effect = [
    `${counted(count, "run")} ${bulk.verb}`,
    givenUp > 0 ? `${givenUp} skipped: the actor no longer waits` : "",
    uncertain > 0 ? `${uncertain} skipped: an uncertain step could take effect twice, so check and retry each run` : "",
    errors.length > 0 ? `${errors.length} could not be (${errors[0]})` : "",
    hasMore ? "more runs match: repeat the action" : "",
  ];
  const reasons = { ...(givenUp > 0 && { GIVEN_UP: givenUp }), ...(uncertain > 0 && { UNCERTAIN: uncertain }) };
  const skips = skipped > 0 && { skipped, reasons };
  return { effect: effect.filter(Boolean).join("; "), count, ...skips, failed: errors.length, hasMore };
}
