/** Checks of the tree that runs, as a client sees it. */
import { withDeadline } from "../../base/async/deadline.js";
import { type ClientOptions, createClient, type Endpoint, type TreeRow } from "../../index.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { singletonsRunningNowhere } from "../../operations/observe/words.js";
import { slowQueues, tasks, unhandledTasks } from "../../tasks/tasks.js";
import { realClock } from "../../base/time/real-clock.js";
import { storeState } from "../../workflows/state/store-state.js";
import { formatCounted } from "../format.js";
import { rewordSilence } from "../storage.js";
import { checkActors } from "./actors.js";
import { type Finding, judged } from "./finding.js";
import { checkHandlers } from "./handlers.js";
import { checkSchedules, checkTaskLimits } from "./jobs.js";
import { checkRoutes, type RoutesCheck } from "./routes.js";
import { checkRuns } from "./runs.js";
import { checkSettings } from "./settings.js";

const DEAD_MAX = 200;
const NAMED_MAX = 10;
const SINGLETON_CURE = 'see why with "fractal-tree tree", fix the cause, then restart it on one replica';

interface TreeCheck extends Pick<RoutesCheck, "timeoutMs" | "deniedSubjects"> {
  readonly isApplication?: boolean;
}

export async function checkTree(
  options: ClientOptions,
  { timeoutMs, deniedSubjects, isApplication = false }: TreeCheck,
): Promise<readonly Finding[]> {
  await using client = createClient({ ...options, shutdownTimeoutMs: 1_000, logger: "silent" });
  await client.ready({ timeoutMs }).catch((error: unknown) => {
    if (isApplication) rewordSilence(error, timeoutMs);
    throw error;
  });
  const declared = await client.tree(options.root, { timeoutMs });
  const rows = declared.filter(({ singleton }) => singleton !== "standby");
  const nowhere = singletonsRunningNowhere(declared);
  const unwell = rows.filter(({ state }) => state !== "SYNCHRONIZED");
  const found = `${rows.length - unwell.length} of ${rows.length} nodes are SYNCHRONIZED`;
  const cure = `check ${unwell.slice(-NAMED_MAX).map(troubleOf).join("; ")}`;
  const routes = await checkRoutes({ client, rows, timeoutMs, deniedSubjects });
  return [
    judged("tree", found, [unwell.length > 0, "warn", cure]),
    ...nowhere.map((id) => judged("tree", `the singleton ${id} runs on no replica`, [true, "warn", SINGLETON_CURE])),
    ...routes,
    ...(await checkHandlers(client, rows, timeoutMs)),
    ...(await checkServices(client, timeoutMs)),
    ...(await checkActors(client, timeoutMs)),
  ];
}

function troubleOf({ path, state, problem, reasons }: TreeRow): string {
  if (problem === "" && reasons.includes("children")) return `${path} (${state}: it lacks children or members)`;
  return `${path} (${problem === "" ? state : problem})`;
}

async function checkServices(client: Endpoint, timeoutMs: number): Promise<readonly Finding[]> {
  const within = <Value>(ask: () => Promise<Value>): Promise<Value> =>
    withDeadline({ timeoutMs }, { clock: realClock, what: "an answer of the services" }, ask);
  let queue: readonly Finding[];
  try {
    queue = await within(() => checkTasks(client));
  } catch (error) {
    return [unanswered("services", error)];
  }
  const attempt = (check: string, run: () => Promise<Finding | readonly Finding[]>) =>
    within(run).catch((error: unknown) => unanswered(check, error));
  const more = await Promise.all([
    attempt("tasks", () => checkTaskLimits(client)),
    attempt("schedules", () => checkSchedules(client)),
    attempt("settings", () => checkSettings(client)),
    attempt("runs", () => checkRuns(storeState(client), "the store")),
  ]);
  return [...queue, ...more.flat()];
}

async function checkTasks(client: Endpoint): Promise<readonly Finding[]> {
  const { workers, unrunnable, backlog = 0, tasks: counts } = await tasks(client).stats();
  const slow = (await slowQueues(client))
    .slice(0, NAMED_MAX)
    .map(({ type, explanation }) => `${type} (${explanation})`);
  const limited = counts.limited === 0 ? "" : `${counts.limited} limited, `;
  const stored = backlog === 0 ? "" : `, ${backlog} in the backlog`;
  const services = judged(
    "services",
    `the host answers; ${formatCounted(workers, "worker")}; tasks: ${counts.waiting} waiting, ${limited}${unrunnable} unrunnable, ${counts.dead} dead${stored}`,
    [unrunnable > 0, "warn", "start a worker with the handlers and capabilities that these tasks need"],
    [slow.length > 0, "warn", `a task has waited for more than a minute: check ${slow.join(", ")}`],
  );
  const dead = counts.dead === 0 ? [] : await unhandledTasks(client, DEAD_MAX);
  if (dead.length === 0) return [services];
  const count = `${dead.length < DEAD_MAX ? "" : "at least "}${formatCounted(dead.length, "dead task")}`;
  const named = dead
    .slice(0, NAMED_MAX)
    .map(({ id, type }) => `${id} (${type})`)
    .join(", ");
  const cure = `see why with "fractal-tree explain task ID", fix the cause, then run "fractal-tree task retry ID": ${named}`;
  return [services, { check: "tasks", status: "warn", found: `${count} will not run again`, cure }];
}

function unanswered(check: string, error: unknown): Finding {
  const found = textOf(error);
  if (codeOf(error) === "NOT_HOSTED") return judged(check, "the root does not host this service");
  if (codeOf(error) === "FORBIDDEN") return { check, status: "skip", found, cure: "give another name with --as" };
  return { check, status: "fail", found, cure: "check that a majority of the log's servers or members runs" };
}
