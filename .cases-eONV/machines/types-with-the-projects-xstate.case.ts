// The first example of durable actors compiles in a project that has pinned an XState of a few months ago.
import { execFileSync, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { scratchFolder, verdict } from "./kit.js";

const library = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));
const project = scratchFolder();
writeFileSync(join(project, "package.json"), '{ "type": "module" }');
execFileSync("tar", ["-czf", "library.tgz", "--transform", "s,^,package/,", "-C", library, "package.json", "dist"], {
  cwd: project,
});
const quietly = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
execFileSync("npm", ["install", ...quietly, "--save-exact", "xstate@5.25.1", "./library.tgz"], { cwd: project });
writeFileSync(
  join(project, "order.ts"),
  `import { actorKind } from "fractal-tree/actors";
import { createMachine } from "xstate";
export const order = actorKind("order", createMachine({ initial: "unpaid", states: { unpaid: { on: { pay: "paid" } }, paid: {} } }));
`,
);

const options = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--target", "esnext"];
const { status, stdout } = spawnSync(join(library, "node_modules", ".bin", "tsc"), [...options, "order.ts"], {
  cwd: project,
  encoding: "utf8",
});
verdict(status === 0, { lines: stdout.split("\n").length, first: stdout.slice(0, 120) });
