/** Retries or cancels all workflow runs that match a filter. */
import type { RunSummary } from "../../../machines/workflows/records.js";
import { InvalidOptionError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import type { Workflows } from "../../workflows/api.js";
import { isGivenUpError } from "../../workflows/held/owners.js";
import type { RunQuery } from "../../workflows/state/state-manager.js";
import { param, present } from "./params.js";
import { keyNotices } from "./retry-warning.js";
import { RUN_STATUSES } from "./run-picture.js";
import { serviceAction, type Source } from "./source.js";
import { SHOW, unhandledRuns } from "./unhandled-runs.js";
import { counted, signedBy } from "./words.js";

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
const CONCURRENCY = 8;
/** The share of the timeout after which no further run is changed, so that the answer arrives in time. */
const TIME_SHARE = 0.7;

interface BulkChange {
  readonly verb: string;
  /** Whether a run is skipped because its actor has given it up. */
  readonly skips?: (run: RunSummary) => boolean;
  readonly change: (flows: Workflows, id: string) => Promise<unknown>;
}

export const BULK_RUN_ACTIONS = {
  /** A child run is retried through its parent, unless `parent` asks for the children of one run. */
  "run.retryMany": serviceAction(
    { ...BULK, ...SHOW, keepKeys: param.optional(param.flag) },
    {
      check: (source, { status }) => checkFilter(source, status, ["failed"]),
      async run(source, { reason, show, keepKeys = false, ...filter }, by) {
        const ids = show && (await unhandledRuns(source)).items.map(({ id }) => id);
        const query = { parent: null, ...present({ ...filter, ids }), status: "failed" } as const;
        const twice: string[] = [];
        const kept: string[] = [];
        const done = await changeAll(source, query, {
          verb: "retried",
          skips: ({ isAwaited }) => isAwaited === false,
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
      const query = { status: CANCELLABLE, ...present(filter) };
      return changeAll(source, query, {
        verb: "cancelled",
        change: (flows, id) => flows.cancel(id, signedBy(by, reason)),
      });
    },
  }),
};

async function checkFilter({ runs }: Source, status: string | undefined, allowed: readonly string[]): Promise<void> {
  if (status !== undefined) param.oneOf(allowed)("status", status);
  await (await runs()).list({ limit: 1 });
}

/** Reads on past the skipped runs, which would otherwise hide the same older ones from every repetition. */
async function listTargets(flows: Workflows, query: RunQuery, { skips }: BulkChange, hasTime: () => boolean) {
  const ids = new Set<string>();
  let skipped = 0;
  for (let offset = 0; ; offset += RUNS_MAX) {
    const page = await flows.list({ ...query, offset, limit: RUNS_MAX });
    for (const run of page) {
      if (skips?.(run) === true) skipped += 1;
      else ids.add(run.id);
    }
    const isCut = page.length === RUNS_MAX;
    if (!isCut || ids.size > 0 || !hasTime()) return { ids: [...ids], skipped, isCut };
  }
}

/** Lists the runs first, so that a run that fails again meanwhile is not changed twice. */
async function changeAll({ endpoint: { clock }, runs, within }: Source, query: RunQuery, bulk: BulkChange) {
  const untilMs = clock.now() + TIME_SHARE * within.timeoutMs;
  const flows = await runs();
  const hasTime = (): boolean => clock.now() < untilMs && !within.signal.aborted;
  const { ids, isCut, ...listed } = await listTargets(flows, query, bulk, hasTime);
  let { skipped } = listed;
  const errors: string[] = [];
  let count = 0;
  const work = async (): Promise<void> => {
    while (ids.length > 0 && hasTime()) {
      try {
        await bulk.change(flows, ids.pop() as string);
        count += 1;
      } catch (error) {
        if (isGivenUpError(error)) skipped += 1;
        else if (codeOf(error) !== "WORKFLOW_NOT_FOUND") errors.push(textOf(error));
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  const hasMore = isCut || ids.length > 0;
  const effect = [
    `${counted(count, "run")} ${bulk.verb}`,
    skipped > 0 ? `${skipped} skipped: the actor no longer waits` : "",
    errors.length > 0 ? `${errors.length} could not be (${errors[0]})` : "",
    hasMore ? "more runs match: repeat the action" : "",
  ];
  const skips = skipped > 0 && { skipped, reasons: { GIVEN_UP: skipped } };
  return { effect: effect.filter(Boolean).join("; "), count, ...skips, failed: errors.length, hasMore };
}
