/**
 * Derives the options of a pool's node from its parent's. Some of those would be wrong for a pool: with `children`, it
 * would start its parent's children again. So a new option of a node compiles only once it is in `Inherited` or in `own`.
 */
import { resolveSupervision } from "../tree/node/options/child-options.js";
import { NODE_DEFAULTS } from "../tree/node/options/defaults.js";
import type { ResolvedNodeOptions } from "../tree/node/options/options.js";
import type { ResolvedPoolOptions } from "./pool-options.js";

/** The options that a pool takes from its parent unchanged. */
type Inherited =
  | "transport"
  | "treeId"
  | "version"
  | "clientsMax"
  | "directSessionsMax"
  | "authorize"
  | "authorizeCacheMs"
  | "initTimeoutMs"
  | "isInitTimeoutSet"
  | "cleanupTimeoutMs"
  | "commandTimeoutMs"
  | "shutdownTimeoutMs"
  | "hopsMax"
  | "backoff"
  | "heartbeat"
  | "localIntervalMs"
  | "failureDetector"
  | "handoverMs"
  | "onFailed"
  | "concurrency"
  | "isConcurrencySet"
  | "queueMax"
  | "linkQueueMax"
  | "outcomesMax"
  | "outcomesMaxBytes"
  | "abandonedHandlersMax"
  | "logger"
  | "telemetry"
  | "inspect"
  | "revealPayloads"
  | "logCrashReports"
  | "clock"
  | "random";

export function optionsWithin(
  parent: ResolvedNodeOptions,
  { membersMax, confine }: ResolvedPoolOptions,
): ResolvedNodeOptions {
  const inherited: Pick<ResolvedNodeOptions, Inherited> = parent;
  const own: Required<Omit<ResolvedNodeOptions, Inherited>> = {
    children: [],
    supervision: resolveSupervision({}),
    commands: {},
    requests: {},
    acceptJoining: true,
    childrenMax: membersMax,
    // A member that FAILED may recover, and answer what it has.
    forgetJoinedAfterMs: parent.failureDetector.deadMs,
    forgetsAutonomous: true,
    thresholds: NODE_DEFAULTS.thresholds,
    recoveryTimeoutMs: null,
    onOrphaned: "continue",
    autonomous: false,
    epochStore: null,
    confine,
  };
  return { ...inherited, ...own };
}
