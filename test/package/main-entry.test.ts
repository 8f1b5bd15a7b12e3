/** Every child's process imports `fractal-tree`, so its size adds to each start. */
import { expect, it } from "vitest";
import { loadedBy } from "../support/built-modules.js";

const MAIN = "dist/src/index.js";

it("loads createNode without any file of the task queue, the store or the locks", () => {
  const loaded = loadedBy(MAIN);
  expect(loaded).toContain("src/create-node.ts");
  expect(loaded.filter((file) => /^(?:machines|src)\/(?:tasks|store|locks)\//.test(file))).toEqual([]);
});

it("leaves the code of backups to their first call", () => {
  expect(loadedBy(MAIN).filter((file) => file.includes("/backup/"))).toEqual(["src/log/backup/entry-points.ts"]);
});
