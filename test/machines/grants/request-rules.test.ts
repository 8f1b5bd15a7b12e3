/** The table of rules names every request of every service. Both are read from the source, so a new one is found. */
import { readFileSync } from "node:fs";
import { globSync } from "tinyglobby";
import { expect, test } from "vitest";
import { EMPTY_GRANT, isGranted, isPrefixGranted } from "../../../machines/grants/grant.js";
import { REQUEST_RULES, refuseUngrantable } from "../../../machines/grants/request-rules.js";
import { SCHEDULES } from "../../../machines/schedules/requests.js";
import { SETTINGS } from "../../../machines/settings/requests.js";
import { TREND_REQUEST } from "../../../machines/tasks/reading/trend.js";

const ROOT = new URL("../../..", import.meta.url);
const SERVICE_OF_FOLDER: Record<string, string> = { schedules: SCHEDULES, settings: SETTINGS };
const EVERYTHING = { path: "hq.leeds", grant: { ...EMPTY_GRANT, owns: ["*"], creates: ["*"], works: ["*"] } };

/** Returns the `type`s in the file's union of requests. */
function requestTypesIn(file: string): string[] {
  const source = readFileSync(new URL(file, ROOT), "utf8");
  const [union = ""] = /^export type \w+Request(?:<\w+>)? =[\s\S]*?;\n\n/m.exec(source) ?? [];
  return Array.from(union.matchAll(/readonly type: "([^"]+)"/g), ([, type]) => type ?? "");
}

const MORE_OF_TASKS = [
  "src/tasks/checkpoints/requests.ts",
  "machines/tasks/links/requests.ts",
  "machines/tasks/links/site-closing.ts",
];
const FILES = globSync("machines/*/requests.ts", { cwd: ROOT });

test.for(FILES)("has a rule for each request of %s", (file) => {
  const folder = file.split("/")[1] ?? "";
  const rules = REQUEST_RULES[SERVICE_OF_FOLDER[folder] ?? folder];
  const beside = folder === "tasks" ? [TREND_REQUEST.type, ...MORE_OF_TASKS.flatMap(requestTypesIn)] : [];
  const types = new Set([...requestTypesIn(file), ...beside]);
  expect(rules).toBeDefined();
  // One string stands for all requests of a service that cannot be granted.
  const listed = typeof rules === "string" ? types : new Set(Object.keys(rules ?? {}));
  expect(listed).toEqual(types);
});

test("finds as many services as the table has", () => {
  expect(FILES).toHaveLength(Object.keys(REQUEST_RULES).length);
});

test.for([
  ["store", { type: "store.later" }],
  ["tasks", { type: "constructor" }],
  ["tasks", null],
  ["counter", { type: "store.get" }],
  ["toString", {}],
] as const)("forbids what the table lacks, under any grant: %j", ([service, request]) => {
  expect(refuseUngrantable(EVERYTHING, service, request)?.code).toBe("FORBIDDEN");
});

test("a name is exact, or a prefix that ends in a star", () => {
  const patterns = ["menu", "shops/a/*", "x*y"];
  const names = ["menu", "menus", "shops/a/", "shops/a/till", "shops/ab", "x*y", "xzy"];
  expect(names.filter((name) => isGranted(patterns, name))).toEqual(["menu", "shops/a/", "shops/a/till", "x*y"]);
  expect(["menu", "shops/", "shops/a/t"].filter((each) => isPrefixGranted(patterns, each))).toEqual(["shops/a/t"]);
});
