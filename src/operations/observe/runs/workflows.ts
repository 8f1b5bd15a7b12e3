/** The runs of workflows. */
import type { RunStatus } from "../../../../machines/workflows/lifecycles.js";
import { WrongStateError } from "../../../base/errors.js";
import type { RunQuery } from "../../../workflows/state/state-manager.js";
import { RUN_FILTER } from "./bulk-runs.js";
import { mapped, readWindow, tally, windowOf } from "../lists.js";
import { type Checked, param, present, WINDOW } from "../params.js";
import { keyNotices, retryWarning } from "./retry-warning.js";
import { loadPicture, RUN_STATUSES, type RunPicture, SETTLEMENTS, STEP_STATUSES, withActions } from "./run-picture.js";
import { reading, serviceAction, type Source } from "../source.js";
import { keptUnhandledRuns, RUN_KEPT_MS, SHOW } from "./unhandled-runs.js";
import { signedBy } from "../words.js";

/** The latest runs that are counted by status. */
const COUNTED_MAX = 1_000;
/** How long a run is kept for each of its steps and versions. */
const STEP_KEPT_MS = 1;

const RUNS = { ...RUN_FILTER, ...SHOW, ...WINDOW };

/** `step` selects one, and `status` filters the steps. `limit` is that of both the steps and the events. */
const RUN = {
  id: param.text,
  step: param.optional(param.text, ""),
  status: param.optional(param.oneOf(STEP_STATUSES)),
  eventOffset: WINDOW.offset,
  ...WINDOW,
};

export const RUN_READINGS = {
  /** The latest first. `isPartial`: there may be older runs than those that `counts` are of. `show` replaces the filter. */
  runs: reading(RUNS, async (source, { status, show, offset, limit, ...filter }) => {
    const { runs, memo } = source;
    const [scope, range] = [present(filter), { offset, limit }];
    const list = (query: RunQuery, counted = 0) =>
      memo.get(
        ["runs", query],
        async () => (await runs()).list(query),
        ({ length }) => RUN_KEPT_MS * Math.max(length, counted),
      );
    const latest = await list({ ...scope, limit: COUNTED_MAX });
    const isPartial = latest.length === COUNTED_MAX;
    const readPage = async () => {
      if (show !== undefined) {
        const unhandled = await keptUnhandledRuns(source);
        return { ...windowOf(unhandled.items, range), isCut: unhandled.isPartial };
      }
      if (isPartial)
        return await readWindow(range, (part) => list({ ...scope, ...part, ...present({ status }) }, COUNTED_MAX));
      return windowOf(
        latest.filter((run) => run.status === (status ?? run.status)),
        range,
      );
    };
    const window = await readPage();
    return {
      ...mapped(window, withActions),
      isPartial,
      counts: tally(
        RUN_STATUSES,
        latest.map((run) => run.status),
      ),
    };
  }),

  /** `nowMs` is when the run was loaded. */
  run: reading(RUN, async ({ endpoint, runs, memo }, wanted) => {
    const { picture, nowMs } = await memo.get(
      ["run", wanted.id],
      async () => ({ picture: await loadPicture(await runs(), wanted.id), nowMs: endpoint.clock.wallNow() }),
      (loaded) => STEP_KEPT_MS * loaded.picture.size,
    );
    return { ...partOf(picture, wanted), nowMs };
  }),

  /** What an operator should know before `run.retry`. */
  runRetry: reading({ id: param.text, step: param.optional(param.text) }, async ({ runs }, { id, step }) => {
    return retryWarning(await runs(), id, step);
  }),
};

function partOf(picture: RunPicture, { step, status, offset, eventOffset, limit }: Checked<typeof RUN>) {
  return {
    ...picture.summary,
    graph: picture.graph(step),
    steps: mapped(windowOf(picture.steps(step, status), { offset, limit }), (each) => picture.row(each)),
    events: windowOf(picture.events(step), { offset: eventOffset, limit }),
    selected: picture.detail(step),
  };
}

