/**
 * Finds what only the incidents show: live actors that were given up, machines that crashed but run again, and dropped
 * events. These are over, and no action undoes them, so each is a warning for a while. It runs in browsers, too.
 */
import { spokenDuration } from "../../../../machines/state/spoken-duration.js";
import { givenUpActorOf } from "../../../inspection/given-up-actor.js";
import type { Incident } from "../../../inspection/incident.js";
import { CRASHED } from "../../../tree/protocol/machine-events.js";
import { crashOriginOf } from "../crash-origin.js";
import { NAMED_MAX, type Problem } from "./problem.js";

const LISTED_MS = 300_000;
/** A live actor that was given up stays down. */
const GIVEN_UP_LISTED_MS = 3_600_000;
const PROBLEM_LENGTH_MAX = 400;

/** `reportedPaths` are those of the nodes that have a problem already. */
export function incidentProblems(
  incidents: readonly Incident[],
  nowMs: number,
  reportedPaths: ReadonlySet<string>,
): readonly Problem[] {
  const within = (spanMs: number): readonly Incident[] => incidents.filter(({ atMs }) => atMs >= nowMs - spanMs);
  const recent = within(LISTED_MS);
  return [
    ...givenUpProblems(within(GIVEN_UP_LISTED_MS)),
    ...crashProblems(recent.filter(({ path }) => !reportedPaths.has(path))),
    ...dropProblems(recent),
  ];
}

/** The latest of each kind. */
function givenUpProblems(incidents: readonly Incident[]): readonly Problem[] {
  const byKind = new Map<string, Problem>();
  for (const { kind, text } of incidents) {
    const actor = kind === "failure" ? givenUpActorOf(text) : null;
    if (actor === null) continue;
    byKind.set(actor.kind, {
      state: "warning",
      text: text.replace(/^the/, "The").slice(0, PROBLEM_LENGTH_MAX),
      remedy: `fix the cause, and start the actor again if it is needed; ${listedFor(GIVEN_UP_LISTED_MS)}`,
      link: ["live-actor", actor.id, { kind: actor.kind }],
      commands: `see the crash with "fractal-tree live explain ${actor.kind} ${actor.id}"`,
    });
  }
  return [...byKind.values()].slice(-NAMED_MAX);
}

/** The latest of each machine. */
function crashProblems(incidents: readonly Incident[]): readonly Problem[] {
  const crashes = incidents.filter(({ kind, text }) => kind === "restart" && text.includes(CRASHED));
  const byPath = new Map(crashes.map((crash) => [crashOriginOf(crash) ?? crash.path, causeOf(crash)]));
  return [...byPath].slice(-NAMED_MAX).map(([path, cause]) => ({
    state: "warning",
    text: `The machine ${path} has crashed: ${cause}`.slice(0, PROBLEM_LENGTH_MAX),
    remedy: `it was restarted; fix the cause; ${listedFor(LISTED_MS)}`,
    link: ["machine", path, { show: "crash" }],
    commands: `see the crash with "fractal-tree machine explain ${path}"`,
  }));
}

function causeOf({ text }: Incident): string {
  return text.slice(text.indexOf(CRASHED) + CRASHED.length);
}

function dropProblems(incidents: readonly Incident[]): readonly Problem[] {
  const latest = incidents.findLast(({ kind }) => kind === "drop");
  if (latest === undefined) return [];
  const problem: Problem = {
    state: "warning",
    text: `Events were dropped, the latest at ${latest.path}: ${latest.text}`.slice(0, PROBLEM_LENGTH_MAX),
    remedy: `fix the cause, and send again those that still matter; ${listedFor(LISTED_MS)}`,
    link: ["incidents", "", { q: "drop" }],
    commands: 'see the others among the incidents of "fractal-tree top", or in the log',
  };
  return [problem];
}

function listedFor(spanMs: number): string {
  return `this is listed for ${spokenDuration(spanMs)}`;
}
