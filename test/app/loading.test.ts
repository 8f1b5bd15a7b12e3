/** Every module that an application loads adds to the time of its start. */
import { buildSync } from "esbuild";
import { expect, it } from "vitest";
import { ROOT } from "../package/user-shell.js";

it("fractal-tree/app loads the code of a storage or a server only when a set-up uses it", () => {
  const { inputs } = buildSync({
    absWorkingDir: ROOT,
    entryPoints: ["dist/src/app.js"],
    bundle: true,
    format: "esm",
    packages: "external",
    metafile: true,
    write: false,
  }).metafile;
  const loaded = new Set(["dist/src/app.js"]);
  for (const file of loaded)
    for (const { path, kind } of inputs[file]?.imports ?? []) if (kind === "import-statement") loaded.add(path);

  expect(loaded).toContain("dist/src/app/replica.js");
  const optional = /^pg$|nats|jet-stream|\/raft\/|\/dashboard\/|\/gateway\/|postgres\/database|log-actors/;
  expect([...loaded].filter((file) => optional.test(file))).toEqual([]);
});
