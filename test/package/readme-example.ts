/** Runs the README's programs in a project that has installed the package. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { ROOT, runAsUser } from "./user-shell.js";

/** Starts the application 33 days after the subscription began, and prints the day of the next renewal. */
const AFTER_DOWNTIME = `
const DAY = 86_400_000;
const now = Date.now;
Date.now = () => now() + 33 * DAY;
const { startApp } = await import("fractal-tree/app");
const { charge, subscription } = await import("./shop.mjs");

const tasks = charge.handler(() => {});
await using app = await startApp({ name: "shop", storage: "file:./data", actors: [subscription], tasks });
const { context } = await app.actors.of(subscription).until("ada", ({ context }) => context.dueMs > Date.now());
console.log(String(Math.round((context.dueMs - now()) / DAY)));
`;

const YEAR = `
import { testApp } from "fractal-tree/testing";
import { charge, subscription } from "./shop.mjs";

const days = [];
const tasks = charge.handler(() => void days.push(Math.round(app.nowMs / 86_400_000)));
await using app = await testApp({ name: "shop", actors: [subscription], tasks, startAt: 0 });
await app.actors.of(subscription).create("ada");
await app.actors.of(subscription).send("ada", { type: "subscribe" });
await app.pass(365 * 86_400_000);
console.log(days.join());
`;

export async function expectReadmeExampleToRun(project: string): Promise<void> {
  for (const { file, code } of codeBlocksIn(await readFile(join(ROOT, "README.md"), "utf8"))) {
    if (file !== null) await writeFile(join(project, file), code);
  }
  await writeFile(join(project, "downtime.mts"), AFTER_DOWNTIME);
  await writeFile(join(project, "year.mts"), YEAR);
  const run = (file: string) => runAsUser(project, process.execPath, join(ROOT, "node_modules/tsx/dist/cli.mjs"), file);
  expect(await run("tree.mts")).toMatchObject({ stdout: "DEGRADED\nSYNCHRONIZED\nDISCONNECTED\n" });
  expect(await run("main.mts")).toMatchObject({ stdout: "trial\n" });
  expect(await run("main.mts")).toMatchObject({ stdout: "active\n" });
  expect(await run("downtime.mts")).toMatchObject({ stdout: "60\n" });
  const days = Array.from({ length: 13 }, (_, month) => month * 30);
  expect(await run("year.mts")).toMatchObject({ stdout: `${days.join()}\n`, stderr: "" });
}
