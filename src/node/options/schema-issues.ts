/** Turns the issues of a Standard Schema validation into one line for an error message. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

export function describeIssues(issues: readonly StandardSchemaV1.Issue[]): string {
  return issues.map((issue) => `${pathOf(issue)}${issue.message}`).join("; ");
}

function pathOf(issue: StandardSchemaV1.Issue): string {
  const keys = (issue.path ?? []).map((part) => String(typeof part === "object" ? part.key : part));
  return keys.length === 0 ? "" : `${keys.join(".")}: `;
}
