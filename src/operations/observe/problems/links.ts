/** Finds the links of `linkTasks` that are down or rejected. Any number of sites gives one problem of each sort. */
import type { LinkHealth } from "../../../../machines/tasks/reading/descriptions.js";
import type { TreeRow } from "../../../inspection/view/tree-view.js";
import type { Source } from "../source.js";
import { counted, isOffline } from "../words.js";
import { named, type Problem } from "./problem.js";

const COMMANDS = 'see what waits with "fractal-tree task list" and "fractal-tree explain task ID"';

export async function findLinkProblems(source: Source, links: readonly LinkHealth[]): Promise<readonly Problem[]> {
  // The waiting tasks are reported even if the tree cannot be read.
  const rows = links.every(({ isOwn }) => isOwn) ? [] : await source.rows().catch(() => []);
  return linkProblems(links, rows);
}

/** A site for which nothing waits is listed only while the tree misses it, so one that is gone for good leaves the list. */
export function linkProblems(links: readonly LinkHealth[], rows: readonly TreeRow[]): readonly Problem[] {
  const alive = new Set(rows.filter(({ link }) => link === "alive").map(({ path }) => path));
  const offline = new Set(rows.filter(isOffline).map(({ path }) => path));
  // What a site has reported before it went offline may no longer hold.
  const isRejected = ({ state, isOwn, site }: LinkHealth): boolean =>
    state === "rejected" && (isOwn || alive.has(site));
  const others = links.filter((link) => !isRejected(link));
  const own = others.filter(({ isOwn, state, waiting }) => isOwn && (state === "down" || waiting > 0));
  const sites = others.filter(({ isOwn, site, waiting }) => !isOwn && (offline.has(site) || waiting > 0));
  return [...ownProblems(own), ...siteProblems(sites), ...rejectionProblems(links.filter(isRejected))];
}

function ownProblems(links: readonly LinkHealth[]): readonly Problem[] {
  const remedy = "tasks cross when it is back: check the connection to head office, and that this site calls linkTasks";
  return links.length === 0 ? [] : [{ ...problemOf(links, "down"), remedy }];
}

function siteProblems(links: readonly LinkHealth[]): readonly Problem[] {
  if (links.length === 0) return [];
  const remedy =
    "tasks cross when a site is back: check its power and connection, and that it calls linkTasks. " +
    'If it is gone for good, no longer declare it, and use "fractal-tree site close PATH"';
  return [{ ...problemOf(links, "down"), remedy, sites: links.map(({ site }) => site) }];
}

function rejectionProblems(links: readonly LinkHealth[]): readonly Problem[] {
  const [first] = links;
  if (first === undefined) return [];
  const remedy = `remove the cause, and the link goes on by itself; ${first.problem}`;
  return [{ ...problemOf(links, "rejected"), state: "blocked", remedy }];
}

function problemOf(links: readonly LinkHealth[], state: "down" | "rejected"): Omit<Problem, "remedy"> {
  const names = named(links.map(({ site }) => site));
  const subject = links.length === 1 ? `The link of ${names} is` : `The links of ${links.length} sites (${names}) are`;
  const waiting = links.reduce((sum, link) => sum + link.waiting, 0);
  const tasks = `${waiting === 0 ? "no task" : counted(waiting, "task")} ${waiting > 1 ? "wait" : "waits"}`;
  const text = `${subject} ${state}, and ${tasks} for ${links.length === 1 ? "it" : "them"}`;
  if (waiting === 0) return { state: "warning", text, link: ["tasks"] };
  return { state: "blocked", text, link: ["tasks"], commands: COMMANDS };
}
