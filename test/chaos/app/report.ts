/** The judgement of a chaos run of an application, as text. */
import { groupBy } from "./check.js";
import type { CutFigures } from "./cuts.js";
import type { Violation } from "./finding.js";
import type { Judgement, Verdict } from "./judge.js";
import type { AppRecord } from "./records.js";
import type { ServiceFigures } from "./service-figures.js";

/** How many violations of each situation are shown. */
const SHOWN_MAX = 2;

export function toText({
  plan,
  faults,
  startedMs,
  lengthMs,
  calmMs,
  verdicts,
  cuts,
  service,
  waitsMs,
}: Judgement): string {
  return [
    `seed ${plan.seed}: ${JSON.stringify(plan)}`,
    `${seconds(lengthMs)} s, of which ${seconds(calmMs)} s were calm; faults: ${faults.join(", ")}`,
    ...verdicts.map(summaryOf),
    ...cuts.map(describeCut),
    ...service.map(describeService),
    ...(Object.keys(waitsMs).length === 0 ? [] : [describeWaits(waitsMs)]),
    ...verdicts.flatMap(({ promise, violations }) =>
      [...groupBy(violations, ({ situation }) => situation).values()].flatMap((group) =>
        group.slice(0, SHOWN_MAX).map((violation) => describe(promise, violation, group.length, startedMs)),
      ),
    ),
  ].join("\n");
}

function summaryOf({ promise, title, exercised, undecided, violations }: Verdict): string {
  const situations = Object.entries(exercised).map(([situation, count]) => `${count} × ${situation}`);
  return `${promise}. ${title}: ${violations.length} broken, ${undecided} undecided; ${situations.join(", ") || "not exercised"}`;
}

function describeCut({ what, count, waitMs, moveMs, locksLost, lagMs }: CutFigures): string {
  if (waitMs === null) return `${count} × ${what}: no majority`;
  const figures = [
    `longest wait for service ${seconds(waitMs)} s`,
    ...(moveMs === null ? [] : [`longest move to another NATS server ${seconds(moveMs)} s`]),
    `${locksLost} locks lost in the majority`,
    `timers late by up to ${seconds(lagMs ?? 0)} s`,
  ];
  return `${count} × ${what}: ${figures.join(", ")}`;
}

function describeWaits(waitsMs: Judgement["waitsMs"]): string {
  const waits = Object.entries(waitsMs).map(([request, waitMs]) => `${request} ${seconds(waitMs)}`);
  return `longest wait of a request ${seconds(Math.max(...Object.values(waitsMs)))} s (${waits.join(", ")})`;
}

function describeService(figures: ServiceFigures): string {
  const { what, lengthMs, waitsMs, taskMs, usualTaskMs, rootChanges, locksLost, singletonsLost } = figures;
  const waits = Object.entries(waitsMs).map(([service, waitMs]) => `${service} ${seconds(waitMs)}`);
  const parts = [
    `longest wait ${seconds(Math.max(...Object.values(waitsMs)))} s (${waits.join(", ")})`,
    `${figures.failedCalls} failed calls`,
    `${rootChanges} changes of the root`,
    `${locksLost} locks and ${singletonsLost} singletons lost`,
  ];
  if (what === "laggingRoot" && taskMs !== null) {
    const ratio = usualTaskMs === null ? "no calm time to compare" : `${(taskMs / usualTaskMs).toFixed(1)} × the usual`;
    parts.push(`median task after three failoverMs ${seconds(taskMs)} s (${ratio})`);
  }
  if (what === "silentFailover") parts.push(`all back ${seconds(figures.behindStoreMs)} s after the store`);
  if (what === "crashLoop") parts.push(`slowest invocation afterwards ${seconds(figures.invocationMs)} s`);
  return `${what}, observed for ${seconds(lengthMs)} s: ${parts.join(", ")}`;
}

function describe(promise: number, { situation, what, records }: Violation, count: number, startedMs: number): string {
  const lineOf = ({ atMs, process, type, ...fields }: AppRecord): string => {
    const relative = (key: string, value: unknown): unknown =>
      /^(?:sent|stepped|called|due|\w+Until)Ms$/.test(key) ? `at ${seconds(Number(value) - startedMs)} s` : value;
    return `  ${seconds(atMs - startedMs)} s ${process} ${type} ${JSON.stringify(fields, relative)}`;
  };
  return [`BROKEN: promise ${promise}, ${situation} (1 of ${count}): ${what}`, ...records.map(lineOf)].join("\n");
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(3);
}
