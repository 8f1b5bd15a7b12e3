/** The JSON Schema of an operation's input, for people. It runs in browsers, too. */

/** The part of JSON Schema that is understood. */
export interface Schema {
  readonly type?: unknown;
  readonly description?: string;
  readonly default?: unknown;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

/** On one line: `{ "sku": string, "tags"?: [string, …] }`. */
export function shapeOf(schema: Schema): string {
  const { type = "JSON", items, properties, required = [] } = schema;
  const values = schema.const === undefined ? schema.enum : [schema.const];
  const choices = values?.map((value) => JSON.stringify(value)) ?? (schema.anyOf ?? schema.oneOf)?.map(shapeOf);
  if (choices) return choices.join(" | ");
  if (items) return `[${shapeOf(items)}, …]`;
  if (!properties) return [type].flat().join(" | ");
  const fields = Object.entries(properties).map(
    ([name, field]) => `"${name}"${required.includes(name) ? "" : "?"}: ${shapeOf(field)}`,
  );
  return `{ ${fields.join(", ")} }`;
}
