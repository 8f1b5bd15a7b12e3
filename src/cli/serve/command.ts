/** `fractal-tree serve`: a root that hosts all services, with no code of the user's. */
import { resolveLogger } from "../../base/logging/resolve-logger.js";
import {
  InvalidOptionError,
  InvalidPathError,
  type Log,
  memoryLog,
  memoryTransport,
  type Transport,
} from "../../index.js";
import { healthHandlerOf } from "../../nodes/health.js";
import { textOf, toError } from "../../base/mishaps.js";
import { connectNats, jetStreamLog } from "../../nats.js";
import { prometheusMetrics } from "../../prometheus.js";
import { raftLog, type RaftLogOptions } from "../../raft.js";
import { resolveRaftOptions } from "../../log/raft/options.js";
import { postgresState } from "../../workflows.js";
import {
  type Closable,
  closing,
  CONNECTION_HELP,
  CONNECTION_OPTIONS,
  type ConnectionFlags,
  natsOptionsOf,
} from "../connection.js";
import { withoutRepeats } from "../../tree/transport/refusals.js";
import { interruptible } from "../interruption.js";
import { FLAG, OUTPUT_OPTIONS, parseOptions, showHelp, TEXT, UsageError } from "../usage.js";
import type { ConfigFile } from "./config-file.js";
import { ignoredSettings, openConfigFile, readConfig, type ServeConfig, USAGE } from "./config.js";
import { RootDashboard } from "./dashboard.js";
import { openPort } from "./http.js";
import { checkRoot, Root } from "./root.js";

const HELP = `${USAGE}

Runs the root of a tree with locks, barriers, elections, the store, tasks, schedules, workstreams and workflows. Of
several such processes one leads and the others stand by. Each logs JSON to stdout and answers /livez, /readyz and
/metrics; the leader shows /dashboard.

  --config FILE        FRACTAL_TREE_CONFIG     YAML or JSON: see docs/reference/serve.md. Variables override it
  --root NAME          FRACTAL_TREE_ROOT       the root's path. Default: the tree's name
  --check                                      checks the settings without connecting
  --json                                       the answer of --check, and any failure, as JSON

  FRACTAL_TREE_ENGINE            where the log is kept: jetstream (default), raft, or memory for one process
  FRACTAL_TREE_REPLICAS          jetstream: servers that keep each record. Default: 3 in a cluster, else 1
  FRACTAL_TREE_RAFT_DIR          raft: this member's folder,
  FRACTAL_TREE_RAFT_MEMBER       its name,
  FRACTAL_TREE_RAFT_MEMBERS      and the names of all, separated by commas
  FRACTAL_TREE_RAFT_CLUSTER      raft: the id from "fractal-tree raft init". A new cluster of several members needs it
  FRACTAL_TREE_POOLS             pools below the root, separated by commas
  FRACTAL_TREE_POSTGRES_URL      keeps workflows there; needs the package pg. Default: in the tree's store
  FRACTAL_TREE_POSTGRES_SCHEMA   of their tables. Default: fractal_tree
  FRACTAL_TREE_MAX_WORKERS       most workers that the task queue accepts. Default: 10000
  FRACTAL_TREE_CLAIM_TIMEOUT_MS  how long a claim waits for the task queue's answer. Default: 5000
  FRACTAL_TREE_PUSH_TIMEOUT_MS   how long a pushed task waits for capacity at its worker. Default: 10000
  FRACTAL_TREE_HTTP_HOST         default: 127.0.0.1
  FRACTAL_TREE_HTTP_PORT         default: 9464; 0 for any free one
  FRACTAL_TREE_DASHBOARD_TOKEN   default: a random one, in the link that is logged
  FRACTAL_TREE_DASHBOARD_ORIGINS its addresses other than localhost and IP addresses, separated by commas
  FRACTAL_TREE_LOG_LEVEL         debug, info (default), warn, error or silent

${CONNECTION_HELP}

Exit codes: 0 stopped in order by a signal, 1 failed, 2 bad settings.`;

const OPTIONS = { ...CONNECTION_OPTIONS, ...OUTPUT_OPTIONS, config: TEXT, root: TEXT, check: FLAG };

