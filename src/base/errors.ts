/**
 * Every error that the runtime throws or rejects with. Match on `code`: it is part of the API, messages are not.
 */
import type { CommandStatus } from "../../machines/node/command.js";
import type { BarrierNotice, BreakReason } from "../../machines/barriers/requests.js";
import type { Cycle } from "../../machines/locks/deadlock.js";
import type { Refusal } from "../../machines/state/log-machine.js";
import { unquotedMessage } from "../../machines/state/quoted-data.js";
import { ADVICE } from "../../machines/state/remedies.js";
import type { StoredError } from "../../machines/state/stored-error.js";
import type { TaskEnd } from "../../machines/tasks/requests.js";
import type { GraphFault } from "../../machines/workflows/graph.js";
import type { StepError } from "../../machines/workflows/retry.js";
import type { WorkflowState } from "../../machines/workflows/views.js";
import { brandClasses } from "./brand.js";
import type { GroupStatus } from "../../machines/workstreams/requests.js";
import { propertyOf, textOf } from "./mishaps.js";
import type { NodeTestReport } from "./node-test-report.js";
import { redactSecrets } from "./secrets.js";

export type ErrorCode =
  | "INVALID_OPTION"
  | "INVALID_PATH"
  | "UNSUPPORTED_PAYLOAD"
  | "PAYLOAD_TOO_LARGE"
  | "WRONG_STATE"
  | "WAIT_TIMED_OUT"
  | "PROGRAM_FAILED"
  | "NODE_ENDED"
  | "NODE_FENCED"
  | "DUPLICATE_PATH"
  | "CHILD_NOT_FOUND"
  | "CHILD_EXISTS"
  | "CHILD_RUNNING"
  | "CHILD_NOT_STARTED"
  | "NODE_NOT_STARTED"
  | "DEPENDENCY_DOWN"
  | "TRANSPORT_CLOSED"
  | "TRANSPORT_UNAVAILABLE"
  | "TRANSPORT_REJECTED"
  | "PERMISSION_DENIED"
  | "TERM_OVER"
  | "REQUEST_REFUSED"
  | "LOG_BUSY"
  | "LOG_UNAVAILABLE"
  | "LOG_TOO_NEW"
  | "LOG_DAMAGED"
  | "RAFT_MEMBER_ENDED"
  | "LEASE_LOST"
  | "NOT_HOSTED"
  | "DEADLOCK"
  | "BARRIER_BROKEN"
  | "CONVERGENCE_FAILED"
  | "STREAM_ABORTED"
  | "INVALID_TEMPLATE"
  | "STALE_TOKEN"
  | "TASK_FAILED"
  | "TASK_REVOKED"
  | "ID_CONFLICT"
  | "ACTOR_TEST_FAILED"
  | "NODE_TEST_FAILED"
  | ActorErrorCode
  | MachineErrorCode
  | OrchestrationErrorCode
  | CommandErrorCode;

/** Why a call to a durable actor failed. */
export type ActorErrorCode =
  | "ACTOR_KIND_UNKNOWN"
  | "ACTOR_NOT_FOUND"
  | "ACTOR_INVALID_EVENT"
  | "ACTOR_INVALID_SNAPSHOT"
  | "ACTOR_STEP_FAILED"
  | "ACTOR_ENDLESS_LOOP"
  | "ACTOR_NOT_STORABLE"
  | "ACTOR_TOO_LARGE"
  | "ACTOR_PAUSED"
  | "ACTOR_DONE"
  | "ACTOR_TOO_NEW"
  | "ACTOR_KEY_REUSED"
  | "ACTOR_NO_HISTORY"
  | "ACTOR_OVERLOADED"
  | "ACTOR_UNAVAILABLE"
  | "ACTOR_HOST_CONFLICT";

/** Why a call to the machine of a node, or an ask, failed. */
export type MachineErrorCode =
  | "MACHINE_NOT_FOUND"
  | "MACHINE_EVENT_INVALID"
  | "MACHINE_STATE_UNKNOWN"
  | "MACHINE_NOT_RUNNING"
  | "MACHINE_CRASHED"
  | "MACHINE_VIEW_NOT_SENDABLE"
  | "ASK_IGNORED"
  | "ASK_FAILED"
  | "ASK_TIMED_OUT"
  | "ACTOR_ENDLESS_LOOP"
  | "ACTOR_NOT_STORABLE"
  | "ACTOR_TOO_LARGE";

type OrchestrationErrorCode =
  | "WORKFLOW_NOT_FOUND"
  | "WORKFLOW_REFUSED"
  | "WORKFLOW_FAILED"
  | "BAD_DEPENDENCY"
  | "STATE_UNAVAILABLE"
  | "INVALID_HANDOFF";

