/**
 * The checks of a running application that ask its services. The overview and `doctor` run all of them, and add
 * `checkNodes`. A part that cannot be read is a problem too, never an empty list.
 */
import { codeOf, textOf } from "../../../base/mishaps.js";
import { AGREEMENT_READINGS } from "../agreement.js";
import { inTime } from "../in-time.js";
import { reading, type Source } from "../source.js";
import { checkActors } from "./actors.js";
import { checkGroups } from "./groups.js";
import { checkHandlers } from "./handlers.js";
import type { Problem, Report } from "./problem.js";
import { checkRuns } from "./runs.js";
import { checkSchedules } from "./schedules.js";
import { checkSettings } from "./settings.js";
import { checkTasks } from "./tasks.js";
import { checkStore } from "./store.js";

interface Check {
  /** The subject of "could not be checked". */
  readonly part: string;
  readonly screen: string;
  /** Whether `doctor` fails if the check cannot run. */
  readonly isEssential: boolean;
  run(source: Source): Promise<readonly Report[]>;
}

/** By the name under which `doctor` reports that the check could not run. */
const CHECKS = {
  writes: { part: "storage", screen: "agreement", isEssential: false, run: checkWrites },
  store: { part: "store", screen: "agreement", isEssential: false, run: checkStore },
  actors: { part: "actors", screen: "actors", isEssential: false, run: checkActors },
  services: { part: "tasks", screen: "tasks", isEssential: true, run: checkTasks },
  runs: { part: "workflow runs", screen: "workflows", isEssential: true, run: checkRuns },
  schedules: { part: "schedules", screen: "schedules", isEssential: true, run: checkSchedules },
  groups: { part: "workstreams", screen: "workstreams", isEssential: false, run: checkGroups },
  settings: { part: "settings", screen: "tree", isEssential: true, run: checkSettings },
  handlers: { part: "handlers", screen: "tree", isEssential: false, run: checkHandlers },
} satisfies Record<string, Check>;

const NO_WRITES: Problem = {
  state: "blocked",
  text: "The storage confirms no writes",
  remedy: "check that the storage runs, is writable, and can be reached from the root",
  link: ["agreement"],
};

const SLOW_WRITES: Problem = {
  state: "slow",
  text: "The root's writes are slow",
  remedy: "check the storage's disk and replication, and the root's CPU",
  link: ["agreement"],
};

export type CheckName = keyof typeof CHECKS;

export const CHECK_NAMES = Object.keys(CHECKS) as readonly CheckName[];

export const ATTENTION_READINGS = {
  attention: reading({}, async (source) => {
    const reports = await Promise.all(CHECK_NAMES.map((name) => runCheck(source, name)));
    return reports.flat().flatMap(({ problems }) => problems);
  }),
};

/** Takes at most half of the source's time, so that a silent part leaves time to report the others. Never rejects. */
export function runCheck(source: Source, name: CheckName): Promise<readonly Report[]> {
  const check: Check = CHECKS[name];
  const answer = source.memo.get(["attention", name], () => check.run(source));
  const within = { ...source.within, timeoutMs: Math.ceil(source.within.timeoutMs / 2) };
  return inTime({ ...source, within }, "an answer", answer).catch((error: unknown) => [
    { check: name, problems: [unchecked(check, error)] },
  ]);
}

function unchecked({ part, screen, isEssential }: Check, error: unknown): Problem {
  return {
    state: "unknown",
    text: `The ${part} could not be checked: ${textOf(error)}`,
    remedy: "check that the root runs, and that its storage, or a majority of its log's servers or members, does",
    link: [screen],
    isFatal: isEssential,
    code: codeOf(error),
  };
}

async function checkWrites(source: Source): Promise<readonly Report[]> {
  const { isSure, isTakingOver = false, isSlow = false } = await AGREEMENT_READINGS.host.read(source, {});
  if (isSure || isTakingOver) return [];
  return [{ check: "writes", problems: [isSlow ? SLOW_WRITES : NO_WRITES] }];
}
