/** Finds schedules that do not fire as their authors expect. */
import type { ScheduleTrouble } from "../../../../machines/schedules/requests.js";
import { schedulesHealth } from "../../../coordination/client/job-health.js";
import type { Source } from "../source.js";
import { counted } from "../words.js";
import { ifAny, type Problem, type Report } from "./problem.js";

export async function checkSchedules({ endpoint }: Source): Promise<readonly Report[]> {
  const { total, paused, blocked, dropping, ambiguous } = await schedulesHealth(endpoint);
  if (total === 0) return [];
  const problems = [
    ...ifAny(blocked.count, "blocked schedule", {
      state: "blocked",
      remedy: reasonsOf(blocked),
      link: ["schedules", "", { show: "blocked" }],
    }),
    ...warningOf(dropping, `${dropping.count === 1 ? "has" : "have"} dropped ticks lately`),
    ...warningOf(ambiguous, "may fire at other times than intended"),
    ...ifAny(paused, "paused schedule", {
      state: "paused",
      remedy: "a paused schedule starts nothing until you resume it",
      link: ["schedules", "", { show: "paused" }],
      commands: 'use "fractal-tree schedule list" and "fractal-tree schedule resume NAME"',
    }),
  ];
  return [{ check: "schedules", problems, summary: `${counted(total, "schedule")}; ${paused} paused` }];
}

function warningOf(trouble: ScheduleTrouble, predicate: string): readonly Problem[] {
  if (trouble.count === 0) return [];
  const text = `${counted(trouble.count, "schedule")} ${predicate}`;
  return [{ state: "warning", text, remedy: reasonsOf(trouble), link: ["schedules"] }];
}

function reasonsOf({ examples }: ScheduleTrouble): string {
  return examples.map(({ name, reason }) => `${name}: ${reason}`).join("; ");
}
