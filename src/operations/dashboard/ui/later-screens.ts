/** The screens whose script the page loads only when a user opens one. That keeps the first load small. */
export { MachineSequenceScreen } from "./screens/machine-sequence.js";
export { RunScreen } from "./screens/run.js";
export { SchedulesScreen } from "./screens/schedules.js";
export { TaskScreen, TasksScreen } from "./screens/tasks.js";
export { WorkflowsScreen } from "./screens/workflows.js";
export { GroupScreen, WorkstreamsScreen } from "./screens/workstreams.js";