/** Resolves to the exit code. @throws UsageError, Error */
export async function serve(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, OPTIONS, USAGE);
  if (flags.help === true) return showHelp(HELP);
  const file = openConfigFile(flags.config);
  file.warnings.forEach(warn);
  const { signal, end } = interruptible();
  try {
    const prepared = prepareFrom(file, flags);
    const warnings = [...ignoredSettings(prepared.config)];
    const engineError = engineErrorOf(prepared.config.log);
    // A check may run where the engine's variables, such as the Raft folder, are not set.
    const isLeftToVariables = flags.check === true && engineError?.value === undefined;
    if (engineError !== null && !isLeftToVariables) throw engineError;
    if (engineError !== null)
      warnings.push(`a variable must complete the log's settings where the root runs: ${file.explain(engineError)}`);
    warnings.forEach(warn);
    if (flags.check === true) console.log(verdictOn(prepared.path, [...file.warnings, ...warnings], flags));
    else await run(prepared, signal);
    return 0;
  } catch (error) {
    throw isSettingError(error) ? new UsageError(file.explain(error), USAGE) : error;
  } finally {
    end();
  }
}

function warn(warning: string): void {
  console.error(`fractal-tree: warning: ${warning}`);
}

function isSettingError(error: unknown): error is InvalidOptionError | InvalidPathError {
  return error instanceof InvalidOptionError || error instanceof InvalidPathError;
}

function verdictOn(root: string, warnings: readonly string[], { json }: { readonly json?: boolean }): string {
  if (json === true) return JSON.stringify({ ok: true, root, ...(warnings.length > 0 && { warnings }) });
  return `the settings of the root ${root} are valid${warnings.length > 0 ? ", with warnings" : ""}`;
}

function engineErrorOf({ engine, ...options }: ServeConfig["log"]): InvalidOptionError | InvalidPathError | null {
  const transport = memoryTransport();
  try {
    if (engine === "raft") resolveRaftOptions({ ...(options as RaftLogOptions), transport });
    if (engine === "jetstream") jetStreamLog(transport, options);
    return null;
  } catch (error) {
    if (!isSettingError(error)) throw error;
    // JetStream rejects the stand-in transport after it has checked its options.
    return error.value === transport ? null : error;
  }
}

type Flags = ConnectionFlags & { readonly root?: string };

/** Only the functions that take the options know which of them are sections, and may therefore be empty. */
function prepareFrom(file: ConfigFile, flags: Flags): ReturnType<typeof prepare> {
  for (;;) {
    try {
      return prepare(readConfig(file), flags);
    } catch (error) {
      if (!file.dropEmptySection(error)) throw error;
    }
  }
}

/** All that needs no connection. */
function prepare(config: ServeConfig, flags: Flags) {
  const nats = natsOptionsOf(flags, USAGE, config.connection);
  const path = flags.root ?? config.root ?? nats.tree;
  checkRoot(config, path);
  const database = Object.keys(config.postgres).length === 0 ? null : postgresState(config.postgres);
  const dashboard = new RootDashboard(config.dashboard);
  return { config, nats, path, database, dashboard, telemetry: prometheusMetrics(config.metrics) };
}

async function run(
  { config, nats, path, database, dashboard, telemetry }: ReturnType<typeof prepare>,
  signal: AbortSignal,
): Promise<void> {
  const logger = resolveLogger(config.logLevel);
  const onError = (error: unknown): void =>
    logger.warn({ event: "serve.troubled", path, err: toError(error) }, textOf(error));
  await using state = database;
  await state?.initialize();
  await using transport = closing(await connectNats({ ...nats, onError: withoutRepeats(onError) }));
  await using log = closing(openLog(config.log, transport, onError));
  const root = new Root(config, { path, transport, log, logger, telemetry }, (node) => void dashboard.show(node));
  await using http = await openPort(config.http, {
    health: healthHandlerOf(() => root.publicHealth),
    metrics: telemetry.handler,
    dashboard,
  });
  logger.info({ event: "serve.listening", path, url: http.url }, `health and metrics are at ${http.url}`);
  const url = dashboard.link(`${http.url}/dashboard`);
  if (dashboard.isEnabled) logger.info({ event: "serve.dashboard", path, url }, `the dashboard is at ${url}`);
  await root.run(signal, { onError, ...(state !== null && { state }) });
}

function openLog(
  { engine, ...options }: ServeConfig["log"],
  transport: Transport,
  onWarning: (error: Error) => void,
): Log & Closable {
  if (engine === "raft") return raftLog({ ...(options as RaftLogOptions), transport, onWarning });
  return engine === "jetstream" ? jetStreamLog(transport, options) : memoryLog(options);
}
