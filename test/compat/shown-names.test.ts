/** The package exports what the previous release's user docs showed, and no value that its own docs leave out. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { exportedNames, shownNames } from "./shown-names.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const exported = await exportedNames(ROOT);

test("every name that the previous release's docs show is exported", () => {
  const promised = readFileSync(new URL("shown-names.txt", import.meta.url), "utf8")
    .trim()
    .split("\n");
  expect(promised).toContain("value fractal-tree createNode");
  expect(promised.filter((line) => !exported.includes(line))).toEqual([]);
});

test("the docs show every exported value", async () => {
  const shown = await shownNames(ROOT);
  expect(exported.filter((line) => line.startsWith("value ") && !shown.includes(line))).toEqual([]);
});
