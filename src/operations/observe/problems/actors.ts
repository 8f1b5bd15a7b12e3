/** Finds durable actors that cannot continue until an operator acts, and their dead letters. */
import { compareVersions } from "../../../../machines/actors/versions.js";
import { codeOf, textOf } from "../../../base/mishaps.js";
import { ACTOR_READINGS, handleOf } from "../actors/actors.js";
import type { Source } from "../source.js";
import { counted } from "../words.js";
import { ifAny, named, NAMED_MAX, type Problem, type Report } from "./problem.js";

type Kind = Awaited<ReturnType<typeof ACTOR_READINGS.actorKinds.read>>[number];

/** Dead letters cannot be dismissed, so only recent ones count. */
const DEAD_LETTER_MS = 86_400_000;
const HOSTS_REMEDY = "check the kind's hosts and their storage";

/** Returns one report for each kind. */
export async function checkActors(source: Source): Promise<readonly Report[]> {
  const kinds = await ACTOR_READINGS.actorKinds.read(source, {});
  return await Promise.all(kinds.map((kind) => checkKind(source, kind)));
}

async function checkKind(source: Source, info: Kind): Promise<Report> {
  const { kind, hosts, counts } = info;
  if (hosts.length === 0) return { check: "actors", problems: [withoutHost(kind)] };
  const [paused, letters] = await Promise.all([
    pausedProblems(source, info).catch((error: unknown) => [{ ...unanswered(`${kind} actors`, error), isFatal: true }]),
    letterProblems(source, info).catch((error: unknown) => [unanswered(`Dead letters of ${kind} actors`, error)]),
  ]);
  const isSilent = paused.some(({ state }) => state === "unknown");
  const problems = [...versionProblems(info), ...paused, ...(isSilent ? [] : letters)];
  const summary = `${kind}: ${counted(hosts.length, "host")}; 0 paused${counts === null ? "; versions not checked" : ""}`;
  return { check: "actors", problems, summary };
}

function withoutHost(kind: string): Problem {
  const remedy = "start a host: until then, no timer of it fires";
  return { state: "blocked", text: `The actor kind ${kind} has no host`, remedy, link: ["actors"] };
}

function unanswered(subject: string, error: unknown): Problem {
  const text = `${subject}: ${textOf(error)}`;
  return { state: "unknown", text, remedy: HOSTS_REMEDY, link: ["actors"], code: codeOf(error) };
}

function versionProblems({ kind, hosts, counts }: Kind): readonly Problem[] {
  const tooNew = Object.keys(counts?.byVersion ?? {}).filter((stored) =>
    hosts.every(({ version }) => compareVersions(version, stored) < 0),
  );
  if (tooNew.length === 0) return [];
  const versions = tooNew.join(", ");
  const text = `No running host can load the ${kind} actors of version ${versions}`;
  const remedy = `deploy version ${versions} again`;
  return [{ state: "blocked", text, remedy, link: ["actors", kind], isFatal: true }];
}

async function pausedProblems(source: Source, { kind, counts }: Kind): Promise<readonly Problem[]> {
  const handle = handleOf(source, kind);
  const paused = { status: "paused", ...briefly(source, counts) } as const;
  // Counting all actors of a large kind can take too long, which is no fault of the kind.
  const total = counts?.byStatus.paused ?? (await handle.count(paused)).total;
  if (total === 0) return [];
  const ids = (await handle.list({ ...paused, limit: NAMED_MAX + 1 }).catch(() => [])).map(({ id }) => id);
  return ifAny(total, `paused ${kind} actor`, {
    state: "blocked",
    remedy: "fix the cause, then resume the actor; delete an actor that can never go on",
    link: ["actors", kind, { status: "paused" }],
    commands: `use "fractal-tree actor explain ${kind} ID" and "fractal-tree actor resume ${kind} ID": ${named(ids)}`,
  });
}

/** A check has half of the source's time, of which a count that timed out has used two thirds. */
function briefly({ within }: Source, counts: Kind["counts"]): Source["within"] {
  return { ...within, timeoutMs: Math.ceil(within.timeoutMs / (counts === null ? 8 : 3)) };
}

async function letterProblems(source: Source, { kind, counts }: Kind): Promise<readonly Problem[]> {
  const [latest] = await handleOf(source, kind).deadLetters({ ...briefly(source, counts), limit: 1 });
  if (latest === undefined || latest.atMs < source.endpoint.clock.wallNow() - DEAD_LETTER_MS) return [];
  const problem: Problem = {
    state: "failed",
    text: `Dead letters of ${kind} actors, the latest at ${new Date(latest.atMs).toISOString()}: ${latest.reason}`,
    remedy:
      "these messages were given up: fix the cause, and send again those that still matter; this is listed for a day",
    link: ["actors", kind, { show: "letters" }],
    commands: `list them with "fractal-tree actor dead-letters ${kind}"`,
  };
  return [problem];
}
