/** Finds recorded settings on which the running replicas disagree, or that none of them gives. */
import { describeDisagreement } from "../../../../machines/settings/health.js";
import type { SettingsHealth } from "../../../../machines/settings/requests.js";
import { settingsHealth } from "../../../coordination/client/job-health.js";
import type { Source } from "../source.js";
import { counted } from "../words.js";
import { ifAny, named, type Problem, type Report } from "./problem.js";

const AGREE = "finish the deploy, or give the same value in all replicas";
const CONFINE_ALL = `a root without confine confines no child, so ${AGREE}`;
const RESET = "give the value in a replica; to return to the default, give the default";
/** Settings change only with a deploy. */
const KEPT_MS = 60_000;

/** Returns nothing for a tree that is no application. */
export async function checkSettings({ endpoint, memo }: Source): Promise<readonly Report[]> {
  const health = await memo.keep(
    "settings",
    () => settingsHealth(endpoint),
    () => KEPT_MS,
  );
  if (health === null) return [];
  const { settings, disagreements, disagreementCount } = health;
  const problems = disagreements.map((each) =>
    warning(describeDisagreement(each), each.setting === "parts.root.confine" ? CONFINE_ALL : AGREE),
  );
  const further = disagreementCount - disagreements.length;
  if (further > 0) problems.push(warning(`running replicas disagree on ${counted(further, "further setting")}`, AGREE));
  const values: string[] = [];
  for (const { setting, value, givenBy } of settings) {
    const text = `${setting} is ${value}`;
    if (givenBy > 0) values.push(text);
    else problems.push(warning(`${text}, but no running replica gives it`, RESET));
  }
  problems.push(...scheduleProblems(health));
  // The values are listed also beside a problem.
  const given = values.length === 0 ? [] : [{ check: "settings", problems: [], summary: values.join("; ") }];
  return [{ check: "settings", problems }, ...given];
}

function scheduleProblems({ leftoverSchedules }: SettingsHealth): readonly Problem[] {
  const { count = 0, names = [] } = leftoverSchedules ?? {};
  return ifAny(count, "unlisted schedule", {
    state: "warning",
    remedy: `a schedule still fires when no running replica lists it; remove it, or list it again: ${named(names)}`,
    link: ["schedules"],
    commands: 'use "fractal-tree schedule remove NAME"',
  });
}

function warning(text: string, remedy: string): Problem {
  return { state: "warning", text, remedy, link: ["tree"] };
}
