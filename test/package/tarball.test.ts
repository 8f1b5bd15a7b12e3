/** What is published works for whoever installs it: packed, installed into an empty project, imported, typechecked, run. */
import { existsSync } from "node:fs";
import { copyFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { packedFiles } from "../../docs/site/packed.js";
import { installWithPnpm } from "./pnpm.js";
import { expectReadmeExampleToRun } from "./readme-example.js";
import { pack, ROOT, runAsUser, temporaryFolder } from "./user-shell.js";

const PROGRAM = `
import { createNode, memoryTransport } from "fractal-tree";
import { connectNats, natsTransport } from "fractal-tree/nats";
import { coordinationMachine } from "fractal-tree/machines";
import { SimulatedClock } from "fractal-tree/testing";
import manifest from "fractal-tree/package.json" with { type: "json" };

const transport = memoryTransport();
const commands = { double: (input) => input * 2 };
const root = createNode({ path: "root", transport, children: [{ id: "leaf" }] });
const leaf = createNode({ path: "root.leaf", transport, commands });
await Promise.all([root.start(), leaf.start()]);
await root.until("SYNCHRONIZED", { timeoutMs: 60_000 });
const doubled = await root.command("leaf", "double", 21);
await root.shutdownTree();
const imported = [connectNats, natsTransport, SimulatedClock].map((each) => typeof each);
console.log(JSON.stringify({ doubled, imported, machine: coordinationMachine.id, version: manifest.version }));
`;

const DASHBOARD = `
import { createNode, memoryTransport } from "fractal-tree";
import { dashboard } from "fractal-tree/dashboard";

const { url, close } = await dashboard(createNode({ path: "root", transport: memoryTransport() })).listen();
const page = await (await fetch(url)).text();
for (const file of page.match(/[?]file=[^"]+/g)) console.log((await fetch(new URL(file, url))).status);
await close();
`;

const TYPED = `
export { dashboard } from "fractal-tree/dashboard";
import { type CommandOutcome, createNode, type HandlerContext, memoryTransport, type Node } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { type CoordinationState, coordinationMachine } from "fractal-tree/machines";
import { SimulatedClock } from "fractal-tree/testing";

const clock = new SimulatedClock();
const double = (input: number, { progress, signal }: HandlerContext) => {
  progress(signal.aborted);
  return input * 2;
};
const node: Node = createNode({ path: "root", transport: memoryTransport({ clock }), clock, commands: { double } });
export const state: CoordinationState = node.state;
export const doubled: Promise<number> = node.command<number>("leaf", "double", 21);
export const outcome: Promise<CommandOutcome<number>> = node.tryCommand<number>("leaf", "double", 21);
export const machineId: string = coordinationMachine.id;
export const remote = connectNats({ servers: "nats://127.0.0.1:4222", tree: "acme" });
// @ts-expect-error there is no such state
void node.until("READY");
// @ts-expect-error a tree must be named on NATS
void connectNats({ servers: "nats://127.0.0.1:4222" });
`;

const TSCONFIG = {
  compilerOptions: {
    target: "es2022",
    lib: ["es2022", "esnext.disposable"],
    module: "nodenext",
    strict: true,
    noEmit: true,
    skipLibCheck: false,
    types: ["node"],
    typeRoots: [join(ROOT, "node_modules/@types")],
  },
  files: ["typed.mts"],
};

/** Without @types/node, for the oldest TypeScript: the client for NATS has types that need a later one. */
const PLAIN_TSCONFIG = {
  compilerOptions: { ...TSCONFIG.compilerOptions, lib: ["es2022", "esnext.disposable", "dom"], types: [] },
  files: ["plain.mts"],
};

const PLAIN = `
import { createNode, memoryTransport, stopOnSignals } from "fractal-tree";
import { coordinationMachine } from "fractal-tree/machines";
import { SimulatedClock } from "fractal-tree/testing";

const node = createNode({ path: "root", transport: memoryTransport({ clock: new SimulatedClock() }) });
stopOnSignals(node, { signals: ["SIGTERM"] });
for await (const { state } of node.events("state.changed")) console.log(state, coordinationMachine.id);
`;

/** Links of a Markdown text to files. */
function linksIn(text: string): readonly string[] {
  const links = Array.from(text.replaceAll(/```[\s\S]*?```/g, "").matchAll(/\]\(([^)#\s]+)/g), ([, link = ""]) => link);
  return links.filter((link) => !/^[a-z]+:/.test(link));
}

/** Packing builds the whole package, beside the other release tests. */
const SET_UP_LIMIT_MS = 900_000;

let project = "";
let tarball = "";
let packed: readonly string[] = [];

/** Runs a program in the project. */
const inProject = (program: string, ...args: readonly string[]) => runAsUser(project, program, ...args);
const tool = (name: string): string => join(ROOT, "node_modules/.bin", name);

/** The first group that `pattern` matches in a page. */
async function inPage(page: string, pattern: RegExp): Promise<string> {
  const [, found = ""] = pattern.exec(await readFile(join(ROOT, page), "utf8")) ?? [];
  return found;
}

beforeAll(async () => {
  project = await mkdtemp(join(tmpdir(), "fractal-tree-tarball-"));
  const { filename, files } = await pack(project);
  tarball = filename;
  packed = files.map(({ path }) => path);
  await inProject("npm", "init", "-y");
  await writeFile(join(project, "program.mjs"), PROGRAM);
  await writeFile(join(project, "typed.mts"), TYPED);
  await writeFile(join(project, "plain.mts"), PLAIN);
  await writeFile(join(project, "tsconfig.json"), JSON.stringify(TSCONFIG));
  await writeFile(join(project, "plain.json"), JSON.stringify(PLAIN_TSCONFIG));
  const oldest = "typescript-oldest@npm:typescript@5.2";
  const flags = ["--engine-strict", "--no-audit", "--no-fund", "--prefer-offline"];
  await inProject("npm", "install", ...flags, `./${filename}`, oldest);
}, SET_UP_LIMIT_MS);

afterAll(async () => {
  await rm(project, { recursive: true, force: true });
});

describe("the tarball", () => {
  it("holds the built code, the docs and the examples, and nothing else", () => {
    const code = /^dist\/(?:dashboard\/|(?:src|machines)\/.*\.(?:js|js\.map|d\.ts)$)|^examples\/|^package\.json$/;
    const texts = /^(?:docs\/.*\.(?:md|svg|png|schema\.json)|test\/tree\/scenarios\/.*\.txt|[A-Z]+\.md|LICENSE)$/;
    const strangers = packed.filter((path) => !code.test(path) && !texts.test(path));
    expect(strangers).toEqual([]);
    expect(packed).toEqual(expect.arrayContaining(["LICENSE", "README.md", "CHANGELOG.md", "dist/src/index.d.ts"]));
  });

  it("holds the same pages that the quick tests of the manual check", () => {
    const isPage = (path: string): boolean => path.endsWith(".md");
    expect(packed.filter(isPage).toSorted()).toEqual(packedFiles(ROOT).filter(isPage));
  });

  it("has no link that leads out of it", async () => {
    const texts = packed.filter((path) => path.endsWith(".md"));
    const targets = texts.map(async (path) => {
      const links = linksIn(await readFile(join(ROOT, path), "utf8"));
      return links.map((link) => ({ page: path, target: posix.join(posix.dirname(path), link).replace(/\/$/, "") }));
    });
    const isPacked = (target: string) => packed.some((path) => path === target || path.startsWith(`${target}/`));
    expect((await Promise.all(targets)).flat().filter(({ target }) => !isPacked(target))).toEqual([]);
  });

  it("runs the README's example in a folder that npm init -y made", async () => {
    expect.hasAssertions();
    await expectReadmeExampleToRun(project);
  });

  it(
    "installs with the setup guide's pnpm command, and runs the README's example",
    { timeout: SET_UP_LIMIT_MS },
    async () => {
      await using other = await temporaryFolder();
      await copyFile(join(project, tarball), join(other.folder, tarball));
      await installWithPnpm(other.folder);
      const { stdout } = await runAsUser(other.folder, "node_modules/.bin/fractal-tree", "--help");
      expect(stdout).toContain("usage: fractal-tree");
      await expectReadmeExampleToRun(other.folder);
    },
  );

  it("runs as one bundle, with the banner that the setup guide gives", async () => {
    const banner = await inPage("docs/guides/setup.md", /--banner:js='([^']+)'/);
    const options = [
      "--bundle",
      "--platform=node",
      "--format=esm",
      "--log-level=warning",
      "--outfile=bundle/program.mjs",
    ];
    await inProject(tool("esbuild"), "program.mjs", ...options, `--banner:js=${banner}`);
    const { stdout } = await inProject(process.execPath, "bundle/program.mjs");
    expect(JSON.parse(stdout)).toMatchObject({ doubled: 42 });
  });

  it("bundles what handoffs need: ajv was looked for beside the bundle", async () => {
    const entry = "node_modules/fractal-tree/dist/src/workflows.js";
    await inProject(tool("esbuild"), entry, "--bundle", "--platform=node", "--format=esm", "--outfile=workflows.mjs");
    const code = await readFile(join(project, "workflows.mjs"), "utf8");
    expect(code.includes("node_modules/ajv/dist/2020.js")).toBe(true);
  });

  it("can be imported by every subpath, and runs a tree", async () => {
    const { stdout } = await inProject(process.execPath, "--no-warnings", "program.mjs");
    expect(JSON.parse(stdout)).toEqual({
      doubled: 42,
      imported: ["function", "function", "function"],
      machine: "coordination",
      version: expect.stringMatching(/^\d+\.\d+\.\d+/),
    });
  });

  it("brings the dashboard's page, and none of the tools that built it", async () => {
    expect((await inProject(process.execPath, "--input-type=module", "-e", DASHBOARD)).stdout).toBe("200\n200\n200\n");
    expect(["preact", "esbuild"].filter((name) => existsSync(join(project, "node_modules", name)))).toEqual([]);
    expect(packed).toContain("dist/dashboard/LICENSES.txt");
  });

  it("has types that hold without skipLibCheck", async () => {
    const { stdout } = await inProject(tool("tsc"), "-p", ".").catch((error: { stdout: string }) => error);
    expect(stdout).toBe("");
  });

  it("has types that hold without @types/node, from TypeScript 5.2 on", async () => {
    const checked = inProject(process.execPath, "node_modules/typescript-oldest/bin/tsc", "-p", "plain.json");
    const { stdout } = await checked.catch((error: { stdout: string }) => error);
    expect(stdout).toBe("");
  });

  it("brings its command", async () => {
    const { stdout } = await inProject("npx", "--no-install", "fractal-tree", "--help");
    expect(stdout).toContain("usage: fractal-tree");
  });
});
