/** Finds groups of workstreams that have failed. */
import { workstreams } from "../../../workstreams/workstreams.js";
import { AGREEMENT_READINGS } from "../agreement.js";
import type { Source } from "../source.js";
import { ifAny, named, type Report } from "./problem.js";

export async function checkGroups(source: Source): Promise<readonly Report[]> {
  // The check of writes reports a root that cannot answer.
  const host = await AGREEMENT_READINGS.host.read(source, {}).catch(() => null);
  if (host?.isSure !== true) return [];
  const groups = await workstreams(source.endpoint).list(source.within);
  const failed = groups.filter(({ state }) => state === "failed").toSorted((one, other) => other.sinceMs - one.sinceMs);
  const names = named(failed.map(({ name }) => name));
  const problems = ifAny(failed.length, "failed workstream group", {
    state: "failed",
    remedy: `${names}: retry a failed merge with retryMerge(), or copy the unmerged files that you need and remove the group`,
    link: ["workstreams", "", { state: "failed" }],
    commands:
      'use "fractal-tree group list --state failed", "fractal-tree group explain NAME" and "fractal-tree group remove NAME"',
  });
  return [{ check: "groups", problems }];
}
