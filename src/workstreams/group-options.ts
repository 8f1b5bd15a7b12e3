/** What users say of groups and streams, checked and made complete. */
import { resolve } from "node:path";
import type { Needs } from "../../machines/tasks/limits/fitting.js";
import {
  type Amounts,
  CONVERGENCE_TYPES,
  FALLBACKS,
  FILE_ACCESSES,
  GROUP_PROTOCOLS,
  type GroupSettings,
  type Letter,
  NAME_LENGTH_MAX,
  STATE_TYPES,
  type StreamWish,
  WORKSPACE_TYPES,
} from "../../machines/workstreams/requests.js";
import { InvalidOptionError } from "../base/errors.js";
import {
  atLeast,
  delay,
  delayOrNone,
  flag,
  known,
  list,
  nonNegativeInteger,
  oneOf,
  positiveInteger,
  record,
} from "../base/option-checks.js";
import { namesOf } from "../base/option-names.js";
import { text } from "../coordination/client/request-checks.js";
import { toNeeds } from "../tasks/task-options.js";
import { copyOf } from "./copy.js";
import { isPattern } from "./files/ignore-rules.js";
import type { SendOptions } from "./running-workstream.js";

export interface WorkstreamOptions {
  /** Names it in its group; at most 128 characters. */
  readonly id: string;
  /** Selects the worker's handler. @default its id */
  readonly type?: string;
  /** What its worker must have, as the `needs` of a task. @default nothing */
  readonly capabilities?: Needs | readonly string[];
  /** Streams of the group whose results and files it begins with. @default [] */
  readonly dependencies?: readonly string[];
  /** What the handler gets: plain data. */
  readonly input?: unknown;
}

export interface GroupOptions extends Partial<GroupSettings> {
  /** With these the group runs to its end by itself. Without, it stays open for `register` until somebody asks it to converge. */
  readonly streams?: readonly WorkstreamOptions[];
}

const ALWAYS_IGNORED = [".git", "node_modules"];

/** @throws InvalidOptionError, like all below */
export function resolveGroupOptions(options: GroupOptions): GroupSettings {
  const { protocols = GROUP_PROTOCOLS } = record("options", options);
  for (const [place, each] of list("protocols", protocols).entries())
    oneOf(`protocols[${place}]`, each, GROUP_PROTOCOLS);
  const settings: GroupSettings = {
    convergence: oneOf("convergence", options.convergence ?? "barrier", CONVERGENCE_TYPES),
    checkpointIntervalMs: delay("checkpointIntervalMs", options.checkpointIntervalMs ?? 300_000),
    state: oneOf("state", options.state ?? "centralized", STATE_TYPES),
    syncIntervalMs: delay("syncIntervalMs", options.syncIntervalMs ?? 300_000),
    protocols: GROUP_PROTOCOLS.filter((each) => protocols.includes(each)),
    resources: amounts("resources", options.resources ?? {}),
    ...resolveIsolation(options),
    ...resolveRecovery(options),
  };
  known("options", options, [...new Set(["streams", ...namesOf(settings), "gitignore"] as const)]);
  return settings;
}

function resolveIsolation({ target = null, ignore = [], gitignore = false, ...options }: GroupOptions) {
  for (const [place, each] of list("ignore", ignore).entries()) text(`ignore[${place}]`, each);
  return {
    target: target === null ? null : resolve(text("target", target)),
    ignore: [...new Set([...ALWAYS_IGNORED, ...ignore])],
    // Left out when off, so that the settings equal the stored ones of a group that release 0.1.0 has opened.
    ...(flag("gitignore", gitignore) && { gitignore }),
    workspace: oneOf("workspace", options.workspace ?? "isolated", WORKSPACE_TYPES),
    fileAccess: oneOf("fileAccess", options.fileAccess ?? "exclusive_write", FILE_ACCESSES),
  };
}

function resolveRecovery(options: GroupOptions) {
  const timeoutMs = delay("timeoutMs", options.timeoutMs ?? 600_000);
  const heartbeatIntervalMs = delay(
    "heartbeatIntervalMs",
    options.heartbeatIntervalMs ?? Math.min(60_000, Math.ceil(timeoutMs / 3)),
  );
  atLeast("timeoutMs", timeoutMs, "twice heartbeatIntervalMs", 2 * heartbeatIntervalMs);
  return {
    timeoutMs,
    heartbeatIntervalMs,
    graceMs: delay("graceMs", options.graceMs ?? Math.min(30_000, timeoutMs)),
    requireProgress: flag("requireProgress", options.requireProgress ?? false),
    retriesMax: nonNegativeInteger("retriesMax", options.retriesMax ?? 2),
    retryDelayMs: delayOrNone("retryDelayMs", options.retryDelayMs ?? 1_000),
    fallback: oneOf("fallback", options.fallback ?? "sequential", FALLBACKS),
  };
}

/**
 * Every worker has this capability. The streams that releases up to 0.12.0 have stored need it if their group ignores a
 * pattern, and a stream that is registered again must equal its stored self.
 */
export const KNOWS_PATTERNS = { workstreamPatterns: true } as const;

export function toStreamWishes(streams: readonly WorkstreamOptions[], settings?: GroupSettings): readonly StreamWish[] {
  const hasPatterns = settings?.gitignore === true || settings?.ignore.some(isPattern) === true;
  return list("streams", streams).map((stream, place) => {
    const option = `streams[${place}]`;
    known(option, record(option, stream), ["id", "type", "capabilities", "dependencies", "input"]);
    const { id, type = id, capabilities, dependencies = [], input } = stream;
    return {
      id: shortName(`${option}.id`, id),
      type: shortName(`${option}.type`, type),
      needs: { ...toNeeds(`${option}.capabilities`, capabilities), ...(hasPatterns && KNOWS_PATTERNS) },
      dependencies: list(`${option}.dependencies`, dependencies).map((each, at) =>
        shortName(`${option}.dependencies[${at}]`, each),
      ),
      input: copyOf(`${option}.input`, input),
    };
  });
}

export function toLetter(to: string | null, body: unknown, options: SendOptions = {}): Letter {
  known("options", record("options", options), ["isDurable", "timeoutMs", "signal"]);
  return { to, body: copyOf("body", body), isDurable: flag("isDurable", options.isDurable ?? false) };
}

export function shortName(option: string, value: string): string {
  if (text(option, value).length <= NAME_LENGTH_MAX && !value.includes("\n")) return value;
  throw new InvalidOptionError(option, value, `one line of at most ${NAME_LENGTH_MAX} characters`);
}

export function amounts(option: string, value: Amounts): Amounts {
  for (const [name, amount] of Object.entries(record(option, value))) positiveInteger(`${option}.${name}`, amount);
  return value;
}
