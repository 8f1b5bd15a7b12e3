/** What an operator does through one replica: the remedies that the manual advises, and looks at the settings. */
import { setTimeout as sleep } from "node:timers/promises";
import { sharedNowMs } from "../records.js";
import { TICK } from "./application.js";
import { type Caller, codeOf } from "./caller.js";
import { DAY_MS, pick, RELEASES } from "./plan.js";
import { checkout, payment, shipping } from "./purchase.js";
import { type Action, PAUSED_TYPE } from "./records.js";
import { OVERLOAD } from "./loads/task-load.js";

/** An interval that no release has. */
const DECLARED_MS = 5_000;
const RERUNS_MAX = 20;
const REDRIVE_TRIES = 5;
const REDRIVE_PAUSE_MS = 500;

interface Procedure {
  /** Chooses the target. Without one, nothing is done. */
  readonly choose?: (caller: Caller) => Promise<string | undefined>;
  readonly act: (caller: Caller, target: string) => Promise<unknown>;
}

const PROCEDURES: Readonly<Record<Action, Procedure>> = {
  retryAll: { act: retryAll },
  resumeAll: { act: ({ app, purchase }) => app.actors.of(purchase).resumeMany({ status: "paused" }) },
  cancelTask: {
    choose: async ({ app, random }) => {
      const type = pick(random, ["job", payment.name]);
      const tasks = await app.tasks.list({ type, state: pick(random, ["running", "waiting", "limited"] as const) });
      return pick(random, tasks)?.id;
    },
    act: ({ app }, id) => app.tasks.cancel(id),
  },
  deleteActor: {
    choose: async ({ app, purchase, random }) => {
      const state = pick(random, ["task", "taskBare", "run", "runBare"] as const);
      return pick(random, await app.actors.of(purchase).list({ state }))?.id;
    },
    act: ({ app, purchase }, id) => app.actors.of(purchase).delete(id),
  },
  pauseType: { act: ({ app }) => app.tasks.pause(PAUSED_TYPE) },
  resumeType: { act: ({ app }) => app.tasks.resume(PAUSED_TYPE) },
  declareSchedule: {
    choose: async () => String(DECLARED_MS),
    act: ({ app }) => app.schedules.declare(TICK, { everyMs: DECLARED_MS, task: { type: TICK } }),
  },
  removeSchedule: { act: ({ app }) => app.schedules.remove(TICK) },
};

/** An action that the library rejects has no record `operated`, and may or may not have had its effect. */
export async function operate(caller: Caller, action: Action): Promise<void> {
  const { choose = async () => "", act } = PROCEDURES[action];
  await acceptRejection(caller, async () => {
    const target = await choose(caller);
    if (target === undefined) return;
    const calledMs = sharedNowMs();
    caller.journal.write({ type: "operating", action, target });
    await act(caller, target);
    caller.journal.write({ type: "operated", action, target, calledMs });
  });
}

async function retryAll(caller: Caller): Promise<void> {
  await redriveAll(caller);
  await rerunFailed(caller, shipping.definition.name);
  await rerunFailed(caller, checkout.definition.name);
}

/** A full root takes only some dead tasks at a time, and its error advises to try again later. */
async function redriveAll({ app }: Caller): Promise<unknown> {
  for (let tries = 1; ; tries++) {
    try {
      return await app.tasks.redriveMany();
    } catch (error) {
      if (codeOf(error) !== "TOO_MANY_TASKS" || tries === REDRIVE_TRIES) throw error;
    }
    await sleep(REDRIVE_PAUSE_MS);
  }
}

async function rerunFailed(caller: Caller, name: string): Promise<void> {
  const { workflows } = caller.app;
  const failed = await workflows.list({ name, status: "failed", limit: 1_000 });
  // The oldest runs for which an actor waits must get their turn, however many newer ones have failed.
  const chosen = failed.filter(({ hold }, place) => place < RERUNS_MAX || hold !== undefined);
  for (const { id } of chosen) await acceptRejection(caller, () => workflows.rerun(id));
}

async function acceptRejection({ journal }: Caller, call: () => Promise<unknown>): Promise<void> {
  try {
    await call();
  } catch (error) {
    if (codeOf(error) === "") throw error;
    journal.write({ type: "rejected", code: codeOf(error) });
  }
}

/** Records which release's schedule and size limit apply. */
export async function lookAtSettings(caller: Caller): Promise<void> {
  const { app, journal } = caller;
  const calledMs = sharedNowMs();
  const schedule = await caller.repeat(() => app.schedules.get(TICK));
  const everyMs = schedule !== null && "everyMs" in schedule.timing ? schedule.timing.everyMs : null;
  journal.write({ type: "sawSchedule", everyMs, calledMs });
  await caller.unless(OVERLOAD, async () => {
    journal.write({ type: "sawLimit", valueBytesMax: await findLimit(caller), calledMs });
  });
}

async function findLimit({ app }: Caller): Promise<number | null> {
  for (const { valueBytesMax } of RELEASES) {
    const input = "x".repeat(valueBytesMax + 500);
    try {
      await app.tasks.create({ type: "probe", input, delayMs: DAY_MS, replace: { key: "probe" } });
    } catch (error) {
      if (codeOf(error) === "TOO_LARGE") return valueBytesMax;
      throw error;
    }
  }
  return null;
}
