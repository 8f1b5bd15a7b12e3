/** Validates and quotes the name of a schema, and reads the one that a URL selects. */
import { InvalidOptionError } from "../errors.js";
import { surface } from "../mishaps.js";
import { quoteInput, unwrapSetting } from "../text-input.js";

/** @throws InvalidOptionError */
export function quotedSchema(schema: string): string {
  if (typeof schema === "string" && /^[a-z_][a-z\d_]{0,62}$/.test(schema)) return `"${schema}"`;
  throw new InvalidOptionError("schema", schema, "1 to 63 lowercase letters, digits or _");
}

/** Returns the schema that Prisma's `schema`, JDBC's `currentSchema` or a `search_path` selects; null for none. */
export function schemaInUrl(connectionString: string): string | null {
  const [, query = ""] = /^(?:.*@)?[^?]*\?(.*)$/s.exec(connectionString) ?? [];
  const parameters = new URLSearchParams(query);
  const inOptions = /search_path=(\S+)/.exec(parameters.get("options") ?? "")?.[1];
  const list =
    parameters.get("schema") ?? parameters.get("currentSchema") ?? parameters.get("search_path") ?? inOptions;
  const names = (list ?? "").split(",").map(unwrapSetting);
  return names.find((name) => name !== "" && name !== "$user") ?? null;
}

/** Call it if the option `schema` is missing, because a schema in the URL does not take its place. */
export function warnOfSchemaInUrl(connectionString: string): void {
  const selected = schemaInUrl(connectionString) ?? "public";
  if (selected === "public") return;
  const problem = `because the URL selects the schema ${quoteInput(selected)}, which does not move the tables`;
  surface(new InvalidOptionError("schema", undefined, "given", problem), "the schema fractal_tree is used");
}
