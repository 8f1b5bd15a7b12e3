/** Environment variables that several commands read. */
import type { TasksOptions } from "../../machines/tasks/requests.js";
import type { PostgresStateOptions } from "../workflows.js";
import { UsageError } from "./usage.js";

const BOARD_VARIABLES = {
  maxWorkers: "FRACTAL_TREE_MAX_WORKERS",
  claimTimeoutMs: "FRACTAL_TREE_CLAIM_TIMEOUT_MS",
  pushTimeoutMs: "FRACTAL_TREE_PUSH_TIMEOUT_MS",
} satisfies { readonly [Name in keyof TasksOptions]: string };

/** An empty variable counts as none: Compose and Kubernetes hand on unset ones so. */
export function environment(variable: string): string | undefined {
  return process.env[variable] === "" ? undefined : process.env[variable];
}

/** @throws UsageError */
export function integerVariable(variable: string, usage: string, least = 1): number | undefined {
  const text = environment(variable);
  if (text === undefined) return undefined;
  if (/^\d{1,9}$/.test(text) && Number(text) >= least) return Number(text);
  throw new UsageError(`${variable} must be an integer from ${least} to 999999999, got '${text}'`, usage);
}

/** The limits of the task board that are set. @throws UsageError */
export function boardLimits(usage: string): TasksOptions {
  const limits = Object.entries(BOARD_VARIABLES).map(
    ([name, variable]) => [name, integerVariable(variable, usage)] as const,
  );
  return present(Object.fromEntries(limits));
}

export function postgresVariables(): PostgresStateOptions {
  return present({
    connectionString: environment("FRACTAL_TREE_POSTGRES_URL"),
    schema: environment("FRACTAL_TREE_POSTGRES_SCHEMA"),
  });
}

/** For commands that look at a database which others own: they never make or change its tables. */
export function visitedDatabase(): PostgresStateOptions | undefined {
  const options = postgresVariables();
  return options.connectionString === undefined ? undefined : { ...options, autoMigrate: false };
}

/** Without what is undefined. */
export function present<Values extends object>(
  values: Values,
): { [Name in keyof Values]?: Exclude<Values[Name], undefined> } {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as never;
}
