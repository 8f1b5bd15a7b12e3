/**
 * Two managers' machines list a child for each job that they are given: one at the root, and one in another process. The
 * machines run on timers, and send each other numbered events. `job-machines.ts` has the machines.
 */
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawMostlyCalmConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import { drawLoad, type Load, offer, perSecond } from "../load.js";
import type { Measures } from "../measures.js";
import { wholeBetween } from "../ranges.js";
import { type JobOptions, managerOptionsOf, MANAGERS } from "./job-machines.js";
import { MachineRecords } from "./machine-records.js";

export interface MachinesProgram extends JobOptions {
  readonly kind: "machines";
  readonly load: Load;
  readonly conditions: Conditions;
}

const CALL_TIMEOUT_MS = 10_000;
/** Beyond a job's own timers: for its start, a restart and its last events. */
const ENDED_WITHIN_MS = 10_000;

export function drawMachines(dice: Dice): MachinesProgram {
  const load = drawLoad(dice, wholeBetween(dice, 6, 30), wholeBetween(dice, 1_000, 15_000));
  const ticks = wholeBetween(dice, 2, 5);
  const burst = wholeBetween(dice, 2, 5);
  const bytesPerSecond = perSecond(load) * ticks * burst * 500;
  const processes = ["root", "site"];
  const demand = { forMs: load.forMs, timeoutMs: CALL_TIMEOUT_MS, bytesPerSecond, processes, hasStorage: false };
  return {
    kind: "machines",
    ids: dice.chance(0.5) ? load.count : wholeBetween(dice, 2, 5),
    ticks,
    tickMs: wholeBetween(dice, 50, 2_000),
    burst,
    reportMs: wholeBetween(dice, 50, 2_000),
    crashesOneIn: dice.chance(0.5) ? wholeBetween(dice, 2, 6) : null,
    load,
    conditions: drawMostlyCalmConditions(dice, demand),
  };
}

export async function runMachines(deployment: Deployment, program: MachinesProgram): Promise<Measures> {
  const { api, world } = deployment;
  const { load, ticks, tickMs, reportMs, conditions } = program;
  const records = new MachineRecords(world.clock);
  deployment.add("root", { node: () => managerOptionsOf(api, program, records, MANAGERS[0]) });
  deployment.add("site", { node: () => managerOptionsOf(api, program, records, MANAGERS[1]) });
  deployment.add("web", { node: () => ({ path: "shop.web" }) });
  await deployment.start();
  const applied = applyConditions(deployment, conditions);

  const requests = offer(deployment, load, (job) => {
    const manager = api.machineAt(world.node("web"), job % 2 === 0 ? MANAGERS[0] : MANAGERS[1]);
    return manager.send({ type: "open", job }, { timeoutMs: CALL_TIMEOUT_MS });
  });
  const answers = await deployment.settle(requests, load.forMs + CALL_TIMEOUT_MS);
  if (conditions.setbacks.length > 0) await applied.recover();
  await world.run(2 * (ticks * tickMs + reportMs) + ENDED_WITHIN_MS);
  return { answers: { kind: "answers", count: answers.length, of: load.count }, ...records.measures(load.count) };
}
