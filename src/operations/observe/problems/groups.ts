/** Finds groups of workstreams that have failed. */
import { workstreams } from "../../../workstreams/workstreams.js";
import { AGREEMENT_READINGS } from "../agreement.js";
import type { Source } from "../source.js";
import { describeGroup } from "../workstreams.js";
import { ifAny, NAMED_MAX, type Report } from "./problem.js";

export async function checkGroups(source: Source): Promise<readonly Report[]> {
  // The check of writes reports a root that cannot answer.
  const host = await AGREEMENT_READINGS.host.read(source, {}).catch(() => null);
  if (host?.isSure !== true) return [];
  const groups = await workstreams(source.endpoint).list(source.within);
  const failed = groups.filter(({ state }) => state === "failed").toSorted((one, other) => other.sinceMs - one.sinceMs);
  // A group may be removed meanwhile.
  const newest = await Promise.all(
    failed.slice(0, NAMED_MAX).map(({ name }) => describeGroup(source, name).catch(() => [])),
  );
  const problems = ifAny(failed.length, "failed workstream group", {
    state: "failed",
    remedy: newest.flat().map(remedyFor).join("; "),
    link: ["workstreams", "", { state: "failed" }],
    commands:
      'use "fractal-tree group list --state failed", "fractal-tree group explain NAME" and "fractal-tree group remove NAME"',
  });
  return [{ check: "groups", problems }];
}

function remedyFor({ name, hasFailedMerge, keptFiles }: Awaited<ReturnType<typeof describeGroup>>): string {
  const removal = `${keptFiles === undefined ? "" : "copy the unmerged files that you need and "}remove the group`;
  if (hasFailedMerge) return `${name}: retry its merge, or ${removal}`;
  return `${name} cannot go on: fix the cause, ${removal}, and open it again`;
}
