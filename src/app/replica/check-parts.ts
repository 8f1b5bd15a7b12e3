/** Finds a wrong option of the parts before anything is written, with the parts' own checks and nodes that never start. */
import { resolveOptions as resolveHostOptions } from "../../actors/cluster/hosting/host.js";
import { InvalidOptionError } from "../../base/errors.js";
import { memoryLog } from "../../log/memory-log.js";
import type { Node } from "../../node-api/node.js";
import { callable, record } from "../../base/option-checks.js";
import type { WorkflowStarter } from "../../schedules/runs.js";
import { scheduleName, type ScheduleOptions, toSpec } from "../../schedules/schedule-options.js";
import { toWorkerWish } from "../../tasks/task-options.js";
import { memoryTransport } from "../../tree/transport/memory.js";
import { isDeclaredWorkflow } from "../../workflows/declarations/builder.js";
import { checkWorkflow } from "../../workflows/definition/definition-checks.js";
import { checkName } from "../../workflows/definition/json.js";
import { resolveOptions as resolveWorkflowOptions } from "../../workflows/orchestration/options.js";
import { createMember, createRoot } from "./nodes.js";
import { type ResolvedAppOptions, workOptionsOf } from "../options/options.js";
import { runtimeOf } from "../../node-api/runtime-of.js";

/** @throws InvalidOptionError, InvalidPathError, DependencyError */
export async function checkParts(options: ResolvedAppOptions): Promise<void> {
  const { tasks = {}, schedules = {}, parts } = options;
  const unmeasured = { ...options, telemetry: undefined };
  const storage = { transport: memoryTransport(), log: memoryLog() };
  // A standby would otherwise find this only when it takes over.
  createRoot(unmeasured, storage);
  const member = createMember(unmeasured, storage);
  resolveHostOptions(parts.actors ?? {}, runtimeOf(member));
  if (Object.keys(tasks).length > 0) toWorkerWish(tasks, workOptionsOf(options), options.name);
  checkWorkflows(options, member);
  for (const [name, schedule] of Object.entries(schedules)) await checkSchedule(name, schedule, options);
}

function checkWorkflows({ workflows = {} }: ResolvedAppOptions, member: Node): void {
  const { definitions = [], ...options } = workflows;
  const { executors } = resolveWorkflowOptions(member, options);
  for (const [type, executor] of Object.entries(record("workflows.executors", executors)))
    callable(`workflows.executors.${type}`, executor);
  for (const [index, given] of definitions.entries()) {
    const { name } = checkWorkflow(isDeclaredWorkflow(given) ? given.definition : given);
    checkName(`workflows.definitions[${index}].name`, name as string);
  }
}

/** Whether a workflow of some name is defined shows only when the schedule is declared. */
const CHECKER: Pick<WorkflowStarter, "check"> = { check: (workflow) => Promise.resolve(checkWorkflow(workflow)) };

async function checkSchedule(name: string, schedule: ScheduleOptions, options: ResolvedAppOptions): Promise<void> {
  const option = `schedules.${scheduleName("the name of a schedule", name)}`;
  if (record(option, schedule).workflow !== undefined && options.workflows === undefined)
    throw new InvalidOptionError("workflows", undefined, `given, because ${option} starts a workflow`);
  const context = { nowMs: options.clock.wallNow(), workflows: CHECKER as WorkflowStarter, group: "default" };
  try {
    await toSpec(name, schedule, context);
  } catch (error) {
    if (!(error instanceof InvalidOptionError)) throw error;
    throw new InvalidOptionError(`${option}.${error.option}`, error.value, error.rule, error.problem);
  }
}
