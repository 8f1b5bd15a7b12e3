/** What users say of an orchestrator and of a run. */
import type { Values } from "../../../machines/workflows/records.js";
import { InvalidOptionError } from "../../base/errors.js";
import { surface } from "../../base/mishaps.js";
import { shutdownMsOf } from "../../tree/node/core/services.js";
import type { Endpoint } from "../../node-api/node.js";
import { callable, delay, delayOrNone, positiveInteger, withMethods } from "../../base/option-checks.js";
import type { Random } from "../../base/time/clock.js";
import { anything, count, duration, fields } from "../definition/fields.js";
import type { Executors } from "../execution/agents.js";
import type { Retention, SqlSession, StateManager, UserWrite } from "../state/state-manager.js";
import { storeState } from "../state/store-state.js";

export interface WorkflowsOptions {
  /** Where runs are kept: `postgresState(…)`. @default the store of the tree, whose root needs `hosting` */
  readonly state?: StateManager;
  /** The functions that run steps in this process, by step type, as for `register`. @default none */
  readonly executors?: Executors;
  /** How many steps of one run may run at once, unless its definition says otherwise. @default 10 */
  readonly maxParallel?: number;
  /**
   * How many runs this process works on at once. Further runs wait, or go to other processes. A run whose tasks have
   * waited 5 s for a worker counts only against runs that need such a worker. Use 0 for a process that only
   * starts, controls and reads runs. @default 1_000
   */
  readonly runsMax?: number;
  /**
   * How often this process polls for changes by other processes, in milliseconds; at most a third of the state's
   * `leaseMs`. On PostgreSQL, 250 becomes a second after a minute without work. @default 250
   */
  readonly pollMs?: number;
  /** How long running steps may go on after `close` or a stop of the node, in milliseconds. The stop can end this sooner. Then they are aborted and run again elsewhere. @default the node's `shutdownTimeoutMs` */
  readonly drainMs?: number;
  /** How often a step may lose its process before it fails. @default 20 */
  readonly interruptionsMax?: number;
  /** The size limit of a result, a signal's value or a run's variables, as JSON. @default 1_048_576 */
  readonly valueBytesMax?: number;
  /** When runs that have ended are deleted; `{}` for never. @default never on PostgreSQL, { endedMax: 1_000 } in the store, or fewer if new runs need the space */
  readonly retention?: Retention;
  /** Returns the random numbers for the jitter of retries. @default Math.random */
  readonly random?: Random;
  /**
   * Receives errors of background work, such as an outage of the storage, at most every 30 s. @default a warning of the
   * process; in an application, a warning in its log
   */
  readonly onError?: (error: unknown) => void;
}

export interface RunOptions {
  /** The run's id. If a run with this id exists, the call uses that run and creates nothing. @default a new one */
  readonly id?: string;
  /** The run's input. Steps read it with `variable()`, and executors as `variables`. @default {} */
  readonly variables?: Values;
  /** Reads a missing variable as null instead of rejecting the run, also in its children. @default false; true for a declared workflow */
  readonly allowMissingVariables?: boolean;
  /** Values that every step gets, also in child workflows, such as a tenant or a traceparent. @default {} */
  readonly context?: Values;
  /** Up to 32 tags by which `list` finds the run. @default [] */
  readonly tags?: readonly string[];
  /** How many steps of this run may run at once. @default the definition's */
  readonly maxParallel?: number;
  /**
   * Your own writes, which commit in the transaction that creates the run.
   *
   * They are skipped if the run has already started. Otherwise they behave like the `writes` of `ChangeOptions`.
   *
   * @default []
   */
  readonly writes?: readonly UserWrite[];
  /**
   * A client of `pg` with an open transaction in the state's database, or an adapter with the same method `query`. The
   * run exists only if you commit. Needs `postgresState`. @default a transaction of its own
   */
  readonly transaction?: SqlSession;
}

export type ResolvedOptions = Required<WorkflowsOptions>;

/** They also apply in a process that only starts and signals runs. */
export const RUN_DEFAULTS = { maxParallel: 10, valueBytesMax: 1_048_576 } as const;

export const DEFAULT_POLL_MS = 250;

export const checkRetention = fields({ endedMs: duration, endedMax: count });

const check = fields({
  state: (option, state: object) => withMethods(option, state, ["commit", "load", "survey"]),
  executors: anything,
  maxParallel: positiveInteger,
  runsMax: count,
  pollMs: delay,
  drainMs: delayOrNone,
  interruptionsMax: count,
  valueBytesMax: positiveInteger,
  retention: checkRetention,
  random: callable,
  onError: callable,
});

/** @throws InvalidOptionError */
export function resolveOptions(node: Endpoint, options: WorkflowsOptions): ResolvedOptions {
  check("options", options);
  const { state = storeState(node) } = options;
  const pollMaxMs = (state.leaseMs ?? Infinity) / 3;
  const { pollMs = Math.min(DEFAULT_POLL_MS, pollMaxMs) } = options;
  if (pollMs > pollMaxMs)
    throw new InvalidOptionError("pollMs", pollMs, `at most a third of the state's leaseMs (${state.leaseMs})`);
  return {
    state,
    executors: options.executors ?? {},
    maxParallel: options.maxParallel ?? RUN_DEFAULTS.maxParallel,
    runsMax: options.runsMax ?? 1_000,
    pollMs,
    drainMs: options.drainMs ?? shutdownMsOf(node),
    interruptionsMax: options.interruptionsMax ?? 20,
    valueBytesMax: options.valueBytesMax ?? RUN_DEFAULTS.valueBytesMax,
    retention: options.retention ?? state.retention,
    random: options.random ?? Math.random,
    onError: options.onError ?? ((error) => surface(error, `the workflows of ${node.path} are delayed`)),
  };
}
