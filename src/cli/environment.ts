/** Environment variables that several commands read. */
import type { TasksOptions } from "../../machines/tasks/requests.js";
import { present } from "../operations/observe/params.js";
import { decodeText, quoteInput, splitList } from "../base/text-input.js";
import type { PostgresStateOptions } from "../workflows.js";
import { UsageError } from "./usage.js";

const BOARD_VARIABLES = {
  maxWorkers: "FRACTAL_TREE_MAX_WORKERS",
  claimTimeoutMs: "FRACTAL_TREE_CLAIM_TIMEOUT_MS",
  pushTimeoutMs: "FRACTAL_TREE_PUSH_TIMEOUT_MS",
} satisfies { readonly [Name in keyof TasksOptions]: string };

/** Variables in which a leading or trailing space may be meant. */
const VERBATIM_VARIABLES: ReadonlySet<string> = new Set(["NATS_PASSWORD", "NATS_TOKEN"]);

/**
 * Returns a variable without the line end, byte order mark and spaces that environment files leave around it.
 * An empty variable counts as unset, because Compose and Kubernetes pass unset variables that way.
 */
export function environment(variable: string): string | undefined {
  const text = decodeText(process.env[variable] ?? "").replace(/\n+$/, "");
  const value = VERBATIM_VARIABLES.has(variable) ? text : text.trim();
  return value === "" ? undefined : value;
}

/** Returns the entries of a comma-separated variable, or undefined if it has none. */
export function listVariable(variable: string): readonly string[] | undefined {
  const entries = splitList(environment(variable) ?? "");
  return entries.length === 0 ? undefined : entries;
}

/** A mistyped number or keyword. Any other string may be a secret in the wrong place. */
const HARMLESS = /^["']?(?:[\d\s.,_+-]{1,14}[a-z]{0,3}|[A-Za-z][a-z.]{0,11}|[A-Z]{1,9})[\s,;"']{0,3}$/;

/** Shows a rejected setting in an error message, or only its type if it could be a secret. */
export function describeSetting(value: unknown): string {
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  return typeof value === "string" && HARMLESS.test(value) ? quoteInput(value) : describeType(value);
}

/** Describes a value without showing it. */
export function describeType(value: unknown): string {
  if (value === null || value === undefined || value === "") return "nothing";
  if (typeof value === "object") return Array.isArray(value) ? "a list" : "a section";
  return `a ${typeof value} (not shown)`;
}

/** @throws UsageError */
export function integerVariable(variable: string, usage: string, least = 1): number | undefined {
  const text = environment(variable);
  if (text === undefined) return undefined;
  if (/^\d{1,9}$/.test(text) && Number(text) >= least) return Number(text);
  throw new UsageError(
    `${variable} must be an integer from ${least} to 999999999, got ${describeSetting(text)}`,
    usage,
  );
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
