/** The public subpath `fractal-tree/services`: what processes of one tree agree on. */
export { barriers } from "./services/barriers/barriers.js";
export { elections } from "./services/elections/elections.js";
export { readGuarded, writeGuarded } from "./services/guards/file.js";
export { guardRequests, TOKEN_HEADER } from "./services/guards/http.js";
export { GUARD_TABLE, guardTable, guardTransaction } from "./services/guards/postgres.js";
export { hosting } from "./services/host/hosting.js";
export { hostStatus } from "./services/client/host-status.js";
export { locks } from "./services/locks/locks.js";
export { useMachine } from "./services/client/machine-service.js";
export { replicas } from "./services/replicas/replicas.js";
export { schedules } from "./services/schedules/schedules.js";
export { singleton } from "./services/elections/singleton.js";
export { stores } from "./services/store/store.js";
export { task, taskFailureOf } from "./services/tasks/task-definition.js";
export { tasks } from "./services/tasks/tasks.js";
export { parseTemplate } from "./services/workstreams/template.js";
export { workstreams } from "./services/workstreams/workstreams.js";
export type { ArriveOptions, Barrier, Barriers, Passage } from "./services/barriers/barriers.js";
export type { Elections, Leadership, NodeElectOptions } from "./services/elections/elections.js";
export type { GuardRequestsOptions, RequestLike, ResponseLike } from "./services/guards/http.js";
export type { GuardTableOptions, SqlClient } from "./services/guards/postgres.js";
export type { HostStatus } from "./services/host/host-contract.js";
export type { Hosting } from "./services/host/hosting.js";
export type { HostingOptions } from "./services/host/hosting-options.js";
export type { HeldLock } from "./services/locks/held-lock.js";
export type { AcquireOptions, Lockable, Locks } from "./services/locks/locks.js";
export type { HostWaitOptions } from "./services/client/client.js";
export type { ServiceOptions } from "./services/client/per-host.js";
export type { MachineService } from "./services/client/machine-service.js";
export type { ReplicaOfTree, ReplicaOfTreeOptions, Replicas } from "./services/replicas/replicas.js";
export type { ScheduledRunOptions, WorkflowStarter } from "./services/schedules/runs.js";
export type {
  ScheduleOptions,
  SchedulePolicies,
  ScheduleTargetOptions,
  ScheduleTimingOptions,
} from "./services/schedules/schedule-options.js";
export type {
  Schedule,
  ScheduleGetOptions,
  ScheduleListOptions,
  Schedules,
  SchedulesClientOptions,
} from "./services/schedules/schedules.js";
export type {
  MissedPolicy,
  OverlapPolicy,
  SchedulesOptions,
  ScheduleSummary,
  ScheduleTiming,
  TickRecord,
} from "../machines/schedules/requests.js";
export type { Singleton, SingletonOptions } from "./services/elections/singleton.js";
export type {
  PutOptions,
  Store,
  StoreDecided,
  StoreHistory,
  StoreList,
  StoreListOptions,
  StoreTransaction,
  StoreWatchOptions,
} from "./services/store/store-api.js";
export type {
  DeclaredFailure,
  DeclaredTask,
  DeclaredTaskOptions,
  TaskDefaults,
  TaskDefinition,
} from "./services/tasks/task-definition.js";
export type { CancelTaskOptions, RedriveOptions, TaskActionOptions, TaskDetails } from "./services/tasks/task-api.js";
export type { TaskRateLimit, TaskRetry } from "./services/tasks/task-policies.js";
export type { StoredError } from "../machines/state/stored-error.js";
export type { ClaimedTask, FailTaskOptions, RunningTask } from "./services/tasks/claimed-task.js";
export type { TypedEntry, TypedStore, TypedVersion } from "./services/store/typed-store.js";
export type { Blocker, BlockerOptions, OpenBlocker, Severity } from "./services/tasks/task-blockers.js";
export type { TaskOptions, WorkOptions } from "./services/tasks/task-options.js";
export type {
  ListOptions,
  QueueListOptions,
  RedriveResult,
  TaskListOptions,
  TaskSelection,
} from "./services/tasks/task-lists.js";
export type { TrailOptions } from "./services/tasks/task-trail.js";
export type { NextTaskOptions, TaskHandler, TaskWorker } from "./services/tasks/task-worker.js";
export type { Witness, WitnessOptions, WitnessSink } from "./services/tasks/task-witness.js";
export type { Task, Tasks } from "./services/tasks/tasks.js";
export type { LockDescription, LockMode, LocksOptions, WantedLock } from "../machines/locks/requests.js";
export type {
  BarrierDescription,
  BarrierOptions,
  BarriersOptions,
  BreakReason,
} from "../machines/barriers/requests.js";
export type { ElectionCandidate, ElectionLeader, ElectionsOptions } from "../machines/elections/requests.js";
export type {
  StoreCompare,
  StoreHealth,
  StoreOperation,
  StoreOptions,
  StoreResult,
  StoreVersion,
} from "../machines/store/requests.js";
export type { Capabilities, LabelValue, Need, NeedRange, Needs } from "../machines/tasks/fitting.js";
export type {
  ClaimStats,
  PausedType,
  TaskDescription,
  TaskFailure,
  TaskQueue,
  TasksStats,
  TaskSummary,
  TrailEntry,
  WorkerDescription,
} from "../machines/tasks/descriptions.js";
export type { Debounce, Replace, TaskLimit, TasksOptions } from "../machines/tasks/requests.js";
export type { TaskState } from "../machines/tasks/task.js";
export type { Convergence, WorkstreamGroup } from "./services/workstreams/group-api.js";
export type { CancelGroupOptions, RetryMergeOptions } from "./services/workstreams/group-api.js";
export type { GroupOptions, WorkstreamOptions } from "./services/workstreams/group-options.js";
export type {
  FileLock,
  ResourceGrant,
  RunningWorkstream,
  SendOptions,
  WorkstreamHandler,
} from "./services/workstreams/running-workstream.js";
export type { SharedState, StateChange } from "./services/workstreams/shared-state.js";
export type { WorkstreamWaitOptions } from "./services/workstreams/waiting.js";
export type { Workstreams, WorkstreamWorker, WorkstreamWorkOptions } from "./services/workstreams/workstreams.js";
export type { FileConflict } from "../machines/workstreams/file-changes.js";
export type {
  Amounts,
  Contender,
  Contention,
  GroupEvent,
  GroupSettings,
  GroupStatus,
  GroupSummary,
  GuardianQuery,
  WorkstreamMessage,
  WorkstreamsOptions,
  WorkstreamStatus,
} from "../machines/workstreams/requests.js";
export type { WorkstreamState } from "../machines/workstreams/workstream.js";
