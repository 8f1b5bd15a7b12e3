/** Retries or cancels all workflow runs that match a filter. */
import { InvalidOptionError } from "../errors.js";
import { codeOf, textOf } from "../mishaps.js";
import type { Workflows } from "../workflows/api.js";
import type { RunQuery } from "../workflows/state/state-manager.js";
import { type Checked, param } from "./params.js";
import { RUN_STATUSES } from "./run-picture.js";
import { serviceAction, type Source } from "./source.js";
import { counted, signedBy } from "./words.js";

export const RUN_FILTER = {
  status: param.optional(param.oneOf(RUN_STATUSES)),
  name: param.optional(param.text),
  tag: param.optional(param.text),
  waitsFor: param.optional(param.text),
  parent: param.optional(param.text),
};

type Filter = Checked<typeof RUN_FILTER>;

const BULK = { ...RUN_FILTER, reason: param.optional(param.text) };
const CANCELLABLE = ["pending", "running", "paused"] as const;

const RUNS_MAX = 10_000;
const CONCURRENCY = 8;
/** The share of the timeout after which no further run is changed, so that the answer arrives in time. */
const TIME_SHARE = 0.7;

export const BULK_RUN_ACTIONS = {
  /** A child run is retried through its parent, unless `parent` asks for the children of one run. */
  "run.retryMany": serviceAction(BULK, {
    check: (source, { status }) => checkFilter(source, status, ["failed"]),
    run(source, { reason, ...filter }, by) {
      const query = { parent: null, ...queryOf(filter), status: "failed" } as const;
      return changeAll(source, query, "retried", (flows, id) => flows.rerun(id, signedBy(by, reason)));
    },
  }),

  "run.cancelMany": serviceAction(BULK, {
    async check(source, { reason: _reason, ...filter }) {
      if (Object.keys(queryOf(filter)).length === 0)
        throw new InvalidOptionError("filter", undefined, "at least one of status, name, tag, waitsFor and parent");
      await checkFilter(source, filter.status, CANCELLABLE);
    },
    run(source, { reason, ...filter }, by) {
      const query = { status: CANCELLABLE, ...queryOf(filter) };
      return changeAll(source, query, "cancelled", (flows, id) => flows.cancel(id, signedBy(by, reason)));
    },
  }),
};

/** Without the fields that were not given. */
export function queryOf(filter: Partial<Filter>): RunQuery {
  return Object.fromEntries(Object.entries(filter).filter(([, value]) => value !== undefined));
}

async function checkFilter({ runs }: Source, status: string | undefined, allowed: readonly string[]): Promise<void> {
  if (status !== undefined) param.oneOf(allowed)("status", status);
  await (await runs()).list({ limit: 1 });
}

/** Lists the runs first, so that a run that fails again meanwhile is not changed twice. */
async function changeAll(
  { endpoint: { clock }, runs, within }: Source,
  query: RunQuery,
  verb: string,
  change: (flows: Workflows, id: string) => Promise<unknown>,
) {
  const untilMs = clock.now() + TIME_SHARE * within.timeoutMs;
  const flows = await runs();
  const ids = (await flows.list({ ...query, limit: RUNS_MAX })).map(({ id }) => id);
  const isCut = ids.length === RUNS_MAX;
  const errors: string[] = [];
  let count = 0;
  const work = async (): Promise<void> => {
    while (ids.length > 0 && clock.now() < untilMs && !within.signal.aborted) {
      try {
        await change(flows, ids.pop() as string);
        count += 1;
      } catch (error) {
        if (codeOf(error) !== "WORKFLOW_NOT_FOUND") errors.push(textOf(error));
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  const hasMore = isCut || ids.length > 0;
  const effect = [
    `${counted(count, "run")} ${verb}`,
    errors.length > 0 ? `${errors.length} could not be (${errors[0]})` : "",
    hasMore ? "more runs match: repeat the action" : "",
  ];
  return { effect: effect.filter(Boolean).join("; "), count, failed: errors.length, hasMore };
}
