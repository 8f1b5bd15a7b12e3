/**
 * Judges a run that has come to rest, by what its handlers saw and by the audit log of each queue.
 *
 * A wipe or a restore takes a site's audit log back too, so that log describes exactly the tasks that the site still has.
 */
import type { TrailEntry } from "../../../machines/tasks/reading/descriptions.js";
import type { Place } from "./chain.js";
import type { LinkRule } from "./rules.js";
import { excuseFor } from "./unlisted-effects.js";
import type { Job, Run } from "./workload.js";

export interface Evidence {
  readonly jobs: readonly Job[];
  readonly office: Place;
  readonly trails: ReadonlyMap<Place, readonly TrailEntry[]>;
  /** Whether the queues keep their ended tasks for the whole run. */
  readonly keepsEnded: boolean;
  readonly itemsMax: number;
  readonly slots: number;
}

export type Violation = readonly [rule: LinkRule, what: string];

const ENDS = new Set(["task.completed", "task.died", "task.cancelled", "task.expired"]);

export function* violationsIn(evidence: Evidence): Iterable<Violation> {
  for (const job of evidence.jobs) {
    const original = eventsOf(evidence, job.origin, (id) => id === job.id);
    yield* judgePlaces(job, evidence);
    yield* judgeCopies(job, original, evidence);
    yield* judgeEnds(job, original);
    yield* judgeCompletion(job, original, evidence);
    yield* judgeEffects(job, original, evidence);
  }
  for (const site of evidence.trails.keys()) {
    for (const route of ["up", "down"] as const) {
      const line = lineOf(site, route, evidence);
      yield* judgeOrder(line.filter(({ isUrgent }) => isUrgent));
      yield* judgeOrder(line.filter(({ isUrgent }) => !isUrgent));
      yield* judgeLimit(line);
    }
    yield* judgeQuota(site, evidence);
    yield* judgeSlots(site, evidence);
  }
}

function eventsOf({ trails }: Evidence, place: Place, isWanted: (id: string) => boolean): readonly string[] {
  return (trails.get(place) ?? []).filter(({ task }) => task !== undefined && isWanted(task)).map(({ what }) => what);
}

/** How often the job's site has lost data since the job was created. */
function resetsSince({ site, resets }: Job): number {
  return site.resets - resets;
}

function* judgePlaces({ id, route, site, runs }: Job, { office }: Evidence): Iterable<Violation> {
  for (const run of runs) {
    const what = `${id} (${route}, ${site.path}) ran at ${run.place.path} with the site ${run.site}`;
    if (route === "ungranted") yield ["granted", what];
    if (route === "stray" || run.place !== (route === "down" ? site : office)) yield ["own-tasks", what];
    if (run.site !== (route === "up" ? site.path : null)) yield ["true-site", what];
  }
}

function* judgeCopies(job: Job, original: readonly string[], { keepsEnded }: Evidence): Iterable<Violation> {
  const copies = new Set(job.runs.map(({ copy }) => copy));
  // A site's log may have lost the retry.
  const wasRetried = original.includes("task.redriven") || (job.isRetried && resetsSince(job) > 0);
  const ofRetry = Number(wasRetried && !keepsEnded);
  const ofResets = job.route === "up" && keepsEnded ? 0 : resetsSince(job);
  if (copies.size > 1 + ofRetry + ofResets) yield ["one-copy", `${job.id} ran as ${[...copies].join(" and ")}`];
}

function* judgeEnds(job: Job, original: readonly string[]): Iterable<Violation> {
  const { id, route, withdrawal, runs } = job;
  const isUntouched = resetsSince(job) === 0;
  if (original.length === 0) {
    if (job.isAccepted && (isUntouched || job.origin !== job.site)) yield ["not-lost", `${id} is unknown`];
    return;
  }
  const ends = original.filter((what) => ENDS.has(what));
  const retries = original.filter((what) => what === "task.redriven").length;
  if (ends.length !== retries + 1) yield ["not-lost", `${id} has the history ${original.join()}`];
  const hasReason: Readonly<Record<string, boolean>> = {
    "task.completed": runs.some(({ outcome }) => outcome === "returned"),
    "task.died": runs.some(({ outcome }) => outcome === "threw") || (!isUntouched && withdrawal === "cancel"),
    "task.cancelled": withdrawal === "cancel" || withdrawal === "cancelIfWaiting" || route === "ungranted",
    "task.expired": withdrawal === "waitMs" || route === "stray",
  };
  for (const end of ends) if (hasReason[end] !== true) yield ["not-lost", `${id} has ${end} without a reason`];
  const wasWaiting = ends[0] === "task.expired" || (ends[0] === "task.cancelled" && withdrawal === "cancelIfWaiting");
  const remembersRuns = isUntouched || route === "down";
  if (wasWaiting && retries === 0 && remembersRuns && runs.length > 0)
    yield ["never-ran", `${id} has ${ends[0]} as a waiting task, but has run`];
}

