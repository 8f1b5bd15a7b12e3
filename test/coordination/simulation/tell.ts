/** What happened with one seed, for people. */
import { FailoverRun } from "../../log/simulation/failover-run.js";
import { LogRun } from "../../log/simulation/log-run.js";
import { extentOf, scenarioOf } from "./extent.js";
import { runScenario } from "./scenarios/scenarios.js";
import { ServicesRun } from "./services-run.js";

const LINES_MAX = 80;

export async function tellServices(seed: number): Promise<{ readonly text: string; readonly isGood: boolean }> {
  const logRun = new LogRun(seed);
  const log = await logRun.run(extentOf(seed).logFaultsMs);
  const run = new ServicesRun(seed);
  const services = await run.run();
  const index = scenarioOf(seed);
  const scenario = index === null ? null : (await runScenario(seed, index)).broken;
  const failoverRun = new FailoverRun(seed);
  const failover = extentOf(seed).hasAllServices ? await failoverRun.run() : null;
  const isGood = failover === null && scenario === null && log.broken === null && services.broken === null;
  const told = `the log: ${log.broken ?? "broke nothing"}\nthe services: ${services.broken ?? "broke nothing"}\nthe scenario: ${scenario ?? "broke nothing"}`;
  const counts = `${services.operations} operations, ${services.terms} terms, ${services.faults} faults`;
  const failed = [...(log.broken === null ? [] : [logRun]), ...(services.broken === null ? [] : [run])];
  const journal = (isGood ? [run] : failed).flatMap((part) => part.journal.slice(-LINES_MAX));
  if (failover !== null) journal.push(...failoverRun.journal, `the replicas: ${failover}`);
  return { isGood, text: [`seed ${seed}`, ...journal, told, counts].join("\n") };
}
