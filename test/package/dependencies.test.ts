/** A package that is only a devDependency works in this checkout, and is missing for users. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSync } from "oxc-parser";
import { expect, test } from "vitest";
import { ROOT } from "./user-shell.js";

type Manifest = Record<"dependencies" | "peerDependencies", Record<string, string>>;

function importsOf(file: string): readonly string[] {
  const text = readFileSync(file, "utf8");
  const { staticImports, staticExports, dynamicImports } = parseSync(file, text).module;
  return [
    ...staticImports.map(({ moduleRequest }) => moduleRequest.value),
    ...staticExports.flatMap(({ entries }) => entries.flatMap(({ moduleRequest }) => moduleRequest?.value ?? [])),
    ...dynamicImports.flatMap(
      ({ moduleRequest: { start, end } }) => /^"(.*)"$/.exec(text.slice(start, end))?.[1] ?? [],
    ),
  ];
}

test("the shipped code imports only dependencies and peer dependencies", () => {
  const { dependencies, peerDependencies } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as Manifest;
  const files = ["src", "machines"].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" }).map((file) => join(ROOT, folder, file)),
  );
  // The dashboard's page is bundled with its libraries.
  const shipped = files.filter(
    (file) => file.endsWith(".ts") && !file.includes(join("src", "operations", "dashboard", "ui")),
  );
  const bare = shipped.flatMap(importsOf).filter((name) => !/^(?:\.|#|node:)/.test(name));
  const packages = new Set(bare.map((name) => name.split("/", name.startsWith("@") ? 2 : 1).join("/")));

  expect(packages).toContain("xstate");
  expect([...packages].filter((name) => !(name in dependencies || name in peerDependencies))).toEqual([]);
});
