/** Checks a node's options and completes them, once, when the node is created. */
import { resolveLogger } from "../../../base/logging/resolve-logger.js";
import { localIntervalMs } from "../../../../machines/node/heartbeat-interval.js";
import type { Thresholds } from "../../../../machines/node/thresholds.js";
import { InvalidOptionError } from "../../../base/errors.js";
import {
  assertThreshold,
  atLeast,
  boundedText,
  callable,
  delay,
  delayOrNone,
  flag,
  known,
  list,
  oneOf,
  positiveInteger,
  record,
  withMethods,
} from "../../../base/option-checks.js";
import { assertNotReserved } from "../../protocol/client-path.js";
import { assertPath } from "../../protocol/path.js";
import { realClock } from "../../../base/time/real-clock.js";
import { steadyClock } from "../../../base/time/steady-clock.js";
import { assertTransport } from "../../transport/transport.js";
import { assertProgress, resolveChildSpec, resolveSupervision } from "./child-options.js";
import { assertCommands } from "./commands.js";
import { DETECTION_PRESETS, NODE_DEFAULTS } from "./defaults.js";
import { guardedInspect, guardedRandom } from "./guarded.js";
import { resolveTelemetry } from "./instruments.js";
import type { NodeOptions, ResolvedNodeOptions } from "./options.js";
import { sharedOptions, shareOptions } from "./shared-options.js";

const OPTION_NAMES: readonly (keyof NodeOptions | "extend" | "telemetry" | "machine" | "input" | "machineOptions")[] = [
  "path",
  "transport",
  "machine",
  "input",
  "machineOptions",
  "children",
  "supervision",
  "acceptJoining",
  "childrenMax",
  "forgetJoinedAfterMs",
  "clientsMax",
  "version",
  "commands",
  "requests",
  "authorize",
  "authorizeCacheMs",
  "directSessionsMax",
  "treeId",
  "thresholds",
  "initTimeoutMs",
  "recoveryTimeoutMs",
  "cleanupTimeoutMs",
  "commandTimeoutMs",
  "hopsMax",
  "shutdownTimeoutMs",
  "backoff",
  "detection",
  "heartbeat",
  "failureDetector",
  "handoverMs",
  "onFailed",
  "onOrphaned",
  "concurrency",
  "queueMax",
  "linkQueueMax",
  "outcomesMax",
  "outcomesMaxBytes",
  "abandonedHandlersMax",
  "epochStore",
  "extend",
  "logger",
  "telemetry",
  "revealPayloads",
  "inspect",
  "clock",
  "random",
];

const CLOCK_METHODS = ["now", "wallNow", "setTimeout", "clearTimeout", "defer"];

/**
 * Checks and completes the options.
 *
 * @throws InvalidOptionError, InvalidPathError
 */
export function resolveNodeOptions(options: NodeOptions): ResolvedNodeOptions {
  const { path } = record("options", options);
  const shared = sharedOptions(options);
  if (shared === undefined) known("options", options, OPTION_NAMES);
  assertPath("path", path);
  assertNotReserved("path", path);
  return shared ?? resolveAnew(options);
}

