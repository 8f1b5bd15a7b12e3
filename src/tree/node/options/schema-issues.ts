/** Validates by a Standard Schema, and turns the issues into one line for an error message. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

/** The words with which Valibot, ArkType, Zod 3, Yup, Joi and Effect quote the rejected value, and that value's start. */
const QUOTED_VALUE = /((?:\b(?:[Rr]eceived|actual|got|value was|with value)|\(was):? )(["'`[{]|-?\d).*$/s;
const SHAPES: Readonly<Record<string, string>> = {
  '"': "a string",
  "'": "a string",
  "[": "an array",
  "{": "an object",
};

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

/** Returns the issues without the values that schema libraries quote in them. */
export function describeIssues(issues: readonly StandardSchemaV1.Issue[]): string {
  return issues.map((issue) => `${pathOf(issue)}${withoutValue(issue.message)}`).join("; ");
}

/** Returns the issues as the schema words them, for the log of the value's owner. */
export function quoteIssues(issues: readonly StandardSchemaV1.Issue[]): string {
  return issues.map((issue) => `${pathOf(issue)}${issue.message}`).join("; ");
}

/** Not all libraries escape the value, so the rest of the message goes with it. */
function withoutValue(message: string): string {
  const found = QUOTED_VALUE.exec(message);
  if (found === null) return message;
  const [whole, lead = "", start = ""] = found;
  const closing = lead.startsWith("(") ? ")" : "";
  const shape = /\d/.test(start) ? "a number" : (SHAPES[start] ?? "a value");
  return `${message.slice(0, -whole.length)}${lead}${shape}${closing}`;
}

function pathOf(issue: StandardSchemaV1.Issue): string {
  const keys = (issue.path ?? []).map((part) => String(typeof part === "object" ? part.key : part));
  return keys.length === 0 ? "" : `${keys.join(".")}: `;
}
