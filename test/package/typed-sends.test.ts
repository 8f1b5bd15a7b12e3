/** Checked sends, with the oldest and the newest TypeScript and XState that are supported. It needs the npm registry. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TYPED_ASKS } from "./typed-asks.js";
import { TYPED_SENDS } from "./typed-sends.js";
import { ROOT, runAsUser, temporaryFolder } from "./user-shell.js";

let project: Awaited<ReturnType<typeof temporaryFolder>>;

beforeAll(async () => {
  project = await temporaryFolder();
  await writeFile(join(project.folder, "package.json"), "{}");
  await writeFile(join(project.folder, "program.mts"), TYPED_SENDS);
  await writeFile(join(project.folder, "asks.mts"), TYPED_ASKS);
  await runAsUser(project.folder, "npm", "install", "--no-audit", "--no-fund", "--prefer-offline", "typescript@5.2");
});

afterAll(() => project[Symbol.asyncDispose]());

test.for([
  { typescript: "oldest", xstate: "xstate-oldest" },
  { typescript: "oldest", xstate: "xstate" },
  { typescript: "newest", xstate: "xstate-oldest" },
  { typescript: "newest", xstate: "xstate" },
])("the $typescript TypeScript with $xstate rejects each slip, and nothing else", async ({ typescript, xstate }) => {
  const paths = {
    xstate: [join(ROOT, "node_modules", xstate, "dist/xstate.cjs.d.mts")],
    "fractal-tree": [join(ROOT, "dist/src/index.d.ts")],
    "fractal-tree/app": [join(ROOT, "dist/src/app.d.ts")],
  };
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    module: "nodenext",
    target: "esnext",
    types: [],
    paths,
  };
  await writeFile(
    join(project.folder, "tsconfig.json"),
    JSON.stringify({ compilerOptions, files: ["program.mts", "asks.mts"] }),
  );
  const tsc = join(typescript === "oldest" ? project.folder : ROOT, "node_modules/.bin/tsc");
  const compiled = runAsUser(project.folder, tsc);
  expect((await compiled.catch((failure: { stdout: string }) => failure)).stdout).toBe("");
  await compiled;
});