function resolveAnew(options: NodeOptions & { readonly telemetry?: unknown }): ResolvedNodeOptions {
  const { transport, clock = realClock, random = Math.random } = options;
  assertTransport(transport);
  assertCommands("commands", options.commands ?? {});
  assertCommands("requests", options.requests ?? {});
  const resolved: ResolvedNodeOptions = {
    transport,
    ...resolveChildren(options),
    commands: { ...options.commands },
    requests: { ...options.requests },
    authorize: options.authorize === undefined ? null : callable("authorize", options.authorize),
    authorizeCacheMs:
      options.authorizeCacheMs === undefined ? null : delay("authorizeCacheMs", options.authorizeCacheMs),
    version: resolveVersion(options),
    treeId: options.treeId ?? transport.tree,
    ...resolveTimes(options),
    isInitTimeoutSet: options.initTimeoutMs !== undefined,
    ...resolveBounds(options),
    thresholds: resolveThresholds(options),
    onFailed: oneOf("onFailed", options.onFailed ?? NODE_DEFAULTS.onFailed, ["recover", "end"]),
    onOrphaned: oneOf("onOrphaned", options.onOrphaned ?? NODE_DEFAULTS.onOrphaned, ["continue", "pause", "stop"]),
    epochStore: options.epochStore ? withMethods("epochStore", options.epochStore, ["next"]) : null,
    logger: options.logger ? resolveLogger(options.logger) : null,
    telemetry: resolveTelemetry(options.telemetry, clock),
    revealPayloads: flag("revealPayloads", options.revealPayloads ?? false),
    inspect: options.inspect ? guardedInspect(options.inspect) : null,
    clock: steadyClock(withMethods("clock", clock, CLOCK_METHODS)),
    random: guardedRandom(callable("random", random)),
  };
  assertRelations(resolved);
  shareOptions(options, resolved);
  return resolved;
}

function resolveChildren(
  options: NodeOptions,
): Pick<ResolvedNodeOptions, "children" | "supervision" | "acceptJoining" | "childrenMax" | "forgetJoinedAfterMs"> {
  const supervision = resolveSupervision(options.supervision === undefined ? {} : options.supervision);
  const seen = new Set<string>();
  const children = list("children", options.children ?? []).map((child, index) => {
    const option = `children[${index}]`;
    const spec = resolveChildSpec(option, child, supervision);
    if (seen.has(spec.id)) throw new InvalidOptionError(`${option}.id`, spec.id, "unique among the children");
    seen.add(spec.id);
    return spec;
  });
  return {
    children,
    supervision,
    acceptJoining: flag("acceptJoining", options.acceptJoining ?? NODE_DEFAULTS.acceptJoining),
    childrenMax: positiveInteger("childrenMax", options.childrenMax ?? NODE_DEFAULTS.childrenMax),
    forgetJoinedAfterMs: delay("forgetJoinedAfterMs", options.forgetJoinedAfterMs ?? NODE_DEFAULTS.forgetJoinedAfterMs),
  };
}

function resolveVersion({ version = NODE_DEFAULTS.version }: NodeOptions): string {
  if (typeof version === "string" && version.length <= 64 && version.isWellFormed()) return version;
  throw new InvalidOptionError("version", version, "a well-formed string of at most 64 characters");
}

function resolveTimes(options: NodeOptions) {
  const { recoveryTimeoutMs = NODE_DEFAULTS.recoveryTimeoutMs } = options;
  const preset = DETECTION_PRESETS[oneOf("detection", options.detection ?? "patient", ["patient", "fast"])];
  const heartbeat = {
    minMs: delay("heartbeat.minMs", options.heartbeat?.minMs ?? preset.heartbeat.minMs),
    maxMs: delay("heartbeat.maxMs", options.heartbeat?.maxMs ?? preset.heartbeat.maxMs),
  };
  const failureDetector = {
    pauseMs: delay("failureDetector.pauseMs", options.failureDetector?.pauseMs ?? preset.failureDetector.pauseMs),
    deadMs: delay("failureDetector.deadMs", options.failureDetector?.deadMs ?? preset.failureDetector.deadMs),
  };
  return {
    initTimeoutMs: delay("initTimeoutMs", options.initTimeoutMs ?? NODE_DEFAULTS.initTimeoutMs),
    recoveryTimeoutMs: recoveryTimeoutMs === null ? null : delay("recoveryTimeoutMs", recoveryTimeoutMs),
    cleanupTimeoutMs: delay("cleanupTimeoutMs", options.cleanupTimeoutMs ?? NODE_DEFAULTS.cleanupTimeoutMs),
    commandTimeoutMs: delay("commandTimeoutMs", options.commandTimeoutMs ?? NODE_DEFAULTS.commandTimeoutMs),
    shutdownTimeoutMs: delay("shutdownTimeoutMs", options.shutdownTimeoutMs ?? NODE_DEFAULTS.shutdownTimeoutMs),
    backoff: {
      baseMs: delay("backoff.baseMs", options.backoff?.baseMs ?? NODE_DEFAULTS.backoff.baseMs),
      maxMs: delay("backoff.maxMs", options.backoff?.maxMs ?? NODE_DEFAULTS.backoff.maxMs),
    },
    heartbeat,
    failureDetector,
    handoverMs: delayOrNone("handoverMs", options.handoverMs ?? NODE_DEFAULTS.handoverMs),
    localIntervalMs: localIntervalMs(heartbeat),
  };
}

