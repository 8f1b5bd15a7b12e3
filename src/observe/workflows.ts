/** The runs of workflows. */
import { type Checked, param } from "./params.js";
import { action } from "./source.js";

const TARGET = { id: param.text, step: param.optional(param.text), reason: param.optional(param.text) };

type Target = Checked<typeof TARGET>;

export const RUN_ACTIONS = {
  "run.hold": action(TARGET, async ({ runs }, target, who) => {
    await (await runs()).pause(target.id, signed(target, "step", who));
    return { effect: `${nameOf(target)} is held` };
  }),

  "run.release": action(TARGET, async ({ runs }, target, who) => {
    await (await runs()).resume(target.id, signed(target, "step", who));
    return { effect: `${nameOf(target)} is released` };
  }),

  "run.retry": action(TARGET, async ({ runs }, target, who) => {
    await (await runs()).rerun(target.id, signed(target, "from", who));
    return { effect: `${nameOf(target)} runs again` };
  }),

  "run.cancel": action(TARGET, async ({ runs }, target, who) => {
    await (await runs()).cancel(target.id, signed(target, "branch", who));
    return { effect: `${nameOf(target)} is cancelled` };
  }),
};

function signed({ step, reason }: Target, stepAs: "step" | "from" | "branch", by: string) {
  return { by, ...(step !== undefined && { [stepAs]: step }), ...(reason !== undefined && { reason }) };
}

function nameOf({ id, step }: Target): string {
  return step === undefined ? `run ${id}` : `step ${step} of run ${id}`;
}
