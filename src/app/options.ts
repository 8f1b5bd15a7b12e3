/** The options of `startApp`, and their validation. Each part validates the options that are passed on to it. */
import type { WorkflowDefinition } from "../../machines/workflows/definition.js";
import { type ActorHostOptions, checkKinds } from "../actors/cluster/host.js";
import type { ActorKind } from "../actors/kind/actor-kind.js";
import { InvalidOptionError } from "../errors.js";
import { WARNING_NAME } from "../mishaps.js";
import type { NodeExtension } from "../node/node.js";
import { GuardedLogger } from "../node/options/guarded.js";
import type { Logger, NodeOptions } from "../node/options/options.js";
import { memberPath } from "../node/pools/member-path.js";
import {
  abortSignal,
  atLeast,
  callable,
  delay,
  DELAY_MAX_MS,
  flag,
  known,
  knownOptions,
  list,
  record,
  withMethods,
} from "../option-checks.js";
import type { SqlPool } from "../postgres/session.js";
import { assertToken } from "../protocol/path.js";
import { BACKLOG_OPTIONS, type BacklogOptions } from "../services/backlog/backlog-options.js";
import type { HostingOptions } from "../services/host/hosting-options.js";
import type { ScheduleOptions } from "../services/schedules/schedule-options.js";
import type { WorkOptions } from "../services/tasks/task-options.js";
import type { TaskHandler } from "../services/tasks/task-worker.js";
import type { Clock } from "../time/clock.js";
import { realClock } from "../time/real-clock.js";
import type { NatsOptions } from "../transport/connect-nats.js";
import type { DeclaredWorkflow } from "../workflows/declarations/builder-types.js";
import type { WorkflowsOptions } from "../workflows/orchestration/options.js";
import { type StorageAddress, storageAddressOf } from "./storage-address.js";

/** The options of one replica. The type `Inputs` is inferred from the schedules' declared tasks and workflows. */
export interface AppOptions<Inputs = Record<string, unknown>> {
  /** The application's name: letters, digits, `_` and `-`. The storage records it, and rejects other applications. */
  readonly name: string;
  /**
   * Where everything is stored: a `postgres://` URL or a pool of `pg`, `"file:DIR"` for one process, `"jetstream"`, or
   * `"memory"` for tests. The type allows an unset variable, but the call rejects it.
   */
  readonly storage: string | SqlPool | undefined;
  /** The NATS servers that carry the replicas' messages. @default none: PostgreSQL carries them */
  readonly nats?: string | Omit<NatsOptions, "tree"> | undefined;
  /** The actor kinds that this replica hosts. @default none */
  readonly actors?: readonly ActorKind[];
  /** The task handlers of this replica, such as `{ ...email.handler(send) }`. @default none */
  readonly tasks?: Readonly<Record<string, TaskHandler>>;
  /** The workflows that this replica defines and runs. @default none: it only starts and reads runs */
  readonly workflows?: AppWorkflows;
  /** The schedules to declare, by name. Stored schedules that are not listed go on, and are reported. @default none */
  readonly schedules?: { readonly [Name in keyof Inputs]: ScheduleOptions<Inputs[Name]> };
  /** Whether this process may become the root. Use false for a process that only calls, such as a script. @default true */
  readonly canBeRoot?: boolean;
  /**
   * How long a replica may be silent before its actors, tasks and locks go to the others, in milliseconds; at least
   * 3,000. A silent root is replaced after about half of this time. Use the same in all replicas. @default 10_000
   */
  readonly failoverMs?: number;
  /** How long running work may finish when the replica stops, in milliseconds. @default 15_000 */
  readonly shutdownTimeoutMs?: number;
  /** How long the start waits for the storage and for a root, in milliseconds. @default 60_000, or twice `failoverMs` if that is longer */
  readonly startTimeoutMs?: number;
  /** Cancels the start. */
  readonly signal?: AbortSignal;
  /** The PostgreSQL schema of the tables. @default "fractal_tree" */
  readonly schema?: string;
  /** Creates and updates the PostgreSQL tables at the start. Without it, run `fractal-tree migrate`. @default true */
  readonly autoMigrate?: boolean;
  /** A URL that bypasses a pooler, for the one connection that listens for messages. @default `storage` */
  readonly listenUrl?: string | undefined;
  /** Receives structured log lines; a pino logger fits. @default warnings and errors become process warnings */
  readonly logger?: Logger;
  /** Measures the replica, such as `prometheusMetrics()`. @default none */
  readonly telemetry?: NodeExtension["telemetry"];
  /** For tests with `storage: "memory"`: a clock from `fractal-tree/testing`. @default real time */
  readonly clock?: Clock;
  /** Further options of the parts that `startApp` assembles. */
  readonly parts?: AppParts;
}

interface AppWorkflows extends Omit<WorkflowsOptions, "state"> {
  /** The workflows that are stored at the start, as by `define`. @default none */
  readonly definitions?: readonly ((WorkflowDefinition & { readonly name: string }) | DeclaredWorkflow)[];
}