/** Why a command or a request did not complete. */
export type CommandErrorCode =
  | "HANDLER_FAILED"
  | "CANCELLED"
  | "DEADLINE_EXCEEDED"
  | "OVERLOADED"
  | "DRAINING"
  | "UNKNOWN_COMMAND"
  | "UNKNOWN_CHILD"
  | "OUTSIDE_TREE"
  | "FORBIDDEN"
  | "LOOP"
  | "UNAVAILABLE"
  | "NOT_READY"
  | "NO_MEMBERS"
  | "INVALID_INPUT"
  | "INVALID_RESULT"
  | "CONTRACT_MISMATCH"
  | "RESULT_NOT_SENDABLE"
  | "TOO_LARGE_FOR_HOP"
  | "EXECUTOR_LOST"
  | "QUORUM_IMPOSSIBLE";

export class FractalTreeError extends Error {
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** Errors travel in JSON answers and logs: unlike Error's own, this form keeps the message. */
  toJSON(): object {
    return { message: this.message, ...Object.fromEntries(Object.entries(this)) };
  }
}

/** An option, argument or field is out of its rule. */
export class InvalidOptionError extends FractalTreeError {
  override readonly name = "InvalidOptionError";
  readonly option: string;
  readonly value: unknown;
  readonly rule: string;
  /** What is wrong with the value, as the message says it after the rule. */
  readonly problem?: string;

  /** `problem` replaces the quoted value in the message. */
  constructor(option: string, value: unknown, rule: string, problem = `got ${describe(value)}`) {
    super("INVALID_OPTION", `${option} must be ${rule}, ${problem}`);
    this.option = option;
    this.value = value;
    this.rule = rule;
    this.problem = problem;
  }
}

/** A path, child id, tree name or namespace has the wrong form. */
export class InvalidPathError extends FractalTreeError {
  override readonly name = "InvalidPathError";
  readonly field: string;
  readonly value: unknown;
  readonly rule: string;

  constructor(field: string, value: unknown, rule: string) {
    super("INVALID_PATH", `${field} must be ${rule}, got ${describe(value)}`);
    this.field = field;
    this.value = value;
    this.rule = rule;
  }
}

/** A value that cannot travel; `field` is its path inside the payload. */
export class UnsupportedPayloadError extends FractalTreeError {
  override readonly name = "UnsupportedPayloadError";
  readonly field: string;
  readonly rule: string;

  constructor(field: string, rule: string) {
    super("UNSUPPORTED_PAYLOAD", `${field} ${rule}`);
    this.field = field;
    this.rule = rule;
  }
}

/** A message that exceeds what the transport carries. There is no chunking: send a reference instead. */
export class PayloadTooLargeError extends FractalTreeError {
  override readonly name = "PayloadTooLargeError";
  readonly payloadBytes: number;
  readonly maxPayloadBytes: number;

  constructor(payloadBytes: number, maxPayloadBytes: number) {
    super(
      "PAYLOAD_TOO_LARGE",
      `the message takes ${payloadBytes} bytes, more than the ${maxPayloadBytes} that the transport carries; send a reference to the data instead`,
    );
    this.payloadBytes = payloadBytes;
    this.maxPayloadBytes = maxPayloadBytes;
  }
}

/** The call is not possible in the node's present phase. */
export class WrongStateError extends FractalTreeError {
  override readonly name = "WrongStateError";

  constructor(message: string) {
    super("WRONG_STATE", message);
  }
}

/** No child of this id is declared. */
export class ChildNotFoundError extends FractalTreeError {
  override readonly name = "ChildNotFoundError";
  readonly path: string;

  constructor(path: string) {
    super("CHILD_NOT_FOUND", `no child is declared at ${path}`);
    this.path = path;
  }
}

/** A child of this id is declared, or has joined, already. */
export class ChildExistsError extends FractalTreeError {
  override readonly name = "ChildExistsError";
  readonly path: string;

  constructor(path: string, remedy = "restart it, or delete it first") {
    super("CHILD_EXISTS", `there is a child at ${path} already; ${remedy}`);
    this.path = path;
  }
}

/** The child runs, or waits to be started again: terminate it first. */
export class ChildRunningError extends FractalTreeError {
  override readonly name = "ChildRunningError";
  readonly path: string;

  constructor(path: string, state: string) {
    super("CHILD_RUNNING", `the child at ${path} is ${state}; terminate it first`);
    this.path = path;
  }
}

/** A child that was to be started is not running. */
export class ChildNotStartedError extends FractalTreeError {
  override readonly name = "ChildNotStartedError";
  readonly path: string;
  readonly reason: string;

  constructor(path: string, reason: string) {
    super("CHILD_NOT_STARTED", `the child at ${path} did not start: ${reason}`);
    this.path = path;
    this.reason = reason;
  }
}

