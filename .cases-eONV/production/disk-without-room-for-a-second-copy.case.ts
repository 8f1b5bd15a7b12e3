// A folder holds 6 MB, and its disk has 3 MB free: room for many writes, but not for a second copy. After a deletion and a restart the application goes on working, as it did in 9c5d8c58; the erasure can wait. (Needs the right to mount a tmpfs.)
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { statfsSync, writeFileSync } from "node:fs";
import { actorKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { scratchFolder, sleep, verdict, within } from "./kit.js";

// The small disk exists only in a mount namespace of this program.
if (process.argv[2] === undefined)
  process.exit(
    spawnSync("unshare", ["-rm", process.execPath, ...process.execArgv, process.argv[1]!, scratchFolder()], {
      stdio: "inherit",
    }).status ?? 1,
  );
const disk = process.argv[2];
execFileSync("mount", ["-t", "tmpfs", "-o", "size=48m", "tmpfs", disk]);
const freeBytes = (): number => statfsSync(disk).bavail * statfsSync(disk).bsize;

const errors: string[] = [];
const logger = {
  debug() {},
  info() {},
  warn() {},
  error: (_: unknown, message?: string) => void errors.push(message ?? ""),
};
const document = actorKind("document", createMachine({ context: ({ input }) => ({ text: input }) }));
const start = () => startApp({ name: "shop", storage: `file:${disk}/data`, actors: [document], logger });

let app = await start();
for (let n = 0; n < 60; n++) await app.actors.of(document).create(`d${n}`, randomBytes(50_000).toString("hex"));
await app.stop();
writeFileSync(`${disk}/other-files`, Buffer.alloc(freeBytes() - 3 * 2 ** 20));

let written = 0;
try {
  for (const run of [1, 2]) {
    app = await start();
    await app.actors.of(document).delete(`d${run}`);
    for (let n = 0; n < 10; n++, written++, await sleep(1_000))
      if ((await within(15_000, app.actors.of(document).create(`small-${run}-${n}`, "text"))) === "late")
        throw new Error("a write hangs");
    await app.stop();
  }
} catch (error) {
  errors.push(String(error));
}
verdict(written === 20, { written, of: 20, freeBytes: freeBytes(), errors });
