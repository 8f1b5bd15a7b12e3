/** Runs the seeds that it is sent, one at a time: a log by itself, and the services on one. */
import { FailoverRun } from "../../log/simulation/failover-run.js";
import { LogRun } from "../../log/simulation/log-run.js";
import type { SeedOrder, SeedReport } from "../../simulation/seed-worker.js";
import { extentOf, scenarioOf } from "./extent.js";
import { runScenario } from "./scenarios/scenarios.js";
import { ServicesRun } from "./services-run.js";

/** What nobody caught, and the runtime tells as a warning. */
let complaint: string | null = null;
/** Simulated users may keep a lock beyond the time that their stopping node has. */
const OVERDUE_STOP = /^the hook (?:host|services) at \S+ failed: its end did not happen/;
process.removeAllListeners("warning");
process.on("warning", ({ message }) => (complaint ??= OVERDUE_STOP.test(message) ? null : message));

const NOT_RUN = { broken: null, steps: 0, decisions: 0, operations: 0, terms: 0, recoveryMs: 0 };

async function run({ seed }: SeedOrder): Promise<SeedReport> {
  complaint = null;
  const { logFaultsMs, faultsMs, hasAllServices } = extentOf(seed);
  const log = logFaultsMs > 0 ? await new LogRun(seed).run(logFaultsMs) : NOT_RUN;
  const services = log.broken === null && faultsMs > 0 ? await new ServicesRun(seed).run() : NOT_RUN;
  const index = scenarioOf(seed);
  const scenario = index === null ? NOT_RUN : await runScenario(seed, index);
  const failover = hasAllServices ? await new FailoverRun(seed).run() : null;
  const broken = [log.broken, failover, services.broken, scenario.broken, complaint].flatMap((what) =>
    what === null ? [] : [{ invariant: "agreement", what, atMs: 0 }],
  );
  return {
    seed,
    broken,
    steps: log.steps + services.steps + scenario.steps,
    nodes: 0,
    calls: log.decisions + services.operations,
    handovers: log.terms + services.terms,
    recoveryMs: Math.max(log.recoveryMs, services.recoveryMs),
  };
}

process.on("message", (order: SeedOrder) => void run(order).then((report) => process.send?.(report)));
