/** A folder's file URL names the same folder as its path. */
import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { pathOfFileUrl } from "../../src/app/options/storage-text.js";
import { folderOf } from "../../src/cli/storage.js";
import { scratchFolder } from "../processes/program-supervisor.js";
import { needsPosix } from "../support/needs-posix.js";

test.for([
  ["file:///C:/data", "C:/data", "/C:/data"],
  ["file:/C:/data", "C:/data", "/C:/data"],
  ["file://C:/data", "C:/data", "C:/data"],
  ["file://localhost/C:/c#", "C:/c#", "/C:/c#"],
  ["file:///c%3A/my%20data", "c:\\my data", "/c:/my data"],
  ["file:C:\\100%25", "C:\\100%25", "C:\\100%25"],
  ["file://server/share/my%20data", "\\\\server\\share\\my data", "server/share/my%20data"],
  ["file://./data", "./data", "./data"],
  ["file://data/", "data/", "data/"],
] as const)("%s is %s on Windows, and %s elsewhere", ([url, onWindows, elsewhere]) => {
  expect(pathOfFileUrl("storage", url, true)).toBe(onWindows);
  expect(pathOfFileUrl("storage", url, false)).toBe(elsewhere);
});

test.for(["storage", "dir"])("--%s takes the URL of a folder", (flag) => {
  for (const name of ["data", "my data"]) {
    const dir = join(scratchFolder(), name);
    expect(resolve(folderOf({ [flag]: pathToFileURL(dir).href }, "") ?? "")).toBe(dir);
  }
});

test("--dir keeps a folder that 0.3.0 has created without decoding its URL", () => {
  needsPosix("0.3.0 opens no such URL on Windows");
  const dir = join(scratchFolder(), "my%20data");
  mkdirSync(dir);
  expect(folderOf({ dir: `file://${dir}` }, "")).toBe(dir);
});
