/** The workloads of the benchmark `growth`, by the part that selects them. */
import { ACTORS } from "./actors.js";
import { CALLS } from "./calls.js";
import { COORDINATION } from "./coordination.js";
import { MACHINES } from "./machines.js";
import { SCHEDULES } from "./schedules.js";
import { TASKS } from "./tasks.js";
import { WORKFLOWS } from "./workflows.js";
import type { Workload } from "./workload.js";

export const BY_PART: Readonly<Record<string, readonly Workload[]>> = {
  calls: CALLS,
  machines: MACHINES,
  actors: ACTORS,
  tasks: TASKS,
  schedules: SCHEDULES,
  workflows: WORKFLOWS,
  coordination: COORDINATION,
};

export const WORKLOADS: readonly Workload[] = Object.values(BY_PART).flat();

/** The case of the reading that divides an item's cost at the large size by its cost at the small size. */
export const GROWTH = "growth at ten times as many";