/** A hook of the node's start failed, see `cause`; what was open by then is closed, and the node has ended. */
export class NodeNotStartedError extends FractalTreeError {
  override readonly name = "NodeNotStartedError";
  readonly path: string;
  /** The name that was given to `onStart`. */
  readonly hook: string;

  constructor(path: string, hook: string, cause: unknown) {
    super("NODE_NOT_STARTED", `node ${path} did not start: ${hook}: ${textOf(cause)}`, { cause });
    this.path = path;
    this.hook = hook;
  }
}

/**
 * Thrown by a child's `start`: it lacks something that is not its own fault, such as a database. It is tried again after
 * a delay, and the restart is not counted. Errors that say that a server cannot be reached mean the same.
 */
export class DependencyDownError extends FractalTreeError {
  override readonly name = "DependencyDownError";

  constructor(message: string, options?: ErrorOptions) {
    super("DEPENDENCY_DOWN", message, options);
  }
}

/** A call to the machine of a node failed for a reason that lies in the machine or the event. */
export class MachineError extends FractalTreeError {
  override readonly name = "MachineError";
  declare readonly code: MachineErrorCode;
  /** The path of the machine's node, or the `kind/id` of an actor that was asked. */
  readonly path: string;
  /** With `MACHINE_CRASHED`, the fields of the thrown object, if it was no error and had no message. */
  declare readonly details?: unknown;

  constructor(code: MachineErrorCode, path: string, problem: string, options?: ErrorOptions & { details?: unknown }) {
    super(code, `the machine at ${path}: ${problem}`, options);
    this.path = path;
    if (options?.details !== undefined) this.details = options.details;
  }
}

/** A wait took longer than its `timeoutMs`. */
export class WaitTimeoutError extends FractalTreeError {
  override readonly name = "WaitTimeoutError";
  readonly timeoutMs: number;

  /** `why` tells what is in the way, as far as that is known. */
  constructor(what: string, timeoutMs: number, why = "") {
    super("WAIT_TIMED_OUT", `${what} did not happen within ${timeoutMs} ms${why === "" ? "" : `: ${why}`}`);
    this.timeoutMs = timeoutMs;
  }
}

/** A program of `runProgram` has ended with another exit code than 0, or by a signal. */
export class ProgramFailedError extends FractalTreeError {
  override readonly name = "ProgramFailedError";
  /** Null if a signal has ended it. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  /** The last lines of its standard error, without secrets. */
  readonly stderr: string;

  constructor(program: string, end: Pick<ProgramFailedError, "exitCode" | "signal" | "stderr">) {
    const how = end.signal ?? `exit code ${end.exitCode}`;
    super("PROGRAM_FAILED", `${program} failed with ${how}${end.stderr === "" ? "" : `: ${end.stderr.slice(-800)}`}`);
    this.exitCode = end.exitCode;
    this.signal = end.signal;
    this.stderr = end.stderr;
  }
}

/** What was waited for cannot happen any more: the node has ended. */
export class NodeEndedError extends FractalTreeError {
  override readonly name = "NodeEndedError";

  constructor(path: string, reason: string) {
    super("NODE_ENDED", `node ${path} has ended: ${reason}`);
  }
}

/** Another incarnation of this path has taken over; this one stopped itself. */
export class NodeFencedError extends FractalTreeError {
  override readonly name = "NodeFencedError";
  readonly path: string;
  readonly byEpoch: string;

  constructor(path: string, byEpoch: string, explanation = "check for two deployments of this path") {
    super(
      "NODE_FENCED",
      `node ${path} was superseded by another process with epoch ${byEpoch} and has stopped; ${explanation}`,
    );
    this.path = path;
    this.byEpoch = byEpoch;
  }
}

/** Too many takeovers of this path: the incumbent stays and this newcomer stopped itself. */
export class DuplicatePathError extends FractalTreeError {
  override readonly name = "DuplicatePathError";
  readonly path: string;

  constructor(path: string) {
    super(
      "DUPLICATE_PATH",
      `path ${path} is contested by several processes; the incumbent stays and this one has stopped; give each its own path`,
    );
    this.path = path;
  }
}

/** The transport is closed for good: by its owner, or by a client that gave up, with the reason as `cause`. */
export class TransportClosedError extends FractalTreeError {
  override readonly name = "TransportClosedError";

  constructor(cause?: Error) {
    const reason = cause === undefined ? "" : ` (${cause.message})`;
    super("TRANSPORT_CLOSED", `the transport is closed${reason}; create a new one`, cause && { cause });
  }
}

/** No server could be reached, or none took the credentials: see `cause`. */
export class TransportUnavailableError extends FractalTreeError {
  override readonly name = "TransportUnavailableError";

