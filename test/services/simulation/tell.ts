/** What happened with one seed, for people. */
import { LogRun } from "../../log/simulation/log-run.js";
import { extentOf, scenarioOf } from "./extent.js";
import { runScenario } from "./scenarios/scenarios.js";
import { ServicesRun } from "./services-run.js";

const LINES_MAX = 80;

export async function tellServices(seed: number): Promise<{ readonly text: string; readonly isGood: boolean }> {
  const log = await new LogRun(seed).run(extentOf(seed).logFaultsMs);
  const run = new ServicesRun(seed);
  const services = await run.run();
  const index = scenarioOf(seed);
  const scenario = index === null ? null : (await runScenario(seed, index)).broken;
  const isGood = scenario === null && log.broken === null && services.broken === null;
  const told = `the log: ${log.broken ?? "broke nothing"}\nthe services: ${services.broken ?? "broke nothing"}\nthe scenario: ${scenario ?? "broke nothing"}`;
  const counts = `${services.operations} operations, ${services.terms} terms, ${services.faults} faults`;
  return { isGood, text: `seed ${seed}\n${run.journal.slice(-LINES_MAX).join("\n")}\n${told}\n${counts}` };
}
