/** The setup guide's Jest recipe as it is printed, beside TypeScript 7. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { sectionOf } from "../support/manual.js";
import { pack, runAsUser, temporaryFolder, type TemporaryFolder } from "./user-shell.js";

const LIMIT_MS = 600_000;
const SPEC = `import { operation, task } from "fractal-tree/app";
import { createNode } from "fractal-tree";
import { testApp, testNode } from "fractal-tree/testing";
import { createMachine } from "xstate";

it("runs a task and a generated test", async () => {
  const double = task("double", operation<number, number>());
  await using app = await testApp({ name: "shop", tasks: double.handler(({ input }) => 2 * input) });
  const { result } = await app.tasks.create(double, 21);
  await app.pass(1_000);
  expect(await result).toBe(42);

  const machine = createMachine({ initial: "on", states: { on: { after: { 1000: "off" } }, off: {} } });
  const { deadEnds } = await testNode((here) => createNode({ path: "shop.lamp", machine, ...here }));
  expect([...deadEnds]).toEqual(["off"]);
}, ${LIMIT_MS});`;

let project: TemporaryFolder;
const shell = (command: string) => runAsUser(project.folder, "sh", "-c", command);

beforeAll(async () => {
  project = await temporaryFolder();
  const { filename } = await pack(project.folder);
  await shell(`npm init -y && npm install --no-audit ./${filename} xstate@5 typescript@7`);
  for (const { language, code } of codeBlocksIn(sectionOf("guides/setup.md", "Jest"))) {
    if (language === "sh") await shell(code);
    else await writeFile(join(project.folder, "jest.config.cjs"), code);
  }
}, LIMIT_MS);

afterAll(() => project?.[Symbol.asyncDispose](), LIMIT_MS);

async function passedTests(type: string, spec: string, command: string): Promise<unknown> {
  await writeFile(join(project.folder, "shop.test.ts"), spec);
  const { stdout } = await shell(`npm pkg set type=${type} && ${command} --json`);
  return (JSON.parse(stdout) as { numPassedTests: number }).numPassedTests;
}

it.for(["commonjs", "module"])("needs no flag in a project of the type %s", { timeout: LIMIT_MS }, async (type) => {
  expect(await passedTests(type, SPEC, "npx jest")).toBe(1);
});

it("allows top-level await with the flag", { timeout: LIMIT_MS }, async () => {
  const config = 'module.exports = { ...require("./jest.config.cjs"), extensionsToTreatAsEsm: [".ts"] };';
  await writeFile(join(project.folder, "esm.cjs"), config);
  const command = "NODE_OPTIONS=--experimental-vm-modules npx jest --config esm.cjs";
  expect(await passedTests("module", `${SPEC}\nawait Promise.resolve();`, command)).toBe(1);
});