function resolveBounds(options: NodeOptions) {
  return {
    clientsMax:
      options.clientsMax === 0 ? 0 : positiveInteger("clientsMax", options.clientsMax ?? NODE_DEFAULTS.clientsMax),
    directSessionsMax: positiveInteger(
      "directSessionsMax",
      options.directSessionsMax ?? NODE_DEFAULTS.directSessionsMax,
    ),
    hopsMax: positiveInteger("hopsMax", options.hopsMax ?? NODE_DEFAULTS.hopsMax),
    concurrency: positiveInteger("concurrency", options.concurrency ?? NODE_DEFAULTS.concurrency),
    queueMax: positiveInteger("queueMax", options.queueMax ?? NODE_DEFAULTS.queueMax),
    linkQueueMax: positiveInteger("linkQueueMax", options.linkQueueMax ?? NODE_DEFAULTS.linkQueueMax),
    outcomesMax: positiveInteger("outcomesMax", options.outcomesMax ?? NODE_DEFAULTS.outcomesMax),
    outcomesMaxBytes: positiveInteger("outcomesMaxBytes", options.outcomesMaxBytes ?? NODE_DEFAULTS.outcomesMaxBytes),
    abandonedHandlersMax: positiveInteger(
      "abandonedHandlersMax",
      options.abandonedHandlersMax ?? NODE_DEFAULTS.abandonedHandlersMax,
    ),
  };
}

function resolveThresholds(options: NodeOptions): Thresholds {
  const thresholds: Thresholds = {
    degraded: options.thresholds?.degraded ?? NODE_DEFAULTS.thresholds.degraded,
    failed: options.thresholds?.failed ?? NODE_DEFAULTS.thresholds.failed,
  };
  assertThreshold("thresholds.degraded", thresholds.degraded);
  assertThreshold("thresholds.failed", thresholds.failed);
  return thresholds;
}

function assertAllProgress({ children, supervision, heartbeat }: ResolvedNodeOptions): void {
  for (const [index, { owned }] of children.entries()) {
    if (owned !== null) assertProgress(`children[${index}]`, owned.spec, heartbeat.maxMs);
  }
  if (supervision.template !== null) assertProgress("supervision.template", supervision.template, heartbeat.maxMs);
}

function assertRelations(options: ResolvedNodeOptions): void {
  const { heartbeat, failureDetector, backoff, treeId, children, childrenMax } = options;
  atLeast("heartbeat.maxMs", heartbeat.maxMs, "heartbeat.minMs", heartbeat.minMs);
  atLeast("backoff.maxMs", backoff.maxMs, "backoff.baseMs", backoff.baseMs);
  atLeast("childrenMax", childrenMax, "the number of listed children", children.length);
  assertAllProgress(options);
  const suspicionMs = heartbeat.maxMs + failureDetector.pauseMs;
  if (failureDetector.deadMs <= suspicionMs) {
    const rule = `> heartbeat.maxMs + failureDetector.pauseMs (${suspicionMs})`;
    throw new InvalidOptionError("failureDetector.deadMs", failureDetector.deadMs, rule);
  }
  boundedText("treeId", treeId, 64);
}