  constructor(servers: string, cause: unknown) {
    super("TRANSPORT_UNAVAILABLE", whyUnavailable(servers, cause), { cause });
  }
}

function whyUnavailable(servers: string, cause: unknown): string {
  const said = textOf(cause).trim();
  if (propertyOf(cause, "name") === "AuthorizationError")
    return `NATS at ${servers} rejects the user, password or token of this connection: ${said}`;
  if (/authentication (expired|revoked)|maximum .*exceeded/i.test(said))
    return `NATS at ${servers} rejects this connection: ${said}`;
  if (/unable to parse credentials|^nkeys:/.test(said))
    return `the credentials file or NKey seed for NATS at ${servers} is malformed: ${said}`;
  if (/certificate|SSL|'tls'/.test(said)) return `TLS with NATS at ${servers} fails: ${said}`;
  // With TLS 1.3 the client misses that its certificate was refused, and waits.
  const hint = said === "timeout" ? " Does it want a client certificate?" : "";
  return `cannot reach NATS at ${servers} (${said}); is nats-server running there?${hint}`;
}

const REJECTIONS = {
  credentials: "rejects the credentials of this connection; check its user, password, token or JWT",
  credentialsExpired: "rejects the credentials of this connection because they have expired; issue a new JWT",
  credentialsRevoked: "rejects the credentials of this connection because they were revoked; issue a new JWT",
  subscriptionLimit:
    "allows this connection no more subscriptions, so messages are missed; raise max_subscriptions, or the limit of the account or user",
  connectionLimit: "allows no more connections; raise max_connections, or the limit of the account",
  tls: "and this connection cannot complete the TLS handshake; check the server's certificate, and the option tls with its authority and client certificate",
  other: "reports an error; see its log",
} as const;

/** The NATS server has sent this connection an error, or TLS with it fails. The transport keeps trying, and recovers once the cause is fixed. */
export class TransportRejectedError extends FractalTreeError {
  override readonly name = "TransportRejectedError";
  readonly reason: keyof typeof REJECTIONS;

  constructor(reason: keyof typeof REJECTIONS, cause: unknown) {
    super("TRANSPORT_REJECTED", `the NATS server ${REJECTIONS[reason]} (${textOf(cause).trim()})`, { cause });
    this.reason = reason;
  }
}

/** The NATS server refuses this connection's user a subject: what goes over it is lost until the permissions change. */
export class PermissionDeniedError extends FractalTreeError {
  override readonly name = "PermissionDeniedError";
  readonly operation: "publish" | "subscribe";
  readonly subject: string;

  constructor(operation: "publish" | "subscribe", subject: string, cause?: unknown) {
    const may = operation === "publish" ? "publish" : "subscribe to";
    super(
      "PERMISSION_DENIED",
      `the NATS server does not let this user ${may} ${subject}; give the user what natsPermissions() of fractal-tree/nats lists for its path, or clientPermissions() for a client`,
      { cause },
    );
    this.operation = operation;
    this.subject = subject;
  }
}

/** This process does not hold the log any more, or cannot be sure that it does. */
export class TermOverError extends FractalTreeError {
  override readonly name = "TermOverError";
  readonly log: string;
  /** What is known of the decision that was asked for; null where none was. */
  readonly status: "notStarted" | "unknown" | null;

  constructor(log: string, status: "notStarted" | "unknown" | null = null) {
    super("TERM_OVER", `this process may no longer be the leader of the log ${log}${TERM_OVER[status ?? "none"]}`);
    this.log = log;
    this.status = status;
  }
}

const TERM_OVER = {
  none: "; stop the work that only the leader may do",
  notStarted: ": the request was not applied; send it to the current leader",
  unknown: ": the request may or may not have been applied; read the state at the current leader",
} as const;

/** A machine that a log keeps refuses a request: it changed nothing. */
export class RequestRefusedError extends FractalTreeError {
  override readonly name = "RequestRefusedError";
  /** The machine's own code. */
  readonly reason: string;
  readonly details: unknown;

  constructor({ code, message, details }: Refusal) {
    super("REQUEST_REFUSED", `${message} (${code})`);
    this.reason = code;
    this.details = details;
  }
}

/** Too much waits for a log that does not answer: this was not decided. */
export class LogBusyError extends FractalTreeError {
  override readonly name = "LogBusyError";
  readonly log: string;

  constructor(log: string, waiting: number) {
    super(
      "LOG_BUSY",
      `${waiting} decisions wait for the log ${log}, which accepts no more; try again when it responds`,
    );
    this.log = log;
  }
}

/** Whatever is to keep the log cannot: the message says what to do. */
export class LogUnavailableError extends FractalTreeError {
  override readonly name = "LogUnavailableError";
  readonly log: string;