function* judgeCompletion(job: Job, original: readonly string[], evidence: Evidence): Iterable<Violation> {
  const { id, route, site, runs } = job;
  const isRecorded = isListedAsLate(job, evidence);
  if (isRecorded && !runs.some(({ outcome }) => outcome === "returned"))
    yield ["completion-shown", `${id} has an ft.completedLate, but no handler has returned`];
  if (resetsSince(job) > 0 || isRecorded || original.includes("task.completed")) return;
  const ofCopy = (each: string): boolean => each.startsWith(`${site.path}/${id}@`);
  if (eventsOf(evidence, route === "up" ? evidence.office : site, ofCopy).includes("task.completed"))
    yield ["completion-shown", `the copy of ${id} was completed, but ${id} has only ${original.join()}`];
}

function isListedAsLate({ id, origin }: Job, evidence: Evidence): boolean {
  return eventsOf(evidence, origin, (each) => each.startsWith(`late/${id}@`)).length > 0;
}

function* judgeEffects(job: Job, original: readonly string[], evidence: Evidence): Iterable<Violation> {
  const { id, site, runs, cancelMs = Infinity } = job;
  const isShown = original.includes("task.completed") || isListedAsLate(job, evidence);
  if (isShown || !original.includes("task.cancelled")) return;
  for (const { place, outcome, startMs, endMs = startMs } of runs) {
    if (outcome !== "returned") continue;
    const trail = (evidence.trails.get(place) ?? []).filter(({ task }) => task?.startsWith(`${site.path}/${id}@`));
    if (excuseFor({ startMs, endMs, cancelMs, resets: resetsSince(job), trail }) !== null) continue;
    const history = trail.map(({ what }) => what).join();
    yield ["effect-listed", `${id} is only cancelled, but its handler has returned; its copy has ${history}`];
  }
}

/** Returns the jobs under one limit, oldest first. A task that is withdrawn or retried by hand leaves the line. */
function lineOf(site: Place, route: "up" | "down", evidence: Evidence): readonly Job[] {
  const jobs = evidence.jobs.filter((job) => job.site === site && job.route === route && job.isOrdered);
  const inLine = jobs.filter(({ withdrawal, isRetried }) => withdrawal !== "cancel" && !isRetried);
  const trail = evidence.trails.get(route === "up" ? site : evidence.office) ?? [];
  const created = trail.filter(({ what }) => what === "task.created");
  return created.flatMap(({ task }) => inLine.find(({ id }) => id === task) ?? []);
}

/** After a reset, the order and the limit begin again. */
function runsBeforeReset(job: Job): readonly Run[] {
  return job.runs.filter(({ resets }) => resets === job.resets);
}

function* judgeLimit(line: readonly Job[]): Iterable<Violation> {
  for (const job of line) {
    const runs = runsBeforeReset(job);
    const first = runs[0];
    const last = runs.at(-1);
    if (first === undefined || last === undefined) continue;
    const endNumber = last.endNumber ?? last.number;
    const others = line.filter((other) => other !== job && other.resets === job.resets).flatMap(runsBeforeReset);
    const overlapping = others.find(({ number }) => number > first.number && number <= endNumber);
    if (overlapping !== undefined) yield ["within-limit", `${overlapping.copy} has started during ${first.copy}`];
  }
}

function* judgeOrder(line: readonly Job[]): Iterable<Violation> {
  let latest: Run | undefined;
  for (const job of line) {
    for (const run of runsBeforeReset(job)) {
      if (latest?.resets === run.resets && latest.number > run.number)
        yield ["in-order", `${run.copy} has started before the last attempt of ${latest.copy}`];
      latest = run;
    }
  }
}

function* judgeQuota(site: Place, evidence: Evidence): Iterable<Violation> {
  for (const copies of unfinishedCopies(site, evidence.office, evidence))
    if (copies.length > evidence.itemsMax) yield ["granted", `${site.path} has had the copies ${copies.join()}`];
}

/** Each queue gets copies of one type only. */
function* judgeSlots(site: Place, evidence: Evidence): Iterable<Violation> {
  for (const place of [site, evidence.office])
    for (const copies of unfinishedCopies(site, place, evidence))
      if (copies.length > evidence.slots) yield ["within-slots", `${place.path} has had the copies ${copies.join()}`];
}

/** Yields the unfinished copies that a site's link has in the queue of `place`, after each event of theirs. */
function* unfinishedCopies(site: Place, place: Place, { trails }: Evidence): Iterable<readonly string[]> {
  const unfinished = new Set<string>();
  for (const { task, what } of trails.get(place) ?? []) {
    if (task?.startsWith(`${site.path}/`) !== true) continue;
    if (ENDS.has(what)) unfinished.delete(task);
    else if (what === "task.created" || what === "task.redriven") unfinished.add(task);
    yield [...unfinished];
  }
}
