/** Finds the direct pools of a tree, and why calls to them, or to actor hosts, go through the tree. */
import { spokenDuration } from "../../../machines/state/spoken-duration.js";
import { clientName, type Endpoint, type NodeDetail, nodeOperations, poolAt, type TreeRow } from "../../index.js";
import { codeOf, propertyOf, textOf } from "../../base/mishaps.js";
import { isReservedName, OPERATION_HEADER, TICKET_REQUEST } from "../../tree/protocol/direct.js";
import { type Finding, judged } from "./finding.js";

export interface RoutesCheck {
  readonly client: Endpoint;
  readonly rows: readonly TreeRow[];
  readonly timeoutMs: number;
  /** Returns the subjects that this user lacks for direct calls to a pool. */
  readonly deniedSubjects: (pool: string) => Promise<readonly string[]>;
}

/** Nodes that are asked for their details. */
const NODES_ASKED_MAX = 200;
const NAMED_MAX = 10;
/** A node keeps its refusals and log events after their cause is gone, so older ones are not reported. */
const RECENT_MS = 10 * 60_000;

/** Finds nothing in a tree that uses no direct routes. */
export async function checkRoutes(check: RoutesCheck): Promise<readonly Finding[]> {
  const details = await detailsOf(check);
  const pools = await Promise.all(details.filter(({ pool }) => pool).map((pool) => checkPool(check, pool, details)));
  const own = clientName(check.client.path);
  return [...pools.flat(), ...details.flatMap((detail) => refusalsAt(detail, own)), ...details.flatMap(fallbacksAt)];
}

/** Pools and relays have children, so parents are asked first. A node that does not answer is left out. */
async function detailsOf({ client, rows, timeoutMs }: RoutesCheck): Promise<readonly NodeDetail[]> {
  const asked = rows.filter(({ link }) => link === "alive").toSorted((one, other) => other.nodes - one.nodes);
  const answers = await Promise.allSettled(
    asked
      .slice(0, NODES_ASKED_MAX)
      .map(({ path }) => client.call(path, nodeOperations.detail, undefined, { timeoutMs })),
  );
  return answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
}

async function checkPool(check: RoutesCheck, { path }: NodeDetail, details: readonly NodeDetail[]): Promise<Finding[]> {
  const status = await poolAt(check.client, path)
    .status({ timeoutMs: check.timeoutMs })
    .catch(() => null);
  if (status?.direct !== true) return [];
  const { members } = status;
  const plain = members.filter(({ direct, state }) => direct === false && state !== "starting").map(({ id }) => id);
  const found = `${path} is a direct pool; ${members.length - plain.length} of ${members.length} members take direct calls`;
  const cure = `calls for plain children go through the tree: ${plain.slice(0, NAMED_MAX).join(", ")}; see docs/reference/other-languages.md`;
  const served = details.filter((each) => members.some((member) => member.path === each.path));
  const operation = served.flatMap(({ operations }) => operations).find(({ command }) => !isReservedName(command));
  return [
    judged("routes", found, [plain.length > 0, "warn", cure]),
    ...(operation === undefined ? [] : await checkTicket(check, path, operation.command)),
    ...(await checkSubjects(check, path)),
  ];
}

/** Asks for a ticket as a caller would. That starts no handler. */
async function checkTicket({ client, timeoutMs }: RoutesCheck, pool: string, name: string): Promise<Finding[]> {
  try {
    await client.call(pool, TICKET_REQUEST, undefined, { timeoutMs, meta: { [OPERATION_HEADER]: name } });
    return [];
  } catch (error) {
    const reason = propertyOf(error, "handlerCode");
    if (reason === "authorizeNotCached") {
      const cure = textOf(error).replace(`${TICKET_REQUEST} at ${pool}: `, "");
      return [{ check: "routes", status: "warn", found: `calls of clients to ${pool} go through the tree`, cure }];
    }
    const cure =
      codeOf(error) === "FORBIDDEN" ? `give the name of a client that may call ${name} with --as` : "try again";
    return [{ check: "routes", status: "skip", found: `no ticket for ${name} at ${pool}: ${textOf(error)}`, cure }];
  }
}

async function checkSubjects({ deniedSubjects }: RoutesCheck, pool: string): Promise<Finding[]> {
  const denied = await deniedSubjects(pool);
  if (denied.length === 0) return [];
  const found = `calls of this client to ${pool} go through the tree: its NATS user may not ${denied.join(", ")}`;
  return [{ check: "routes", status: "warn", found, cure: `add directTo: ["${pool}"] to its clientPermissions()` }];
}

/** Leaves out the client named `own`: its ticket request was just tried, and an earlier run may have caused the refusal. */
function refusalsAt({ routeRefusals = [], atMs: nowMs }: NodeDetail, own: string | null): Finding[] {
  return routeRefusals
    .filter(({ caller, atMs }) => clientName(caller) !== own && nowMs - atMs < RECENT_MS)
    .map(({ target, caller, name, message, atMs }) => ({
      check: "routes",
      status: "warn",
      found: `a call of ${name} by ${caller || "a node"} to ${target} got no direct route ${spokenDuration(nowMs - atMs)} ago`,
      cure: message,
    }));
}

function fallbacksAt({ path, events, atMs: nowMs }: NodeDetail): Finding[] {
  return events
    .filter(({ event, level, atMs }) => event === "route.fallback" && level === "warn" && nowMs - atMs < RECENT_MS)
    .map(({ text, atMs }) => ({
      check: "routes",
      status: "warn",
      found: `${path} logged ${spokenDuration(nowMs - atMs)} ago: ${text}`,
      cure: 'see "When a call goes through the tree" in docs/guides/pools.md',
    }));
}
