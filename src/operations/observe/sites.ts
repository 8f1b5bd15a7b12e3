/**
 * Closes a site for good: cancels its tasks, and then has the root forget its link. Each step can be repeated, so a
 * second run finishes an interrupted one.
 */
import type {
  ForgetOutcome,
  SiteDescription,
  SiteRequest,
  SiteTask,
} from "../../../machines/tasks/links/site-closing.js";
import { siteFilter } from "../../../machines/tasks/links/site-filter.js";
import type { SweepRest, TaskRequest } from "../../../machines/tasks/requests.js";
import { WrongStateError } from "../../base/errors.js";
import type { AnswerTo } from "../../tasks/client/board-line.js";
import { nullIfUnknown } from "../../tasks/client/task-board.js";
import { BulkCall } from "../../tasks/creator/bulk-call.js";
import { queueClientOf } from "../../tasks/tasks.js";
import { inTime } from "./in-time.js";
import { param } from "./params.js";
import { type Action, type Effect, serviceAction, type Source } from "./source.js";
import { counted } from "./words.js";

export interface SiteReport extends SiteDescription {
  readonly site: string;
  readonly isConnected: boolean;
  /** The ids of the unfinished tasks that need the site. */
  readonly unfinished: readonly string[];
}

interface SiteClosed extends Effect {
  /** How many tasks were cancelled. */
  readonly count: number;
  /** How many copies were released. */
  readonly copies: number;
  readonly mayHaveRun: readonly SiteTask[];
  readonly deadCopies: readonly SiteTask[];
}

const PAGE_TASKS_MAX = 1_024;
const TARGET = { path: param.path, reason: param.optional(param.text) };

/** Reads what closing the site would affect. @throws WrongStateError if the queue has nothing of the site */
export async function reportSite(source: Source, site: string): Promise<SiteReport> {
  const description = await describeSite(source, site);
  const unfinished = await unfinishedAt(source, site);
  const { hasLink, copies, mayHaveRun } = description;
  if (!hasLink && unfinished.length + copies + mayHaveRun.length === 0)
    throw new WrongStateError(`${site} has no link and no tasks: check the path, unless the site is closed already`);
  const isConnected = (await source.rows()).some(({ path, link }) => path === site && link === "alive");
  return { site, isConnected, ...description, unfinished };
}

/** Returns undefined if the site can be closed. */
export function whyNotClosable({ isConnected, isLeased }: SiteReport): string | undefined {
  if (isConnected) return "it is still connected; stop it first";
  return isLeased ? "its lease has not ended yet, which can take minutes; try again later" : undefined;
}

/** `beforeForgetting` gets what the root is about to forget, which an interrupted run could not report afterwards. */
export function siteClosing(
  report: SiteReport,
  beforeForgetting: (description: SiteDescription) => void,
): Action<typeof TARGET, SiteClosed> {
  const { site } = report;
  return serviceAction(TARGET, {
    check() {
      const why = whyNotClosable(report);
      return why === undefined ? Promise.resolve() : Promise.reject(cannotClose(site, why));
    },
    async run(source, { reason = "" }, who) {
      const count = await cancelTasks(source, report, who, reason === "" ? "" : ` (${reason})`);
      if ((await unfinishedAt(source, site)).length > 0)
        throw cannotClose(
          site,
          `${counted(count, "task")} cancelled, but it has new ones; stop creating them, and try again`,
        );
      const description = await describeSite(source, site);
      beforeForgetting(description);
      await forgetSite(source, site, () => source.onProgress?.({ count, total: count }));
      const { copies, mayHaveRun, deadCopies } = description;
      const effect = `site ${site} is closed: ${counted(count, "task")} cancelled, ${countedCopies(copies)} released`;
      return { effect, count, copies, mayHaveRun, deadCopies };
    },
  });
}

export function countedCopies(count: number): string {
  return count === 1 ? "1 copy" : `${count} copies`;
}

async function describeSite(source: Source, site: string): Promise<SiteDescription> {
  const { board } = queueClientOf(source.endpoint);
  const answer = board.ask<"task.value">(toTaskRequest({ type: "site.describe", site }), source.within.signal);
  return (await inTime(source, "an answer", answer)).value as SiteDescription;
}

async function unfinishedAt(source: Source, site: string): Promise<readonly string[]> {
  const { board } = queueClientOf(source.endpoint);
  const request = { type: "bulk.select", action: "cancel", filter: siteFilter(site), limit: PAGE_TASKS_MAX } as const;
  // A task that leaves the backlog meanwhile is on two pages.
  const ids = new Set<string>();
  let rest: SweepRest | null = null;
  do {
    const answer: Promise<AnswerTo<"bulk.selected">> = board.ask({ ...request, rest }, source.within.signal);
    const page = await inTime(source, "an answer", answer);
    for (const id of page.ids) ids.add(id);
    rest = page.rest;
  } while (rest !== null);
  return [...ids];
}

/** Resolves to how many it has cancelled. A task that the site may have run says so in its explanation. */
async function cancelTasks(source: Source, report: SiteReport, by: string, remark: string): Promise<number> {
  const { endpoint, onProgress, within } = source;
  const { board } = queueClientOf(endpoint);
  const closed = `the site ${report.site} is closed${remark}`;
  const unfinished = new Set(report.unfinished);
  const taken = new Set(report.mayHaveRun.map(({ id }) => id).filter((id) => unfinished.has(id)));
  const cancellation = { type: "task.cancel", by, reason: `${closed}, and may have run it` } as const;
  await Promise.all(
    Array.from(taken, (id) => board.insist({ ...cancellation, id }, within.signal).catch(nullIfUnknown)),
  );
  const others = { action: "cancel", filter: siteFilter(report.site), by, reason: closed } as const;
  const { count } = await new BulkCall(board, others, { onProgress }, within.signal).run();
  return taken.size + count;
}

async function forgetSite({ endpoint, within }: Source, site: string, onStep: () => void): Promise<void> {
  const { board } = queueClientOf(endpoint);
  for (;;) {
    const answer = await board.insist<"task.value">(toTaskRequest({ type: "site.forget", site }), within.signal);
    const outcome = answer.value as ForgetOutcome;
    if (outcome === "done") return;
    if (outcome === "leased")
      throw cannotClose(site, "its tasks are cancelled, but it is back; stop it, and try again");
    onStep();
  }
}

function toTaskRequest(request: SiteRequest): TaskRequest {
  return request as unknown as TaskRequest;
}

function cannotClose(site: string, why: string): Error {
  return new WrongStateError(`cannot close site ${site}: ${why}`);
}
