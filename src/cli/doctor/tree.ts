/** Checks of the tree that runs, as a client sees it: its direct routes, and all that the dashboard's overview lists. */
import { DELAY_MAX_MS } from "../../base/option-checks.js";
import { type ClientOptions, createClient } from "../../index.js";
import { Observer } from "../../operations/observe/observer.js";
import { CHECK_NAMES, type CheckName, runCheck } from "../../operations/observe/problems/checks.js";
import { checkNodes } from "../../operations/observe/problems/nodes.js";
import type { Report } from "../../operations/observe/problems/problem.js";
import type { Source } from "../../operations/observe/source.js";
import { rewordSilence } from "../storage.js";
import { type Finding, findingsOf, foundIn } from "./finding.js";
import { checkRoutes, type RoutesCheck } from "./routes.js";

/** These fail alike if the root's services do not answer, so they are left out then. */
const NEEDING_SERVICES: readonly CheckName[] = ["schedules", "settings", "runs"];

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
  // Each check takes half of the observer's time.
  const observer = new Observer(client, { timeoutMs: Math.min(2 * timeoutMs, DELAY_MAX_MS) }, async () => declared);
  // `authorize` may hide the incidents, and the rows still show which nodes are unwell.
  const incidents = await observer.read("incidents", {}).catch(() => []);
  const rows = declared.filter(({ singleton }) => singleton !== "standby");
  const nowMs = Date.now();
  const routes = await checkRoutes({ client, rows, timeoutMs, deniedSubjects });
  const reports = await checkServices(observer.source);
  const reported = reports.flatMap(({ problems }) => problems);
  return [
    ...findingsOf(checkNodes(declared, incidents, nowMs, reported)),
    ...routes,
    ...reports.flatMap(findingsOf).map((each) => (each.check === "runs" ? foundIn("the store", each) : each)),
  ];
}

async function checkServices(source: Source): Promise<readonly Report[]> {
  const run = async (names: readonly CheckName[]): Promise<readonly Report[]> =>
    (await Promise.all(names.map((name) => runCheck(source, name)))).flat();
  const others = CHECK_NAMES.filter((name) => name !== "services" && !NEEDING_SERVICES.includes(name));
  const [services, independent] = await Promise.all([run(["services"]), run(others)]);
  const dependent = services.some(isUnanswered) ? [] : await run(NEEDING_SERVICES);
  return [...services, ...dependent, ...independent.filter((report) => !isNotOffered(report))];
}

function isUnanswered({ problems }: Report): boolean {
  return problems.some(({ state }) => state === "unknown");
}

/** Whether the root lacks an optional part, or hides it from this client. */
function isNotOffered({ problems: [problem] }: Report): boolean {
  return problem?.isFatal === false && ["NOT_HOSTED", "FORBIDDEN"].includes(problem.code ?? "");
}
