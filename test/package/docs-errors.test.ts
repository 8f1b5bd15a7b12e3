/** The error reference lists the codes that the source declares. */
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";

const ROOT = new URL("../../", import.meta.url);
const read = (file: string): string => readFileSync(new URL(file, ROOT), "utf8");
const codesIn = (text: string): string[] => [...new Set(text.match(/(?<=["`])[A-Z][A-Z_]+(?=["`])/g))].toSorted();

/** The codes in the first column of the tables under a second-level heading. */
function documented(heading: string): string[] {
  const sections = read("docs/reference/errors.md").split(/^## /m);
  const section = sections.find((each) => each.startsWith(heading)) ?? "";
  return codesIn((section.match(/^\|[^|]+/gm) ?? []).join("\n"));
}

describe("the error reference", () => {
  it("lists exactly the codes of src/base/errors.ts", () => {
    const unions = read("src/base/errors.ts").match(/type \w*ErrorCode =[^;]+/g) ?? [];
    expect(unions).not.toHaveLength(0);
    expect(documented("Error codes")).toEqual(codesIn(unions.join("\n")));
  });

  it("lists every rejection reason that a machine declares", () => {
    const files = readdirSync(new URL("machines/", ROOT), { recursive: true, encoding: "utf8" });
    const sources = files.filter((file) => file.endsWith(".ts")).map((file) => read(`machines/${file}`));
    const unions = sources.flatMap((source) => source.match(/type \w*RefusalCode =[^;]+/g) ?? []);
    // A lock's DEADLOCK reaches the caller as a DeadlockError.
    const listed = new Set([...documented("Reasons of a rejected request"), "DEADLOCK"]);
    expect(unions).not.toHaveLength(0);
    expect(codesIn(unions.join("\n")).filter((code) => !listed.has(code))).toEqual([]);
  });
});
