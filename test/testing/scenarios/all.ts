/** All scenarios, and how to run them on one application. */
import type { AppOptions } from "../../../src/app.js";
import { testApp, type TestApp } from "../../../src/testing/index.js";
import { recorder } from "../../app/shop.js";
import { ACTOR_SCENARIOS } from "./actors.js";
import { LONG_UNIT_MS, type Scenario, type Setup } from "./scenario.js";
import { SCHEDULE_SCENARIOS } from "./schedules.js";
import { TASK_SCENARIOS } from "./tasks.js";
import { WORKFLOW_SCENARIOS } from "./workflows.js";

export const SCENARIOS = [...ACTOR_SCENARIOS, ...TASK_SCENARIOS, ...WORKFLOW_SCENARIOS, ...SCHEDULE_SCENARIOS];

export function optionsOf(setups: readonly Setup[], settings: Partial<AppOptions> = {}): Omit<AppOptions, "storage"> {
  const executors = Object.fromEntries(setups.flatMap((setup) => Object.entries(setup.executors ?? {})));
  return {
    name: "shop",
    logger: recorder().logger,
    // With long units, the results would be deleted before they are read.
    parts: { services: { tasks: { endedMs: 1_000 * LONG_UNIT_MS } } },
    ...settings,
    actors: setups.flatMap(({ actors = [] }) => actors),
    tasks: Object.fromEntries(setups.flatMap(({ tasks = {} }) => Object.entries(tasks))),
    workflows: { ...settings.workflows, executors },
  };
}

/** Returns what the scenario's observer sees after 50 units. */
export async function underTestApp({ setUp, settings }: Scenario, unit: number): Promise<unknown> {
  const setup = setUp({
    get app() {
      return app;
    },
    unit,
    nowMs: () => app.nowMs,
    elapse: (units) => app.pass(units * unit),
  });
  await using app: TestApp = await testApp(optionsOf([setup], settings?.(unit)));
  const observe = await setup.start();
  if (app.health.ready) await app.pass(50 * unit);
  return await observe();
}
