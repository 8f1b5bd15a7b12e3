/** The machines and pure functions that decide what the runtime does. */
export { nextBackoffMs } from "./supervision/backoff.js";
export { barrierMachine, barrierTable } from "./barriers/barrier.js";
export { createBarriers } from "./barriers/barriers.js";
export { commandMachine, commandTable } from "./node/command.js";
export { coordinationMachine, degradedReasons } from "./node/coordination.js";
export { createElections } from "./elections/elections.js";
export { compareEpochs, formatEpoch, grantEpoch } from "./node/epoch.js";
export { forgivenStallMs } from "./node/failure-detector.js";
export { lifecycleTable } from "./state/lifecycle.js";
export { linkMachine, linkTable } from "./node/link.js";
export { candidacyMachine, candidacyTable } from "./log/candidacy.js";
export { raftRoleMachine, raftRoleTable } from "./raft/roles.js";
export { LogTables } from "./log/log-tables.js";
export { electionMachine, type ElectionEvent } from "./elections/election.js";
export { keyMachine, type KeyEvent } from "./store/key.js";
export { lockMachine, lockTable } from "./locks/lock.js";
export { createLocks } from "./locks/locks.js";
export { addToCounter, counterTotal, mapOf, mergers } from "./conflicts/mergers.js";
export { Replica } from "./conflicts/replica.js";
export { resolve } from "./conflicts/strategies.js";
export { compareClocks, mergeClocks } from "./conflicts/vector-clock.js";
export { createStore } from "./store/store.js";
export { STORE_HOST } from "./store/requests.js";
export { StoreWatches } from "./store/watches.js";
export { taskMachine, taskTable } from "./tasks/task.js";
export { createTasks } from "./tasks/tasks.js";
export { runMachine, stepMachine } from "./workflows/lifecycles.js";
export { noteRestart, restartsLeft } from "./supervision/restart-intensity.js";
export { supervisedChildMachine, supervisedChildTable } from "./supervision/supervised-child.js";
export { SteadyMap } from "./state/steady-map.js";
export { Supervisor } from "./supervision/supervisor.js";
export { workstreamMachine, workstreamTable } from "./workstreams/workstream.js";
export { createWorkstreams } from "./workstreams/workstreams.js";
export { isComplete, isEnough, isFailure, isStarted, NO_CHILDREN, reaches } from "./node/thresholds.js";

export type { BackoffOptions } from "./supervision/backoff.js";
export type { BarrierEvent, BarrierState } from "./barriers/barrier.js";
export type {
  BarrierAnswer,
  BarrierCounts,
  BarrierDescription,
  BarrierNotice,
  BarrierOptions,
  BarrierRefusal,
  BarrierReleased,
  BarrierRequest,
  BarriersOptions,
  BreakReason,
  Gate,
} from "./barriers/requests.js";
export type { CommandEvent, CommandState, CommandStatus } from "./node/command.js";
export type {
  CoordinationContext,
  CoordinationEffect,
  CoordinationEvent,
  CoordinationInput,
  CoordinationState,
  DegradedReason,
} from "./node/coordination.js";
export type {
  ElectionAnswer,
  ElectionCandidate,
  ElectionLeader,
  ElectionNotice,
  ElectionRefusal,
  ElectionRequest,
  ElectionsOptions,
} from "./elections/requests.js";
export type { CandidacyEvent, CandidacyState } from "./log/candidacy.js";
export type { Epoch } from "./node/epoch.js";
export type { LifecycleTable } from "./state/lifecycle.js";
export type { LinkEvent, LinkState } from "./node/link.js";
export type { LockEvent, LockState } from "./locks/lock.js";
export type { LockRefusal, LockRefusalCode } from "./locks/refusals.js";
export type {
  LockAnswer,
  LockBlocker,
  LockDescription,
  LockGrant,
  LockHolder,
  LockMode,
  LockNotice,
  LockOwner,
  LockRequest,
  LocksOptions,
  LockToken,
  WantedLock,
} from "./locks/requests.js";
export type {
  AlarmChange,
  Change,
  Decision,
  Effects,
  Facts,
  LogMachine,
  Notice,
  Proposal,
  Refusal,
  Tables,
} from "./state/log-machine.js";
export type { Counter } from "./conflicts/mergers.js";
export type { ReplicaRefusal, ReplicaRefusalCode } from "./conflicts/refusals.js";
export type { Merged, ReplicaOptions } from "./conflicts/replica.js";
export type { ReplicaLegacy, ReplicaMessage, SavedReplica } from "./conflicts/replica-message.js";
export type { Conflict, ConflictStrategy, Merger, Reading, Version } from "./conflicts/strategies.js";
export type { ClockOrder, VectorClock } from "./conflicts/vector-clock.js";
export type { StoreRefusal, StoreRefusalCode } from "./store/refusals.js";
export type {
  StoreAnswer,
  StoreChanges,
  StoreCompare,
  StoreHealth,
  StoreNotice,
  StoreOperation,
  StoreOptions,
  StoreRequest,
  StoreResult,
  StoreVersion,
} from "./store/requests.js";
export type { Capabilities, LabelValue, Need, NeedRange, Needs } from "./tasks/fitting.js";
export type { TaskRefusal, TaskRefusalCode } from "./tasks/refusals.js";
export type {
  Assignment,
  TaskAnswer,
  TaskEnd,
  TaskLimit,
  TaskNotice,
  TaskRequest,
  TasksOptions,
  TaskWish,
  WorkerWish,
} from "./tasks/requests.js";
export type {
  TaskDescription,
  TaskError,
  TaskFailure,
  TasksStats,
  TaskSummary,
  TrailEntry,
  WorkerDescription,
} from "./tasks/descriptions.js";
export type { TaskEvent, TaskState } from "./tasks/task.js";
export type { AutoShutdown, ChildPlan, ExitKind, RestartType, Shutdown, Strategy } from "./supervision/child-spec.js";
export type { IntensityOptions, RestartHistory } from "./supervision/restart-intensity.js";
export type { SupervisedChild, SupervisedEvent, SupervisedState } from "./supervision/supervised-child.js";
export type {
  FailureDirective,
  SupervisedExit,
  SupervisedFailure,
  SupervisionDecision,
  SupervisorAction,
  SupervisorOptions,
} from "./supervision/supervision.js";
export type { ChildCounts, Threshold, Thresholds } from "./node/thresholds.js";
export type { WorkstreamRefusalCode } from "./workstreams/refusals.js";
export type { WorkstreamAnswer, WorkstreamNotice, WorkstreamRequest } from "./workstreams/requests.js";
export type { WorkstreamEvent, WorkstreamState } from "./workstreams/workstream.js";