type NodePart = Omit<NodeOptions, "path" | "transport" | "epochStore" | "logger" | "clock">;

interface AppParts {
  /** Options of `createNode` for `app.node`. */
  readonly node?: NodePart;
  /** Options of `createNode` for the root. */
  readonly root?: NodePart;
  /** Options of `hosting`: the limits of tasks, locks and the store. */
  readonly services?: HostingOptions;
  /** How much of the task queue the root keeps in memory, on PostgreSQL. */
  readonly backlog?: BacklogOptions;
  /** Options of `actors(node).host`. */
  readonly actors?: Omit<ActorHostOptions, "state" | "timeoutMs" | "signal">;
  /** Options of `tasks(node).work`. @default { slots: 10, finishOnStop: true } */
  readonly tasks?: WorkOptions;
}

type Defaulted = "canBeRoot" | "failoverMs" | "shutdownTimeoutMs" | "startTimeoutMs" | "clock" | "logger" | "parts";

export interface ResolvedAppOptions extends Omit<AppOptions, Defaulted>, Required<Pick<AppOptions, Defaulted>> {
  readonly address: StorageAddress;
  /** The path of `app.node`, which no other process has. */
  readonly path: string;
  /** Undefined if `failoverMs` is the default. */
  readonly givenFailoverMs: number | undefined;
}

/** The id of the root's one pool. */
export const REPLICAS = "replicas";

const HOSTED = ["actors", "tasks", "workflows", "schedules"];
const STORAGE = ["storage", "nats", "schema", "autoMigrate", "listenUrl"];
const TIMES = ["failoverMs", "shutdownTimeoutMs", "startTimeoutMs"];
const OPTIONS = [
  "name",
  ...STORAGE,
  ...HOSTED,
  ...TIMES,
  "canBeRoot",
  "signal",
  "logger",
  "telemetry",
  "clock",
  "parts",
];
const FAILOVER_MIN_MS = 3_000;

/** @throws InvalidOptionError, InvalidPathError */
export function resolveAppOptions(options: AppOptions): ResolvedAppOptions {
  knownOptions(options, OPTIONS);
  assertToken("name", options.name);
  const address = storageAddressOf(options);
  const { canBeRoot = true, failoverMs = 10_000, shutdownTimeoutMs = 15_000 } = options;
  const { clock = realClock, logger = PROCESS_WARNINGS, parts = {} } = options;
  checkHosted(options);
  known("parts", record("parts", parts), ["node", "root", "services", "backlog", "actors", "tasks"]);
  for (const [part, given] of Object.entries(parts)) record(`parts.${part}`, given ?? {});
  known("parts.backlog", parts.backlog ?? {}, BACKLOG_OPTIONS);
  atLeast("failoverMs", delay("failoverMs", failoverMs), "three seconds", FAILOVER_MIN_MS);
  // After a crash, the start waits for an election and for the leases of the dead replica.
  const { startTimeoutMs = Math.min(Math.max(60_000, 2 * failoverMs), DELAY_MAX_MS) } = options;
  if (options.signal !== undefined) abortSignal("signal", options.signal);
  if (!flag("canBeRoot", canBeRoot) && (address.kind === "memory" || address.kind === "folder"))
    throw new InvalidOptionError("canBeRoot", canBeRoot, "true with a storage that only one process can use");
  return {
    ...options,
    address,
    path: memberPath(`${options.name}.${REPLICAS}`),
    canBeRoot,
    failoverMs,
    givenFailoverMs: options.failoverMs,
    shutdownTimeoutMs: delay("shutdownTimeoutMs", shutdownTimeoutMs),
    startTimeoutMs: delay("startTimeoutMs", startTimeoutMs),
    clock,
    logger: new GuardedLogger(withMethods("logger", logger, ["debug", "info", "warn", "error"])),
    parts,
  };
}

export function workOptionsOf({ parts }: ResolvedAppOptions): WorkOptions {
  const { slots = 10, finishOnStop = true } = parts.tasks ?? {};
  return { ...parts.tasks, slots, finishOnStop };
}

function checkHosted({ actors = [], tasks = {}, workflows = {}, schedules = {} }: AppOptions): void {
  if (list("actors", actors).length > 0) checkKinds(actors);
  for (const [type, handler] of Object.entries(record("tasks", tasks))) callable(`tasks.${type}`, handler);
  list("workflows.definitions", record("workflows", workflows).definitions ?? []);
  if ("state" in workflows)
    throw new InvalidOptionError(
      "workflows.state",
      "a state",
      "left out, because the option storage decides where runs are kept",
    );
  record("schedules", schedules);
}

function emitWarning(fields: object, message: string): void {
  const { event = "app", err } = fields as { readonly event?: string; readonly err?: Error };
  process.emitWarning(message, { type: WARNING_NAME, code: event, detail: err?.stack });
}

const PROCESS_WARNINGS: Logger = { debug: () => {}, info: () => {}, warn: emitWarning, error: emitWarning };
