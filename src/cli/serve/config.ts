/** The settings of `fractal-tree serve`: a file, overridden by environment variables. Its sections are the library's own options. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import type { DashboardOptions } from "../../dashboard.js";
import { InvalidOptionError } from "../../errors.js";
import type { NodeOptions, PoolOptions } from "../../index.js";
import { textOf } from "../../mishaps.js";
import { known, oneOf, record } from "../../option-checks.js";
import type { MetricsOptions } from "../../prometheus.js";
import type { HostingOptions } from "../../services.js";
import { text } from "../../services/client/request-checks.js";
import type { PostgresStateOptions, WorkflowsOptions } from "../../workflows.js";
import { CONNECTION_OPTIONS, type ConnectionFlags } from "../connection.js";
import { boardLimits, environment, integerVariable, postgresVariables, present } from "../environment.js";
import { UsageError } from "../usage.js";
import { type Level, LEVELS } from "./json-logger.js";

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
  readonly logLevel: Level;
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

/** @throws UsageError, InvalidOptionError */
export function readConfig(path = environment("FRACTAL_TREE_CONFIG")): ServeConfig {
  const file = path === undefined ? {} : readFile(path);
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
    logLevel: oneOf("logLevel", (environment("FRACTAL_TREE_LOG_LEVEL") ?? file.logLevel ?? "info") as Level, LEVELS),
  };
}

function readFile(path: string): Partial<ServeConfig> {
  try {
    return record("its content", (parse(readFileSync(path, "utf8")) ?? {}) as object);
  } catch (error) {
    // The further lines quote the file, which may hold passwords.
    throw new UsageError(`${path} must be a file of YAML or JSON: ${textOf(error).split("\n", 1).join()}`, USAGE);
  }
}

function fromEnvironment({ services, pools }: Partial<ServeConfig>): { readonly [Name in keyof Sections]?: object } {
  return {
    log: {
      engine: environment("FRACTAL_TREE_ENGINE"),
      replicas: integerVariable("FRACTAL_TREE_REPLICAS", USAGE),
      dir: environment("FRACTAL_TREE_RAFT_DIR"),
      member: environment("FRACTAL_TREE_RAFT_MEMBER"),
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

function listVariable(variable: string): readonly string[] | undefined {
  return environment(variable)
    ?.trim()
    .split(/\s*,\s*/);
}

/** The other sections are checked by the functions that take them. */
function checked(sections: Sections): Sections {
  const { connection, log, http } = sections;
  known("connection", connection, Object.keys(CONNECTION_OPTIONS));
  for (const [name, value = ""] of Object.entries(connection)) text(`connection.${name}`, value);
  oneOf("log.engine", log.engine, ENGINES);
  known("http", http, ["host", "port"]);
  text("http.host", http.host);
  if (!Number.isInteger(http.port) || http.port < 0 || http.port > PORT_MAX)
    throw new InvalidOptionError("http.port", http.port, `an integer from 0 to ${PORT_MAX}`);
  return sections;
}
