/** Checks of the tree that runs, as a client sees it, and of its database. */
import { type ClientOptions, createClient, type Endpoint, type TreeRow } from "../../index.js";
import { codeOf, textOf } from "../../mishaps.js";
import { tasks } from "../../services/tasks/tasks.js";
import { postgresState, type PostgresStateOptions } from "../../workflows/state/postgres-state.js";
import { type Finding, judged } from "./finding.js";

const NAMED_MAX = 10;
const WAIT_MAX_MS = 60_000;

export async function checkTree(options: ClientOptions, timeoutMs: number): Promise<readonly Finding[]> {
  await using client = createClient({ ...options, shutdownTimeoutMs: 1_000 });
  await client.ready({ timeoutMs });
  const rows = await client.tree(options.root, { timeoutMs });
  const unwell = rows.filter(({ state }) => state !== "SYNCHRONIZED");
  const found = `${rows.length - unwell.length} of ${rows.length} nodes are SYNCHRONIZED`;
  const cure = `look after ${unwell.slice(-NAMED_MAX).map(troubleOf).join("; ")}`;
  return [judged("tree", found, [unwell.length > 0, "warn", cure]), await checkBoard(client, timeoutMs)];
}

function troubleOf({ path, state, problem, reasons }: TreeRow): string {
  if (problem === "" && reasons.includes("children")) return `${path} (${state}: it lacks children or members)`;
  return `${path} (${problem === "" ? state : problem})`;
}

async function checkBoard(client: Endpoint, timeoutMs: number): Promise<Finding> {
  // The question is repeated for as long as the client lives.
  const timer = setTimeout(() => void client.stop(), timeoutMs);
  try {
    const { workers, unrunnable, longestWaitMs, tasks: counts } = await tasks(client).stats();
    return judged(
      "services",
      `the host answers; ${workers} workers; tasks: ${counts.waiting} waiting, ${unrunnable} unrunnable, ${counts.dead} dead`,
      [unrunnable > 0, "warn", "start a worker with the handlers and capabilities that these tasks need"],
      [longestWaitMs > WAIT_MAX_MS, "warn", "a task has waited for more than a minute: add workers or slots"],
    );
  } catch (error) {
    if (codeOf(error) === "NOT_HOSTED") return judged("services", "the root hosts none");
    if (codeOf(error) === "FORBIDDEN")
      return { check: "services", status: "skip", found: textOf(error), cure: "give another name by --as" };
    return {
      check: "services",
      status: "fail",
      found: `no answer within ${timeoutMs} ms`,
      cure: "see that a majority of the log's servers or members runs",
    };
  } finally {
    clearTimeout(timer);
  }
}

export async function checkPostgres(options: PostgresStateOptions): Promise<Finding> {
  await using state = postgresState(options);
  await state.initialize();
  return judged("postgres", "it answers, and the tables of workflows are up to date");
}