  constructor(log: string, reason: string, remedy: string, cause?: unknown) {
    super("LOG_UNAVAILABLE", `the log ${log} cannot be used: ${reason}; ${remedy}`, { cause });
    this.log = log;
  }
}

/** A log, or a machine's tables in it, was written by a newer version than this process knows. */
export class LogTooNewError extends FractalTreeError {
  override readonly name = "LogTooNewError";
  readonly log: string;
  /** What is too new: "records", or the name of a machine. */
  readonly what: string;
  readonly version: number;

  constructor(log: string, what: string, version: number) {
    super(
      "LOG_TOO_NEW",
      `the log ${log} has ${what} of version ${version}, which this process is too old for; update it`,
    );
    this.log = log;
    this.what = what;
    this.version = version;
  }
}

/** A member of Raft cannot start, or has ended: the message says what to do. Others go on while they are a majority. */
export class RaftMemberError extends FractalTreeError {
  override readonly name = "RaftMemberError";
  readonly member: string;
  readonly reason:
    | "closed"
    | "removed"
    | "folderInUse"
    | "wrongFolder"
    | "wrongMembers"
    | "diskLost"
    | "diskFull"
    | "diskFailed"
    | "damaged"
    | "tooNew"
    | "bug";

  constructor(
    member: string,
    reason: RaftMemberError["reason"],
    why: string,
    cause?: unknown,
    summary: string = `Raft member ${member} has ended`,
  ) {
    super("RAFT_MEMBER_ENDED", `${summary}: ${why}`, { cause });
    this.member = member;
    this.reason = reason;
  }
}

/** Records of a log are missing, as after a purge of its stream: nobody can know its state. */
export class LogDamagedError extends FractalTreeError {
  override readonly name = "LogDamagedError";
  readonly log: string;

  constructor(log: string, where = "") {
    super(
      "LOG_DAMAGED",
      `records of the log ${log} are missing${where === "" ? "" : ` ${where}`}, so its state is unknown; keep its files, and restore it from a backup`,
    );
    this.log = log;
  }
}

/**
 * The host of services has not heard of this process for as long as its lease is: others may have what it held. Nothing that was
 * under way is tried again; whoever still needs it asks anew.
 */
export class LeaseLostError extends FractalTreeError {
  override readonly name = "LeaseLostError";
  /** The node whose lease it was. */
  readonly path: string;

  constructor(path: string, why: string) {
    super(
      "LEASE_LOST",
      `${path} has lost its lease: ${why}; stop the work that needs its locks or claims, and acquire them again`,
    );
    this.path = path;
  }
}

/** Somebody else has been granted the lock since, and has written: this write was refused. */
export class StaleTokenError extends FractalTreeError {
  override readonly name = "StaleTokenError";
  /** What was to be written. */
  readonly resource: string;
  readonly token: number;

  constructor(resource: string, token: number) {
    super(
      "STALE_TOKEN",
      `${resource} was written by a later holder than that of token ${token}; acquire the lock again, and reread the value`,
    );
    this.resource = resource;
    this.token = token;
  }
}

type ByStream = Readonly<Record<string, unknown>>;

/** A group of workstreams has ended without converging: a stream has failed, files are in conflict, or it was cancelled. */
export class ConvergenceFailedError extends FractalTreeError {
  override readonly name = "ConvergenceFailedError";
  /** With the `conflicts`, and what became of each stream. */
  readonly status: GroupStatus;
  /** Of the streams that have returned. */
  readonly results: ByStream;
  /** What the others saved last. */
  readonly partials: ByStream;

  constructor(status: GroupStatus, { results, partials }: { readonly results: ByStream; readonly partials: ByStream }) {
    super("CONVERGENCE_FAILED", `group ${status.name} did not converge: ${status.explanation}`);
    this.status = status;
    this.results = results;
    this.partials = partials;
  }
}

/** This attempt of a workstream is over: the guardian has ended it, its group has ended, or its handler has returned. */
export class StreamAbortedError extends FractalTreeError {
  override readonly name = "StreamAbortedError";
  readonly stream: string;

  constructor(stream: string, why: string) {
    super("STREAM_ABORTED", `this attempt of workstream ${stream} is over: ${why}`);
    this.stream = stream;
  }
}

/** A YAML template for workstreams breaks a rule. */
export class InvalidTemplateError extends FractalTreeError {
  override readonly name = "InvalidTemplateError";
  /** Counts from 1. */
  readonly line: number;
  /** As `coordination.recovery.timeout`. */
  readonly field: string;
  readonly rule: string;

  constructor(line: number, cause: InvalidOptionError) {
    super("INVALID_TEMPLATE", `line ${line}: ${cause.message}`, { cause });
    this.line = line;
    this.field = cause.option;
    this.rule = cause.rule;
  }
}

