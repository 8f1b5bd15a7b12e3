/** Judges the records of a chaos run of an application, with one rule for each promise of `guarantees.md`. */
import { groupBy } from "./check.js";
import { type CutFigures, figuresOf } from "./cuts.js";
import type { Finding, Rule, Violation } from "./finding.js";
import { History } from "./history.js";
import type { AppPlan } from "./plan.js";
import type { AppRecord } from "./records.js";
import { anyRoot } from "./rules/any-root.js";
import { checkpoints } from "./rules/checkpoints.js";
import { dueWorkStarts } from "./rules/due-work-starts.js";
import { firstWriterKeepsId } from "./rules/first-writer.js";
import { nothingGivenUpRuns } from "./rules/given-up.js";
import { healthyReplicasServe } from "./rules/healthy-replicas-serve.js";
import { hungHandlers } from "./rules/hung-handlers.js";
import { inTimeCounts } from "./rules/in-time-counts.js";
import { invisibleDeploys, longestWaitsOf } from "./rules/invisible-deploys.js";
import { keyKeepsOrder } from "./rules/key-keeps-order.js";
import { liveActors } from "./rules/live-actors.js";
import { majorityServes } from "./rules/majority-serves.js";
import { nobodyWaitsForNothing } from "./rules/nobody-waits.js";
import { nothingLost } from "./rules/nothing-lost.js";
import { repeatedForAReason } from "./rules/repeated-for-a-reason.js";
import { rooms } from "./rules/rooms.js";
import { singleton } from "./rules/singleton.js";
import { checkApprovals } from "./rules/whole-work.js";
import { type ServiceFigures, serviceFiguresOf } from "./service-figures.js";

/** In the order of the promises' numbers. */
const RULES: readonly (readonly [title: string, rule: Rule])[] = [
  ["Nothing accepted is lost", nothingLost],
  ["Work is repeated only for a reason", repeatedForAReason],
  ["Due work starts", dueWorkStarts],
  ["A key keeps its order", keyKeepsOrder],
  ["The first writer keeps an id", firstWriterKeepsId],
  ["What came in time counts", inTimeCounts],
  ["Nothing runs that its owner has given up", nothingGivenUpRuns],
  ["Nobody waits for nothing", nobodyWaitsForNothing],
  ["It does not matter which replica is the root", anyRoot],
  ["Live actors keep their promises", liveActors],
  ["Handlers that ignore their signal do limited harm", hungHandlers],
  ["A singleton runs once", singleton],
  ["Rooms keep their promises", rooms],
  ["A task resumes from its checkpoints", checkpoints],
];

function rulesOf({ hosts, isCloud = false, hasOnlyDeploys = false }: AppPlan): typeof RULES {
  if (hasOnlyDeploys) return [...RULES, ["A deploy is invisible", invisibleDeploys]];
  if (hosts !== undefined) return [...RULES, ["A majority serves", majorityServes]];
  return isCloud ? [...RULES, ["The healthy replicas serve", healthyReplicasServe]] : RULES;
}

export interface Verdict {
  readonly promise: number;
  readonly title: string;
  /** How many situations the rule has decided, by their kind. Violations are among them. */
  readonly exercised: Readonly<Record<string, number>>;
  readonly undecided: number;
  readonly violations: readonly Violation[];
}

export interface Judgement {
  readonly plan: AppPlan;
  readonly faults: readonly string[];
  readonly startedMs: number;
  readonly lengthMs: number;
  readonly calmMs: number;
  readonly verdicts: readonly Verdict[];
  readonly cuts: readonly CutFigures[];
  readonly service: readonly ServiceFigures[];
  /** The longest wait of each kind of request, in milliseconds. Empty unless the run has only deploys. */
  readonly waitsMs: Readonly<Record<string, number>>;
}

export function judge(records: readonly AppRecord[]): Judgement {
  const history = new History(records);
  const startedMs = records[0]?.atMs ?? 0;
  const rules = rulesOf(history.plan);
  return {
    plan: history.plan,
    faults: history.of("fault").map(({ what }) => what),
    startedMs,
    lengthMs: (records.at(-1)?.atMs ?? 0) - startedMs,
    calmMs: history.calm.totalMs,
    cuts: figuresOf(history),
    service: serviceFiguresOf(history),
    waitsMs: history.plan.hasOnlyDeploys === true ? longestWaitsOf(history) : {},
    verdicts: rules.map(([title, rule], place) => ({ promise: place + 1, title, ...summarize([...rule(history)]) })),
  };
}

function summarize(findings: readonly Finding[]): Omit<Verdict, "promise" | "title"> {
  const decided = findings.filter(({ verdict }) => verdict !== "undecided");
  const situations = groupBy(decided, ({ situation }) => situation);
  return {
    exercised: Object.fromEntries([...situations].map(([situation, group]) => [situation, group.length])),
    undecided: findings.length - decided.length,
    violations: findings.filter((finding) => finding.verdict === "broken"),
  };
}

/** Counts the work that has not ended in the last reading of the records. */
export function unfinishedIn(records: readonly AppRecord[]): number {
  const count = (some: readonly AppRecord[]): number => {
    const history = new History(some);
    const findings = [
      ...nothingLost(history),
      ...nobodyWaitsForNothing(history),
      ...checkpoints(history),
      ...checkApprovals(history),
    ];
    return findings.filter((finding) => finding.verdict === "broken" && finding.isUnfinished).length;
  };
  const restoring = records.findIndex(({ type }) => type === "restoring");
  return count(records) - (restoring === -1 ? 0 : count(records.slice(0, restoring)));
}

/** Returns the promises for which no run has decided a single situation. */
export function unexercisedIn(judgements: readonly Judgement[]): number[] {
  // Some situations need a fault or hung code, so a run with only deploys must exercise just its own rule.
  const verdicts = judgements.flatMap((each) => each.verdicts.slice(each.plan.hasOnlyDeploys === true ? -1 : 0));
  const exercised = verdicts.filter((verdict) => Object.keys(verdict.exercised).length > 0);
  const promises = new Set(verdicts.map(({ promise }) => promise));
  return [...promises].filter((promise) => !exercised.some((verdict) => verdict.promise === promise));
}
