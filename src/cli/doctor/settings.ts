/** Shows the settings that an application has recorded, and where its running replicas disagree. */
import { describeDisagreement } from "../../../machines/settings/health.js";
import type { Endpoint } from "../../index.js";
import { settingsHealth } from "../../coordination/client/job-health.js";
import { formatCounted } from "../format.js";
import { type Finding, judged } from "./finding.js";

const CURE = "finish the deploy, or give the same value in all replicas";
const RESET = "give the value in a replica; to return to the default, give the default";

/** Returns nothing for a tree that is no application. */
export async function checkSettings(client: Endpoint): Promise<readonly Finding[]> {
  const health = await settingsHealth(client);
  if (health === null) return [];
  const { settings, disagreements, disagreementCount } = health;
  const found = disagreements.map(describeDisagreement);
  const further = disagreementCount - disagreements.length;
  if (further > 0) found.push(`running replicas disagree on ${formatCounted(further, "further setting")}`);
  const warnings = found.map((text) => judged("settings", text, [true, "warn", CURE]));
  const values: string[] = [];
  for (const { setting, value, givenBy } of settings) {
    const text = `${setting} is ${value}`;
    if (givenBy > 0) values.push(text);
    else warnings.push(judged("settings", `${text}, but no running replica gives it`, [true, "warn", RESET]));
  }
  return values.length === 0 ? warnings : [...warnings, judged("settings", values.join("; "))];
}