/** The root of this tree hosts no services. */
export class NotHostedError extends FractalTreeError {
  override readonly name = "NotHostedError";
  readonly path: string;

  constructor(path: string, cause?: unknown) {
    super("NOT_HOSTED", `${path} hosts no services; create it with ...hosting(memoryLog()), or with another log`, {
      cause,
    });
    this.path = path;
  }
}

/** To wait for these locks would never end. */
export class DeadlockError extends FractalTreeError {
  override readonly name = "DeadlockError";
  /** Each waits for the next one, the last for the first; empty if this wait was given up for that of another one. */
  readonly cycle: Cycle;

  constructor(message: string, cycle: Cycle) {
    super("DEADLOCK", message);
    this.cycle = cycle;
  }
}

/** A task has ended without a result. The board knows more of it: `tasks(node).explain(id)`. */
export class TaskFailedError extends FractalTreeError {
  override readonly name = "TaskFailedError";
  readonly task: string;
  /** `dead`: its attempts are used up; `expired`: it waited for too long. */
  readonly state: TaskEnd["state"];
  /** The task's type and the error of its last attempt, if it is dead because that attempt failed. */
  readonly taskType: string | undefined;
  readonly failure: StoredError | undefined;

  constructor({
    id,
    state,
    message,
    taskType,
    failure,
  }: TaskEnd & { readonly taskType?: string; readonly failure?: StoredError }) {
    super("TASK_FAILED", `task ${id} is ${state}: ${message}`);
    this.task = id;
    this.state = state;
    this.taskType = taskType;
    this.failure = failure;
  }
}

/** An id belongs to a task of another type or a run of another workflow, whose result is not the one that was asked for. */
export class IdConflictError extends FractalTreeError {
  override readonly name = "IdConflictError";
  readonly id: string;
  /** The task type or workflow that the id belongs to. */
  readonly existing: string;
  /** The task type or workflow that the caller asked for. */
  readonly requested: string;

  constructor(kind: "task type" | "workflow", id: string, existing: string, requested: string) {
    super(
      "ID_CONFLICT",
      `the id ${id} belongs to the ${kind} ${existing}, so ${requested} was not started; use another id`,
    );
    this.id = id;
    this.existing = existing;
    this.requested = requested;
  }
}

/** A worker does not have this task any more: it was cancelled, or took too long. What the worker did for it does not count. */
export class TaskRevokedError extends FractalTreeError {
  override readonly name = "TaskRevokedError";
  readonly task: string;
  /** `timeout` if the attempt has exceeded `timeoutMs`. `cancelled` if the task was cancelled, replaced or resolved. */
  readonly reason?: "cancelled" | "timeout";

  constructor(id: string, message: string, reason: "cancelled" | "timeout" = "cancelled") {
    super("TASK_REVOKED", `task ${id} was taken back: ${message}`);
    this.task = id;
    this.reason = reason;
  }
}

/** Whoever waited at a barrier cannot go on: somebody is missing. The next generation has begun. */
export class BarrierBrokenError extends FractalTreeError {
  override readonly name = "BarrierBrokenError";
  readonly barrier: string;
  /** The one that broke. */
  readonly generation: number;
  readonly reason: BreakReason;
  readonly arrived: number;
  readonly expected: number;

  constructor({ name, generation, reason, message, arrived, expected }: BarrierBroken) {
    super("BARRIER_BROKEN", `barrier ${name} broke: ${message}; arrive again when all are there`);
    this.barrier = name;
    this.generation = generation;
    this.reason = reason;
    this.arrived = arrived;
    this.expected = expected;
  }
}

type BarrierBroken = Extract<BarrierNotice, { readonly type: "barrier.broken" }>;

export interface CommandErrorDetails {
  readonly status: Exclude<CommandStatus, "completed">;
  readonly code: CommandErrorCode;
  readonly message: string;
  /** The node that was to execute it. */
  readonly path: string;
  readonly name: string;
  readonly commandId: string;
  /** `code` of the error that the handler threw, if it had one. */
  readonly handlerCode?: string;
  /** @default false */
  readonly retryable?: boolean;
  readonly details?: unknown;
}

/** A command, or an upward request, that did not complete. `status` says what is known of its effect. */
export class CommandError extends FractalTreeError {
  override readonly name = "CommandError";
  declare readonly code: CommandErrorCode;
  readonly status: Exclude<CommandStatus, "completed">;
  readonly path: string;
  readonly commandName: string;
  readonly commandId: string;
  /**
   * `code` of the error that the handler threw; undefined if it had none, or no handler threw. That of an error of this package
   * begins with `ft.`: a handler whose own call was not taken, and that lets the error pass, fails with `ft.UNAVAILABLE`.
   */
  readonly handlerCode: string | undefined;
  /**
   * The same call may succeed later: the handler says so, or failed of a call of its own that nobody could take just then.
   * Whether it may be made again where no handler threw, `status` says.
   */
  readonly retryable: boolean;
  /** What the handler told besides, as `details` of a `HandlerError`. */
  readonly details: unknown;

