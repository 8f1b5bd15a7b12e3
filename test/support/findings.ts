/** Runs single checks of `doctor` through a node of the test. */
import { type Finding, findingsOf } from "../../src/cli/doctor/finding.js";
import { tasksHealth } from "../../src/coordination/client/job-health.js";
import type { Endpoint } from "../../src/index.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { type CheckName, runCheck } from "../../src/operations/observe/problems/checks.js";
import { limitProblems } from "../../src/operations/observe/problems/tasks.js";
import { PATIENCE_MS } from "./patience.js";

export async function findings(node: Endpoint, check: CheckName): Promise<readonly Finding[]> {
  const { source } = new Observer(node, { timeoutMs: 2 * PATIENCE_MS });
  return (await runCheck(source, check)).flatMap(findingsOf);
}

/** Only the limits that hold up the task queue. */
export async function limitFindings(node: Endpoint): Promise<readonly Finding[]> {
  return findingsOf({ check: "tasks", problems: limitProblems(await tasksHealth(node)) });
}
