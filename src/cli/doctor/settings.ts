/** Shows the settings that an application has recorded, and where its running replicas disagree. */
import { describeDisagreement } from "../../../machines/settings/health.js";
import type { Endpoint } from "../../index.js";
import { settingsHealth } from "../../coordination/client/job-health.js";
import { formatCounted } from "../format.js";
import { type Finding, judged } from "./finding.js";

const CURE = "finish the deploy, or give the same value in all replicas";

/** Returns nothing for a tree that is no application, or an older root. */
export async function checkSettings(client: Endpoint): Promise<readonly Finding[]> {
  const health = await settingsHealth(client);
  if (health === null) return [];
  const { settings, disagreements, disagreementCount } = health;
  const found = disagreements.map(describeDisagreement);
  const further = disagreementCount - disagreements.length;
  if (further > 0) found.push(`running replicas disagree on ${formatCounted(further, "further setting")}`);
  const warnings = found.map((text) => judged("settings", text, [true, "warn", CURE]));
  const values = settings.map(
    ({ setting, value, givenBy }) => `${setting} is ${value}${givenBy === 0 ? " (no running replica gives it)" : ""}`,
  );
  return values.length === 0 ? warnings : [...warnings, judged("settings", values.join("; "))];
}