  constructor(details: CommandErrorDetails) {
    super(details.code, `${details.name} at ${details.path}: ${details.message}`);
    this.status = details.status;
    this.path = details.path;
    this.commandName = details.name;
    this.commandId = details.commandId;
    this.handlerCode = details.handlerCode === "" ? undefined : details.handlerCode;
    this.retryable = details.retryable ?? false;
    this.details = details.details;
  }
}

/** A run or a definition is not there, or its state does not allow what was asked. The base of all errors of workflows. */
export class OrchestrationError extends FractalTreeError {
  override readonly name: string = "OrchestrationError";
  declare readonly code: OrchestrationErrorCode;
}

/** The steps of a workflow are no DAG. */
export class DependencyError extends OrchestrationError {
  override readonly name = "DependencyError";
  readonly reason: GraphFault["reason"];
  /** The step; the step and what it depends on; or the cycle, in which each depends on the next. */
  readonly path: readonly string[];

  constructor({ reason, path }: GraphFault) {
    const messages = {
      duplicate: `two steps have the id ${path[0]}`,
      unknown: `step ${path[0]} depends on ${path[1]}, which is not a step of the workflow`,
      self: `step ${path[0]} depends on itself`,
      cycle: `steps depend on each other in a cycle: ${path.join(" → ")}`,
    };
    super("BAD_DEPENDENCY", messages[reason]);
    this.reason = reason;
    this.path = path;
  }
}

/** A run has failed, or was cancelled. */
export class ExecutionError extends OrchestrationError {
  override readonly name = "ExecutionError";
  readonly runId: string;
  readonly status: WorkflowState["status"];
  /** The ids of the steps that failed it. */
  readonly failed: readonly string[];
  /** The name of the run's workflow. */
  readonly workflow: string | undefined;
  /** The error of the first step that failed the run. */
  readonly failure: StepError | undefined;
  /** How the undoing of its completed steps ended, if any were undone, or `"uncertain"` if a step's effect may remain. */
  readonly undo: WorkflowState["undo"];

  constructor({
    id,
    status,
    failed,
    steps,
    name,
    undo,
  }: Pick<WorkflowState, "id" | "status" | "failed" | "steps"> & Partial<Pick<WorkflowState, "name" | "undo">>) {
    const [first = ""] = failed;
    const where = `step ${first}${failed.length > 1 ? ` and ${failed.length - 1} more` : ""}`;
    const what =
      status === "failed"
        ? `run ${id} failed at ${where}: ${unquotedMessage(steps[first]?.error)}`
        : `run ${id} was ${status}`;
    super(
      "WORKFLOW_FAILED",
      undo === "failed" ? `${what}; step ${failed.at(-1)} failed too, so ${ADVICE.retryUndo}` : what,
    );
    this.workflow = name;
    this.failure = steps[first]?.error;
    this.undo = undo;
    this.runId = id;
    this.status = status;
    this.failed = failed;
  }
}

/** Whatever keeps the runs cannot be used: the message says what to do. */
export class StateManagerError extends OrchestrationError {
  override readonly name = "StateManagerError";

  constructor(reason: string, remedy: string, cause?: unknown) {
    super("STATE_UNAVAILABLE", `${reason}; ${remedy}`, { cause });
  }
}

/** A message is no handoff of a version that this process reads. */
export class HandoffValidationError extends OrchestrationError {
  override readonly name = "HandoffValidationError";
  readonly issues: readonly { readonly field: string; readonly rule: string }[];

  constructor(issues: HandoffValidationError["issues"]) {
    super(
      "INVALID_HANDOFF",
      `invalid handoff: ${issues
        .slice(0, 10)
        .map(({ field, rule }) => `${field} ${rule}`)
        .join("; ")}`,
    );
    this.issues = issues;
  }
}

export interface ActorErrorDetails {
  readonly code: ActorErrorCode;
  readonly kind: string;
  /** Null if the error concerns the whole kind. */
  readonly id: string | null;
  readonly reason: string;
  /** @default "notStarted" */
  readonly outcome?: "notStarted" | "unknown";
  readonly failure?: StoredError | undefined;
}

/** A call to a durable actor failed. Unless `outcome` is `unknown`, the call changed nothing. */
export class ActorError extends FractalTreeError {
  override readonly name = "ActorError";
  declare readonly code: ActorErrorCode;
  readonly kind: string;
  /** The actor's id, or null if the error concerns the whole kind. */
  readonly id: string | null;
  /** The message without the actor's name. */
  readonly reason: string;
  /** `unknown` means that the call may have been committed. Repeat it with the same `idempotencyKey`. */
  readonly outcome: "notStarted" | "unknown";
  /** What the machine's own code threw, if that is the cause. */
  readonly failure: StoredError | undefined;

