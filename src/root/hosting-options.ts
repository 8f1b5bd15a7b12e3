/** The services that a root hosts, and their limits. */
import type { BarriersOptions } from "../../machines/barriers/requests.js";
import type { ElectionsOptions } from "../../machines/elections/requests.js";
import type { LogMachine } from "../../machines/state/log-machine.js";
import type { LocksOptions } from "../../machines/locks/requests.js";
import type { SchedulesOptions } from "../../machines/schedules/requests.js";
import type { StoreOptions } from "../../machines/store/requests.js";
import { type TasksOptions, VALUE_BYTES_LIMIT } from "../../machines/tasks/requests.js";
import type { WorkstreamsOptions } from "../../machines/workstreams/requests.js";
import { WORKSTREAMS_LIMITS } from "../../machines/workstreams/workstreams.js";
import { delay, delayOrNone, duration, known, oneOf, positiveInteger, record } from "../base/option-checks.js";
import { namesOf, type AllNames } from "../base/option-names.js";
import { InvalidOptionError } from "../base/errors.js";
import type { TaskBacklog } from "../tasks/backlog/table.js";

export interface HostingOptions {
  /**
   * How long a silent process keeps its locks and tasks, in milliseconds. A longer lease tolerates longer stalls and
   * outages, but others wait longer for what a dead process held. @default the log's: 10_000, or 30_000 on
   * JetStream and with Raft's preset "wan"; in an application, `failoverMs`
   */
  readonly leaseMs?: number;
  /** Limits of the locks, and what they do in a deadlock. */
  readonly locks?: LocksOptions;
  /** Limits of the barriers. */
  readonly barriers?: BarriersOptions;
  /** Limits of the elections among nodes. */
  readonly elections?: ElectionsOptions;
  /** Limits of the store. */
  readonly store?: StoreOptions;
  /** Limits of the tasks, and how long ended ones are kept. */
  readonly tasks?: TasksOptions;
  /** Where tasks wait that do not fit into memory: see `postgresBacklog`. Give it to every candidate. @default none */
  readonly backlog?: TaskBacklog;
  /**
   * Lets a root without `backlog` start although tasks of its log wait in one, as after a restore that gave them up. It
   * neither runs nor cancels those tasks, and accepts their ids and idempotency keys again. @default false
   */
  readonly ignoreBacklog?: boolean;
  /** Limits of the workstreams, and how long ended groups are kept. */
  readonly workstreams?: WorkstreamsOptions;
  /** Limits of the schedules. */
  readonly schedules?: SchedulesOptions;
  /** Machines of your own, for `useMachine`. A machine that is taken out keeps its state in the log. @default [] */
  readonly machines?: readonly LogMachine<never, unknown, unknown>[];
  /** Called with false when the log stops confirming this host's leadership in time, and with true when it does again. @default nothing */
  readonly onSurety?: (isSure: boolean) => void;
}

const TASK_DELAYS = ["claimTimeoutMs", "pushTimeoutMs"] as const;
const TASK_RETENTIONS = ["endedMs", "trailMs", "deadMs"] as const;

const LIMITS = {
  locks: ["locksMax", "queueMax"],
  barriers: ["barriersMax", "participantsMax"],
  elections: ["electionsMax", "candidatesMax"],
  schedules: ["schedulesMax"],
  workstreams: namesOf(WORKSTREAMS_LIMITS),
  store: [
    "keysMax",
    "valueBytesMax",
    "bytesMax",
    "historyMax",
    "pastBytesMax",
    "watchesMax",
    "operationsMax",
    "pageMax",
    "pageBytesMax",
  ],
  tasks: [
    "maxWorkers",
    "tasksMax",
    "valueBytesMax",
    "ageingMs",
    "interruptionsMax",
    "endedMax",
    "endedBytesMax",
    "deadMax",
    ...TASK_DELAYS,
    ...TASK_RETENTIONS,
  ],
} as const;

/** A misspelt limit would be none. @throws InvalidOptionError */
export function checkLimits(options: HostingOptions): void {
  const { lockDelayMs, victim, ...locks } = record("locks", options.locks ?? {});
  if (lockDelayMs !== undefined) delayOrNone("locks.lockDelayMs", lockDelayMs);
  if (victim !== undefined) oneOf("locks.victim", victim, ["requester", "youngest"]);
  const { trailMax, reserveMax, ...tasks } = record("tasks", options.tasks ?? {});
  if (trailMax !== undefined && trailMax !== 0) positiveInteger("tasks.trailMax", trailMax);
  if (reserveMax !== undefined && reserveMax !== 0) positiveInteger("tasks.reserveMax", reserveMax);
  for (const name of TASK_DELAYS) delay(`tasks.${name}`, tasks[name] ?? 1);
  for (const name of TASK_RETENTIONS) duration(`tasks.${name}`, (tasks as Record<string, number>)[name] ?? 1);
  if ((tasks.valueBytesMax ?? 0) > VALUE_BYTES_LIMIT) {
    throw new InvalidOptionError("tasks.valueBytesMax", tasks.valueBytesMax, `at most ${VALUE_BYTES_LIMIT}`);
  }
  checkCounts("locks", locks, LIMITS.locks);
  checkCounts("barriers", options.barriers ?? {}, LIMITS.barriers);
  checkCounts("elections", options.elections ?? {}, LIMITS.elections);
  checkCounts("schedules", options.schedules ?? {}, LIMITS.schedules);
  checkCounts("workstreams", options.workstreams ?? {}, LIMITS.workstreams);
  checkCounts("store", options.store ?? {}, LIMITS.store);
  checkCounts("tasks", tasks, LIMITS.tasks);
}

function checkCounts<Options extends object, Name extends string = never>(
  service: string,
  given: Options,
  names: AllNames<Options, Name>,
): void {
  known(service, record(service, given), names);
  for (const [name, limit] of Object.entries(given)) positiveInteger(`${service}.${name}`, limit as number);
}
