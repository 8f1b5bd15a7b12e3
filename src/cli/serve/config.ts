/** The settings of `fractal-tree serve`: a file, overridden by environment variables. Its sections are the library's own options. */
import { existsSync } from "node:fs";
import { LOG_LEVELS, type LogLevel } from "../../base/logging/logger.js";
import type { DashboardOptions } from "../../dashboard.js";
import { InvalidOptionError } from "../../base/errors.js";
import type { NodeOptions, PoolOptions } from "../../index.js";
import { propertyOf } from "../../base/mishaps.js";
import { present } from "../../operations/observe/params.js";
import { known, oneOf, record } from "../../base/option-checks.js";
import { namesOf } from "../../base/option-names.js";
import type { MetricsOptions } from "../../prometheus.js";
import type { HostingOptions } from "../../services.js";
import { text } from "../../coordination/client/request-checks.js";
import { splitList } from "../../base/text-input.js";
import type { PostgresStateOptions, WorkflowsOptions } from "../../workflows.js";
import { CONNECTION_OPTIONS, type ConnectionFlags } from "../connection.js";
import { boardLimits, environment, integerVariable, listVariable, postgresVariables } from "../environment.js";
import { ConfigFile } from "./config-file.js";

export const USAGE = "usage: fractal-tree serve [--config FILE] [--root NAME] [--check] [--json] [connection options]";

const ENGINES = ["jetstream", "raft", "memory"] as const;

interface Sections {
  readonly connection: ConnectionFlags;
  /** With the options of that engine. */
  readonly log: { readonly engine: (typeof ENGINES)[number] };
  readonly node: Partial<NodeOptions>;
  readonly pools: Readonly<Record<string, PoolOptions | null>>;
  readonly services: HostingOptions;
  readonly workflows: WorkflowsOptions;
  /** Empty to keep workflows in the tree's store. */
  readonly postgres: PostgresStateOptions;
  readonly metrics: MetricsOptions;
  readonly dashboard: DashboardOptions & { readonly enabled: boolean };
  readonly http: { readonly host: string; readonly port: number };
}

export interface ServeConfig extends Sections {
  readonly root: string | undefined;
  readonly logLevel: LogLevel;
}

const DEFAULTS: Sections = {
  connection: {},
  log: { engine: "jetstream" },
  node: {},
  pools: {},
  services: {},
  workflows: {},
  postgres: {},
  metrics: {},
  dashboard: { enabled: true },
  http: { host: "127.0.0.1", port: 9464 },
};

const SECTIONS = Object.keys(DEFAULTS) as readonly (keyof Sections)[];
const PORT_MAX = 65_535;

/** Opens the file that `--config` or its variable names. @throws UsageError */
export function openConfigFile(path = environment("FRACTAL_TREE_CONFIG")): ConfigFile {
  return new ConfigFile(path, USAGE);
}

/** Combines the defaults, the file and the variables. @throws UsageError, InvalidOptionError */
export function readConfig({ data }: ConfigFile = openConfigFile()): ServeConfig {
  const file = withLists(data);
  known("options", file, ["root", "logLevel", ...SECTIONS]);
  const overrides = fromEnvironment(file);
  const merged = (name: keyof Sections) => ({
    ...DEFAULTS[name],
    ...record(name, file[name] ?? {}),
    ...present(overrides[name] ?? {}),
  });
  return {
    ...checked(Object.fromEntries(SECTIONS.map((name) => [name, merged(name)])) as unknown as Sections),
    root: environment("FRACTAL_TREE_ROOT") ?? file.root,
    logLevel: oneOf(
      "logLevel",
      (environment("FRACTAL_TREE_LOG_LEVEL") ?? file.logLevel ?? "info") as LogLevel,
      LOG_LEVELS,
    ),
  };
}

