/** The documented defaults are those that hold: each `@default` is compared with the table that the program uses. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import {
  CHILD_DEFAULTS,
  NODE_DEFAULTS,
  RETRY_DEFAULTS,
  SUPERVISION_DEFAULTS,
} from "../../../../src/tree/node/options/defaults.js";
import { POOL_DEFAULTS } from "../../../../src/pools/pool-options.js";

/** What the docstring of an option says behind `@default`, without the separators of numbers. */
function documented(file: string, holder: string, option: string): string {
  const source = readFileSync(new URL(`../../../../src/tree/node/${file}`, import.meta.url), "utf8");
  const [, body = ""] = source.split(`export interface ${holder} `);
  const [before = ""] = body.split(new RegExp(`\\n  readonly ${option}\\?:`));
  const docstring = before.slice(before.lastIndexOf("/**"));
  const [, text = "no default is documented"] = /@default ([^\n]*?)(?: \*\/)?\n?$/m.exec(docstring) ?? [];
  return text.replaceAll(/(?<=\d)_(?=\d)/g, "").trim();
}

function written(value: unknown): string {
  if (value === Infinity) return "no limit";
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).map(([name, each]) => `${name}: ${written(each)}`);
  return `{ ${entries.join(", ")} }`;
}

describe.each([
  ["options/options.ts", "NodeOptions", NODE_DEFAULTS],
  ["options/child-options.ts", "ChildTemplate", CHILD_DEFAULTS],
  ["options/child-options.ts", "SupervisionOptions", SUPERVISION_DEFAULTS],
  ["../../pools/pool-options.ts", "PoolOptions", POOL_DEFAULTS],
] as const)("%s: %s", (file, holder, defaults) => {
  it.each(Object.entries(defaults))("%s", (option, value) => {
    const text = documented(file, holder, option);
    // A null is mostly documented by what it means.
    expect(value === null && !text.startsWith("null") ? "null" : text).toBe(written(value));
  });
});

it("retries", () => {
  const { attemptsMax: maxAttempts, baseMs: initialDelayMs, maxMs: maxDelayMs } = RETRY_DEFAULTS;
  const defaults = { maxAttempts, initialDelayMs, maxDelayMs };
  expect(documented("options/calls.ts", "CommandOptions", "retry")).toBe(written(defaults));
});
