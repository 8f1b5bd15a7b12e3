/** Validates by a Standard Schema, and turns the issues into one line for an error message. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

/** Returns the value as the schema transforms it, or throws the error that `invalid` makes of the issues. */
export async function validate(
  schema: StandardSchemaV1 | null,
  value: unknown,
  invalid: (issues: string) => Error,
): Promise<unknown> {
  if (schema === null) return value;
  const result = await schema["~standard"].validate(value);
  if (result.issues !== undefined) throw invalid(describeIssues(result.issues));
  return result.value;
}

export function describeIssues(issues: readonly StandardSchemaV1.Issue[]): string {
  return issues.map((issue) => `${pathOf(issue)}${issue.message}`).join("; ");
}

function pathOf(issue: StandardSchemaV1.Issue): string {
  const keys = (issue.path ?? []).map((part) => String(typeof part === "object" ? part.key : part));
  return keys.length === 0 ? "" : `${keys.join(".")}: `;
}
