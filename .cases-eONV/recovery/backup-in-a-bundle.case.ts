// backupLog works in a program that is bundled with the esbuild command of the setup guide.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { build } from "esbuild";
import { scratchFolder, verdict } from "./kit.js";

const home = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));
const banner = /--banner:js='([^']*)'/.exec(readFileSync(`${home}/docs/guides/setup.md`, "utf8"))?.[1] ?? "";
const folder = scratchFolder();
const contents = `
import { backupLog, createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, tasks } from "fractal-tree/services";
const log = memoryLog();
const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(log) });
await shop.start();
await tasks(shop).create({ type: "report" });
console.log(await backupLog("shop", { log, file: "shop.backup" }).then(() => "saved", String));
process.exit(0);`;
await build({
  stdin: { contents, resolveDir: process.cwd() },
  bundle: true,
  platform: "node",
  format: "esm",
  banner: { js: banner },
  outfile: `${folder}/main.mjs`,
  logLevel: "silent",
});
const said = await new Promise<string>((resolve) =>
  execFile(process.execPath, ["main.mjs"], { cwd: folder }, (_, out, err) => resolve((out + err).trim())),
);
verdict(said.startsWith("saved"), said.slice(0, 200));
