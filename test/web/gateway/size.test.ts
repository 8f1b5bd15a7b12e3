import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { expect, it } from "vitest";
import { ROOT } from "../../package/user-shell.js";
import { loadedBy } from "../../support/built-modules.js";

it("bundles the browser's client into under 7.8 kB compressed, from its own files alone", async () => {
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: ["dist/src/browser.js"],
    bundle: true,
    minify: true,
    format: "esm",
    platform: "browser",
    write: false,
  });
  expect(
    loadedBy("dist/src/browser.js").filter((file) => !/^src\/(?:browser|web\/browser|base\/brand)\b/.test(file)),
  ).toEqual([]);
  expect(gzipSync(outputFiles[0]?.contents ?? "").length).toBeLessThan(7_800);
});