  constructor({ code, kind, id, reason, outcome = "notStarted", failure }: ActorErrorDetails) {
    super(code, `${id === null ? `actor kind ${kind}` : `actor ${kind} ${describe(id)}`}: ${reason}`);
    this.kind = kind;
    this.id = id;
    this.reason = reason;
    this.outcome = outcome;
    this.failure = failure;
  }
}

/** A model-based test of a durable actor has failed. The message lists the path, the reason and the seed. */
export class ActorTestError extends FractalTreeError {
  override readonly name = "ActorTestError";
  declare readonly code: "ACTOR_TEST_FAILED";
  readonly kind: string;
  /** Pass it as the option `seed` to replay the path. */
  readonly seed: number;
  /** The steps, crashes and moves up to the failure. */
  readonly path: readonly string[];
  readonly reason: string;

  constructor(details: Pick<ActorTestError, "kind" | "seed" | "path" | "reason">, options?: ErrorOptions) {
    const { kind, seed, path, reason } = details;
    const steps = path.map((step, place) => `  ${place + 1}. ${step}\n`).join("");
    super("ACTOR_TEST_FAILED", `actor kind ${kind} fails with seed ${seed} on this path:\n${steps}${reason}`, options);
    this.kind = kind;
    this.seed = seed;
    this.path = path;
    this.reason = reason;
  }
}

/** A path of `testNode` or `nodePaths` has failed: the node differs from the model, a check has thrown, or an event is misspelt or has no target. */
export class NodeTestError extends FractalTreeError {
  override readonly name = "NodeTestError";
  declare readonly code: "NODE_TEST_FAILED";
  /** The node's path in the tree. */
  readonly node: string;
  /** The steps up to the failure, each with the state that the model expects or the machine has entered. */
  readonly path: readonly string[];
  readonly reason: string;
  /** The `seed` of `testNode`. */
  declare readonly seed?: number;
  /** The report of `testNode`. If a step has failed, it covers only the paths until then, and lists no dead ends. */
  declare readonly report?: NodeTestReport;

  /** `lines` are the steps as the message shows them, by default those of `path`. */
  constructor(
    details: Pick<NodeTestError, "node" | "path" | "reason" | "seed"> & { readonly lines?: readonly string[] },
    options?: ErrorOptions,
  ) {
    const { node, path, lines = path, reason, seed } = details;
    const withSeed = seed === undefined ? "" : ` (seed ${seed})`;
    const steps = lines.map((step, place) => `  ${place + 1}. ${step}\n`).join("");
    const advice = seed === undefined ? "" : "\nTo run only this path, pass this text as the option replay.";
    super("NODE_TEST_FAILED", `node ${node} fails on this path${withSeed}:\n${steps}${reason}${advice}`, options);
    if (seed !== undefined) this.seed = seed;
    this.node = node;
    this.path = path;
    this.reason = reason;
  }
}

brandClasses({
  FractalTreeError,
  InvalidOptionError,
  InvalidPathError,
  UnsupportedPayloadError,
  PayloadTooLargeError,
  WrongStateError,
  ChildNotFoundError,
  ChildExistsError,
  ChildRunningError,
  ChildNotStartedError,
  NodeNotStartedError,
  DependencyDownError,
  MachineError,
  WaitTimeoutError,
  ProgramFailedError,
  NodeEndedError,
  NodeFencedError,
  DuplicatePathError,
  TransportClosedError,
  TransportUnavailableError,
  TransportRejectedError,
  PermissionDeniedError,
  TermOverError,
  RequestRefusedError,
  LogBusyError,
  LogUnavailableError,
  LogTooNewError,
  RaftMemberError,
  LogDamagedError,
  LeaseLostError,
  StaleTokenError,
  ConvergenceFailedError,
  StreamAbortedError,
  InvalidTemplateError,
  NotHostedError,
  DeadlockError,
  TaskFailedError,
  IdConflictError,
  TaskRevokedError,
  BarrierBrokenError,
  CommandError,
  OrchestrationError,
  DependencyError,
  ExecutionError,
  StateManagerError,
  HandoffValidationError,
  ActorError,
  ActorTestError,
  NodeTestError,
});

function describe(value: unknown): string {
  if (typeof value === "string") {
    const text = redactSecrets(value.slice(0, 4_096));
    return JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}…` : text);
  }
  if (typeof value === "object" && value !== null) return Array.isArray(value) ? "an array" : "an object";
  return typeof value === "function" ? "a function" : String(value);
}
