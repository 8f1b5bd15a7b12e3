/**
 * Finds the tasks that wait for a link. Without that they would count as unrunnable: a workflow would withdraw them,
 * and the tools would advise more workers.
 *
 * A link is _down_ for a type that it has opened while its worker for that type is missing or unreachable.
 */
import { allLanes, sampleOf } from "../backlog/lanes.js";
import type { Board, Worker } from "../board.js";
import { type Demand, isAble, isAnyAble } from "../crew.js";
import type { LinkHealth } from "../reading/descriptions.js";
import { missingLabel, SITE_ONLY } from "../limits/fitting.js";
import { type StandRow, type Task, toStand } from "../rows.js";
import { linkedRowOf, type LinkRow, LINKS, mayHaveCopy, OWN_LINKS } from "./tables.js";

type Wanted = Omit<Demand, "avoids">;

interface Link {
  readonly site: string;
  readonly row: LinkRow;
  /** Whether this queue is the site's own. */
  readonly isOwn: boolean;
}

/** Keeps the answer within a message. */
const LISTED_MAX = 2_000;

/** Returns the link that is down or rejected, if nothing else can take such a task. */
export function awaitedLink(board: Board, wanted: Wanted): Link | undefined {
  if (!knowsLinks(board) || wanted.worker !== null) return undefined;
  return linksFor(board, wanted).find((link) => {
    const worker = workerOf(board, link, wanted.type);
    if (worker !== undefined && (link.row.problem === undefined || !isAble(worker, wanted))) return false;
    return !isAnyAble(board, wanted, worker?.worker ?? "");
  });
}

/** Explains a task that is not running. Returns undefined if it waits for no link. */
export function explainLinkWait(board: Board, task: Task): string | undefined {
  const link = awaitedLink(board, task);
  return link && describeWait(board, link, task);
}

/** Explains a running task. Returns undefined unless a link that is down or rejected has it. */
export function explainLinkClaim(board: Board, task: Task): string | undefined {
  const link = stalledHolder(board, task);
  return link && describeWait(board, link, task);
}

/** Call it when a lease ends. A site's next process may have no link, which must not stay among its problems. */
export function closeOwnLinks(board: Board, lease: string): void {
  for (const { site, row } of linksIn(board, OWN_LINKS))
    if (row.lease === lease) board.set(OWN_LINKS, site, { types: row.types, lease, isClosed: true } satisfies LinkRow);
}

/** Returns the links that are not known to work, first those for which the most tasks wait. */
export function findLinkHealth(board: Board): readonly LinkHealth[] {
  if (!knowsLinks(board)) return [];
  const links = [...linksIn(board, OWN_LINKS), ...linksIn(board, LINKS)];
  const found = links.flatMap((link) => healthOfLink(board, link) ?? []);
  const waiting = found.some(({ state }) => state !== "unknown") ? countWaiting(board) : new Map<string, number>();
  return found
    .map((health) => ({ ...health, waiting: waiting.get(health.site) ?? 0 }))
    .toSorted((one, other) => other.waiting - one.waiting)
    .slice(0, LISTED_MAX);
}

function healthOfLink(board: Board, link: Link): Omit<LinkHealth, "waiting"> | undefined {
  const { site, isOwn, row } = link;
  if (row.problem !== undefined) return { site, isOwn, state: "rejected", problem: row.problem };
  if (row.isClosed === true) return { site, isOwn, state: "closed" };
  if (row.types.length === 0 && !isOwn) return { site, isOwn, state: "unknown" };
  const isDown = row.isDown === true || row.types.some((type) => workerOf(board, link, type) === undefined);
  return isDown ? { site, isOwn, state: "down" } : undefined;
}

/** By site. Delayed tasks do not wait for the link yet. */
function countWaiting(board: Board): Map<string, number> {
  const counts = new Map<string, number>();
  const add = (link: Link | undefined, count: number): void => {
    if (link !== undefined) counts.set(link.site, (counts.get(link.site) ?? 0) + count);
  };
  for (const [id, demand] of board.entries("queues"))
    add(awaitedLink(board, demand as Demand), board.size(`queue ${id}`));
  for (const [id, row] of board.entries("stands")) {
    const { state } = toStand(row as StandRow);
    if (state === "limited") add(awaitedLink(board, board.task(id)), 1);
    if (state === "running") add(stalledHolder(board, board.task(id)), 1);
  }
  for (const lane of allLanes(board)) if (lane.sort !== "delayed") add(awaitedLink(board, sampleOf(lane)), lane.count);
  return counts;
}

function stalledHolder(board: Board, task: Task): Link | undefined {
  const linked = linkedRowOf(board, task);
  if (linked === undefined || linked.token !== board.stand(task.id).token) return undefined;
  const link = linkAt(board, LINKS, linked.link) ?? linkAt(board, OWN_LINKS, linked.link);
  if (link === undefined) return undefined;
  return link.row.problem !== undefined || workerOf(board, link, task.type) === undefined ? link : undefined;
}

function describeWait(board: Board, { site, row }: Link, task: Task): string {
  const waits = `it waits for the link of ${site}`;
  if (row.problem !== undefined) return `${waits}, which has reported that ${row.problem}`;
  const then = mayHaveCopy(board, task)
    ? "a copy that has crossed it goes on, and its result arrives when the link is back"
    : "it is sent when the link is back";
  return `${waits}, which is down: ${then}`;
}

function knowsLinks(board: Board): boolean {
  return board.hasLinks || board.size(OWN_LINKS) > 0;
}

/** The links whose workers would take such a task. */
function linksFor(board: Board, { type, needs }: Wanted): readonly Link[] {
  const { site } = needs;
  const ofSite = typeof site === "string" ? linkAt(board, LINKS, site) : undefined;
  return [...linksIn(board, OWN_LINKS), ...(ofSite === undefined ? [] : [ofSite])].filter((link) => {
    const capabilities = link.isOwn ? {} : { site: link.site, [SITE_ONLY]: true };
    return link.row.types.includes(type) && missingLabel(capabilities, needs) === null;
  });
}

function workerOf(board: Board, { site, row }: Link, type: string): Worker | undefined {
  if (board.isDoubted(row.lease)) return undefined;
  for (const [id] of board.entries(`of ${row.lease}`)) {
    const worker = board.worker(id);
    if (worker?.link === site && worker.types.includes(type)) return worker;
  }
  return undefined;
}

function linkAt(board: Board, table: string, site: string): Link | undefined {
  const row = board.get(table, site) as LinkRow | undefined;
  return row && { site, row, isOwn: table === OWN_LINKS };
}

function linksIn(board: Board, table: string): readonly Link[] {
  return Array.from(board.entries(table), ([site, row]) => ({ site, row: row as LinkRow, isOwn: table === OWN_LINKS }));
}