/** Settings with several values take a list as well as a comma-separated string. */
function withLists(data: Readonly<Record<string, unknown>>): Partial<ServeConfig> {
  const file = { ...data };
  const convert = (section: string, key: string, to: (value: unknown) => unknown): void => {
    const value = propertyOf(file[section], key);
    if (value !== undefined) file[section] = { ...(file[section] as object), [key]: to(value) };
  };
  convert("connection", "servers", (servers) => stringsOf(servers)?.join() ?? servers);
  convert("log", "members", (members) => stringsOf(members) ?? members);
  convert("dashboard", "origins", (origins) => stringsOf(origins) ?? origins);
  const ids = stringsOf(file["pools"]);
  return ids === undefined ? file : { ...file, pools: Object.fromEntries(ids.map((id) => [id, {}])) };
}

function stringsOf(value: unknown): readonly string[] | undefined {
  if (typeof value === "string") return splitList(value);
  return Array.isArray(value) && value.every((each) => typeof each === "string") ? value : undefined;
}

function fromEnvironment({ services, pools }: Partial<ServeConfig>): { readonly [Name in keyof Sections]?: object } {
  return {
    log: {
      engine: environment("FRACTAL_TREE_ENGINE"),
      replicas: integerVariable("FRACTAL_TREE_REPLICAS", USAGE),
      dir: raftFolder(),
      member: environment("FRACTAL_TREE_RAFT_MEMBER"),
      cluster: environment("FRACTAL_TREE_RAFT_CLUSTER"),
      members: listVariable("FRACTAL_TREE_RAFT_MEMBERS"),
    },
    pools: Object.fromEntries(listVariable("FRACTAL_TREE_POOLS")?.map((id) => [id, pools?.[id] ?? {}]) ?? []),
    services: { tasks: { ...record("services.tasks", services?.tasks ?? {}), ...boardLimits(USAGE) } },
    postgres: postgresVariables(),
    dashboard: {
      token: environment("FRACTAL_TREE_DASHBOARD_TOKEN"),
      origins: listVariable("FRACTAL_TREE_DASHBOARD_ORIGINS"),
    },
    http: { host: environment("FRACTAL_TREE_HTTP_HOST"), port: integerVariable("FRACTAL_TREE_HTTP_PORT", USAGE, 0) },
  };
}

/** A folder that was created with the variable's stray characters in its name holds the member's data. */
function raftFolder(): string | undefined {
  const untrimmed = process.env["FRACTAL_TREE_RAFT_DIR"] ?? "";
  return existsSync(untrimmed) ? untrimmed : environment("FRACTAL_TREE_RAFT_DIR");
}

/** Lists the settings that are accepted but have no effect. */
export function ignoredSettings({ node, log }: ServeConfig): readonly string[] {
  const ofNode = ["path", "transport", "logger", "telemetry"].filter((key) => key in node);
  const ofLog = Object.keys(log).filter((key) => log.engine === "memory" && key !== "engine" && /^[a-z]+$/i.test(key));
  return [
    ...ofNode.map((key) => `node.${key} is ignored; use the settings root, connection, logLevel and metrics`),
    ...ofLog.map((key) => `log.${key} is ignored, because the engine is memory`),
  ];
}

/** The driver would take a part of the password for the host or the database, and name it in its errors. */
function checkConnectionString(value: unknown): void {
  if (typeof value !== "string") return;
  const isUrl = /^(?:[\w+]+:\/\/|socket:|\/)/.test(value.trim());
  if (isUrl && !/^\s*[\w+]+:\/\/[^/:?#]*:[^/?#]*(?:\/[^?]*|#.*|\?[^=]*)@/.test(value)) return;
  const rule = "a URL that starts with postgresql://, with any / ? # in its password percent-encoded";
  throw new InvalidOptionError("postgres.connectionString", value, rule);
}

/** The other sections are checked by the functions that take them. */
function checked(sections: Sections): Sections {
  const { connection, log, http } = sections;
  known("connection", connection, namesOf(CONNECTION_OPTIONS));
  for (const [name, value = ""] of Object.entries(connection)) text(`connection.${name}`, value);
  checkConnectionString(sections.postgres.connectionString);
  oneOf("log.engine", log.engine, ENGINES);
  known("http", http, ["host", "port"]);
  text("http.host", http.host);
  if (!Number.isInteger(http.port) || http.port < 0 || http.port > PORT_MAX)
    throw new InvalidOptionError("http.port", http.port, `an integer from 0 to ${PORT_MAX}`);
  return sections;
}