const TARGET = { id: param.text, step: param.optional(param.text), reason: param.optional(param.text) };
const RETRY = { ...TARGET, force: param.optional(param.flag), keepKeys: param.optional(param.flag) };

type Target = Checked<typeof TARGET>;

export const RUN_ACTIONS = {
  "run.hold": serviceAction(TARGET, {
    check: statusOf,
    async run({ runs }, target, who) {
      await (await runs()).pause(target.id, signed(target, "step", who));
      return { effect: `${nameOf(target)} is held` };
    },
  }),

  "run.release": serviceAction(TARGET, {
    check: statusOf,
    async run({ runs }, target, who) {
      await (await runs()).resume(target.id, signed(target, "step", who));
      return { effect: `${nameOf(target)} is released` };
    },
  }),

  "run.retry": serviceAction(RETRY, {
    check: (source, target) => statusOf(source, target),
    async run({ runs }, { force = false, keepKeys = false, ...target }, who) {
      // The name of a mapped step's element may contain a comma.
      const from = target.step?.split(/,(?![^[]*\])/);
      const options = { ...signedBy(who, target.reason), ...present({ from }), force, keepKeys };
      const { reset, kept, ...keys } = await (await runs()).rerun(target.id, options);
      const effect = `${nameOf(target)} runs again (steps reset: ${reset.length}, kept: ${kept.length})`;
      return { effect: [effect, ...keyNotices(keys)].join("; ") };
    },
  }),

  "run.signal": serviceAction(
    { ...TARGET, name: param.text, value: param.json },
    {
      check: (source, target) => statusOf(source, target),
      async run({ runs }, { name, value, ...target }, who) {
        await (await runs()).signal(target.id, name, value, signed(target, "step", who));
        return { effect: `signal ${name} was sent to ${nameOf(target)}` };
      },
    },
  ),

  "run.settle": serviceAction(
    { ...TARGET, step: param.text, status: param.oneOf(SETTLEMENTS), result: param.json },
    {
      async check({ runs }, { id, step, status }) {
        const { settlements = SETTLEMENTS } = (await loadPicture(await runs(), id)).detail(step) ?? {};
        if (!settlements.includes(status))
          throw new WrongStateError(`step ${step} of run ${id} cannot be settled as ${status}`);
      },
      async run({ runs }, { id, step, status, result, reason }, who) {
        const update = { status, ...(status === "completed" && { result }), ...signedBy(who, reason) };
        await (await runs()).updateStep(id, step, update);
        return { effect: `step ${step} of run ${id} is settled as ${status}` };
      },
    },
  ),

  "run.delete": serviceAction(
    { id: TARGET.id, reason: TARGET.reason },
    {
      check: (source, target) => statusOf(source, target),
      async run({ runs }, { id }) {
        if (await (await runs()).delete(id)) return { effect: `run ${id} is deleted` };
        throw new WrongStateError(`there is no run ${id}`);
      },
    },
  ),

  "run.retryUndo": serviceAction(TARGET, {
    check: statusOf,
    async run({ runs }, { id, reason }, by) {
      await (await runs()).retryUndo(id, signedBy(by, reason));
      return { effect: `the failed undo step of run ${id} runs again` };
    },
  }),

  "run.cancel": serviceAction(TARGET, {
    async check(source, target) {
      if ((await statusOf(source, target)) === "cancelled")
        throw new WrongStateError(`cannot cancel run ${target.id}: it is cancelled already`);
    },
    async run({ runs }, target, who) {
      await (await runs()).cancel(target.id, signed(target, "branch", who));
      return { effect: `${nameOf(target)} is cancelled; running attempts may finish` };
    },
  }),
};

async function statusOf({ runs }: Source, { id }: { readonly id: string }): Promise<RunStatus | undefined> {
  const [run] = await (await runs()).list({ ids: [id] });
  return run?.status;
}

function signed({ step, reason }: Target, stepAs: "step" | "branch", by: string) {
  return { by, ...(step !== undefined && { [stepAs]: step }), ...(reason !== undefined && { reason }) };
}

function nameOf({ id, step }: Target): string {
  return step === undefined ? `run ${id}` : `step ${step} of run ${id}`;
}
