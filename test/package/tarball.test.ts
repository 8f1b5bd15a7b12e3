/** What is published works for whoever installs it: packed, installed into an empty project, imported, typechecked, run. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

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

const run = promisify(execFile);

/** npm as a user's shell has it, not as a script of this package. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|NODE_ENV$)/i.test(name)));

let project = "";
let packed: readonly string[] = [];

/** Runs a program in the project. */
const inProject = (program: string, ...args: readonly string[]) => run(program, args, { cwd: project, env });
const tool = (name: string): string => join(ROOT, "node_modules/.bin", name);

/** What the README has there. */
async function inReadme(place: RegExp): Promise<string> {
  const [, found = ""] = place.exec(await readFile(join(ROOT, "README.md"), "utf8")) ?? [];
  return found;
}

beforeAll(async () => {
  project = await mkdtemp(join(tmpdir(), "fractal-tree-tarball-"));
  // Without its scripts: they would rebuild dist under the feet of the tests that run beside this one.
  const pack = ["pack", "--ignore-scripts", "--json", "--pack-destination", project];
  const { stdout } = await run("npm", pack, { cwd: ROOT, env });
  const [{ filename, files }] = JSON.parse(stdout) as [{ filename: string; files: readonly { path: string }[] }];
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
});

afterAll(async () => {
  await rm(project, { recursive: true, force: true });
});

describe("the tarball", () => {
  it("holds what was built and what there is to read, no more", () => {
    const folders = /^(?:dist|src|machines|examples|test\/scenarios|benchmarks\/charts)\//;
    const texts =
      /^(?:docs\/.*\.(?:md|svg|png|schema\.json)|benchmarks\/RESULTS\.md|(?:README|CHANGELOG|CONTRIBUTING)\.md|LICENSE|package\.json)$/;
    const strangers = packed.filter((path) => !folders.test(path) && !texts.test(path));
    expect(strangers).toEqual([]);
    expect(packed).toEqual(expect.arrayContaining(["LICENSE", "README.md", "CHANGELOG.md", "dist/src/index.d.ts"]));
  });

  it("has no link that leads out of it", async () => {
    const texts = packed.filter((path) => path.endsWith(".md"));
    const targets = texts.map(async (path) => {
      const links = linksIn(await readFile(join(ROOT, path), "utf8"));
      return links.map((link) => posix.join(posix.dirname(path), link));
    });
    const isPacked = (target: string) => packed.some((path) => path === target || path.startsWith(`${target}/`));
    expect((await Promise.all(targets)).flat().filter((target) => !isPacked(target))).toEqual([]);
  });

  it("has source maps that find their sources", async () => {
    const maps = packed.filter((path) => path.endsWith(".map"));
    const sources = maps.map(async (path) => {
      const map = JSON.parse(await readFile(join(ROOT, path), "utf8")) as { readonly sources: readonly string[] };
      return map.sources.map((source) => posix.join(posix.dirname(path), source));
    });
    // A build leaves what an earlier one made of files that are gone; `npm pack` begins with an empty dist.
    const present = (await Promise.all(sources)).flat().filter((source) => existsSync(join(ROOT, source)));
    expect(present).toContain("src/index.ts");
    expect(present.filter((source) => !packed.includes(source))).toEqual([]);
  });

  it("runs the README's ten lines in a folder that npm init -y made", async () => {
    await writeFile(join(project, "shop.mts"), await inReadme(/## Ten lines\n+```ts\n([\s\S]*?)```/));
    const { stdout } = await inProject(tool("tsx"), "shop.mts");
    expect(stdout).toBe("{ reserved: 2 }\n");
  });

  it("runs as one bundle, with the banner that the README gives", async () => {
    const banner = await inReadme(/--banner:js='([^']+)'/);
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
    const entry = "node_modules/fractal-tree/dist/src/workflows/handoff/protocol.js";
    const { stdout } = await inProject(tool("esbuild"), entry, "--bundle", "--platform=node", "--format=esm");
    expect(stdout.includes("node_modules/ajv/dist/2020.js")).toBe(true);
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
