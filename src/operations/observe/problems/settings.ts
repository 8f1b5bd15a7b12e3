/** Finds recorded settings on which the running replicas disagree. */
import { describeDisagreement } from "../../../../machines/settings/health.js";
import { settingsHealth } from "../../../coordination/client/job-health.js";
import type { Source } from "../source.js";
import { counted } from "../words.js";
import type { Problem, Report } from "./problem.js";

const AGREE = "finish the deploy, or give the same value in all replicas";
const CONFINE_ALL = `a root without confine confines no child, so ${AGREE}`;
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
  const values = settings.map(
    ({ setting, value, givenBy }) => `${setting} is ${value}${givenBy > 0 ? "" : " (recorded)"}`,
  );
  // The values are listed also beside a problem.
  const given = values.length === 0 ? [] : [{ check: "settings", problems: [], summary: values.join("; ") }];
  return [{ check: "settings", problems }, ...given];
}

function warning(text: string, remedy: string): Problem {
  return { state: "warning", text, remedy, link: ["tree"] };
}
