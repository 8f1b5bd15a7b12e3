/** examples/worktrees runs as its README says, and each remedy of the guide to workstreams works. */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { startApp } from "../../src/app.js";
import { runProgram } from "../../src/index.js";
import { type GroupOptions, workstreams } from "../../src/services.js";
import { needsPosix } from "../support/needs-posix.js";
import { requiredProgram } from "../support/required-programs.js";
import { failureOf, folderWith, type Handlers, streamsOf } from "../workstreams/kit.js";

const ROOT = join(import.meta.dirname, "../..");
const PATIENT = { timeout: 120_000 };
const commands = codeBlocksIn(readFileSync(join(ROOT, "examples/worktrees/README.md"), "utf8"))[0]?.code ?? "";
const program = readFileSync(join(ROOT, "examples/worktrees/swarm.ts"), "utf8");

/** Commits the folder's files to a new repository, and returns a function that runs git there. */
async function commitAll(cwd: string): Promise<(...args: string[]) => string> {
  const path = await requiredProgram("git");
  const git = (...args: string[]): string => execFileSync(path, args, { cwd, encoding: "utf8" }).trim();
  git("init", "--quiet");
  git("config", "user.name", "Test");
  git("config", "user.email", "test@example.com");
  git("config", "merge.ff", "only"); // A common setting, which the recipe must override.
  git("add", "--all");
  git("commit", "--message", "start");
  return git;
}

describe("the program for git worktrees", PATIENT, () => {
  /** A project with the program and these scripts, beside the repository `shop`. */
  async function setUp(scripts: Readonly<Record<string, string>> = {}) {
    needsPosix("a shell");
    const folder = await folderWith({
      "shop/list.txt": "start\n",
      "project/package.json": '{ "type": "module" }',
      "project/swarm.ts": program,
      "project/node_modules/.keep": "",
      ...Object.fromEntries(Object.entries(scripts).map(([id, script]) => [`project/agents/${id}.sh`, script])),
    });
    const cwd = join(folder, "project");
    symlinkSync(ROOT, join(cwd, "node_modules/fractal-tree"));
    symlinkSync(join(ROOT, "node_modules/tsx"), join(cwd, "node_modules/tsx"));
    const git = await commitAll(join(folder, "shop"));
    const argsFor = (branch: string): string[] => ["--import", "tsx", "swarm.ts", "../shop", branch];
    const run = (branch = "swarm") => promisify(execFile)(process.execPath, argsFor(branch), { cwd });
    return { folder, cwd, git, argsFor, run };
  }

  /** Both streams change the line before either lands. */
  const editLine = (other: string): string => `until [ -d ../${other} ]; do sleep 0.1; done; echo ${other} > list.txt`;

  it("runs with the commands of its README, in at most 40 lines, and leaves the checkout alone", async () => {
    const { cwd, git, run } = await setUp();
    await promisify(execFile)("sh", ["-ec", commands], { cwd });
    expect(git("diff", "--name-only", "HEAD", "swarm")).toBe("swarm-api.js\nswarm-docs.md");
    expect(git("status", "--porcelain")).toBe("");
    expect(git("worktree", "list")).not.toContain("\n");
    expect(program.trim().split("\n").length).toBeLessThanOrEqual(40);

    const landed = git("rev-parse", "swarm");
    expect((await run()).stdout).toContain("landed");
    expect(git("rev-parse", "swarm")).toBe(landed);
  });

  it("continues after a crash, and repeats no finished stream", async () => {
    const check = "[ -f half.txt ] && exit; echo half > half.txt; echo waiting >&2; sleep 600";
    const { cwd, git, argsFor, run } = await setUp({ api: "echo api >> list.txt", docs: "true", check });
    git("branch", "swarm");
    const child = spawn(process.execPath, argsFor("swarm"), { cwd });
    onTestFinished(() => void child.kill("SIGKILL"));
    let stderr = "";
    child.stderr.on("data", (text: Buffer) => (stderr += String(text)));
    await expect.poll(() => stderr, PATIENT).toContain("waiting");
    child.kill("SIGKILL");
    await once(child, "close");
    await run();
    expect(git("grep", "-h", "", "swarm")).toBe("half\nstart\napi");
  });

  it("hands a conflict back to the script, which resolves it", async () => {
    const resolve = "if grep -q '<<<' list.txt; then echo both > list.txt; git add list.txt; exit; fi";
    const scripts = { api: `${resolve}; ${editLine("docs")}`, docs: `${resolve}; ${editLine("api")}`, check: "true" };
    const { git, run } = await setUp(scripts);
    git("branch", "swarm");
    await run();
    expect(git("show", "swarm:list.txt")).toBe("both");
  });

  it("lands no unresolved conflict, keeps the worktrees, and runs again on a new branch", async () => {
    const ignore = "grep -q start list.txt || exit 0";
    const scripts = { api: `${ignore}; ${editLine("docs")}`, docs: `${ignore}; ${editLine("api")}`, check: "true" };
    const { folder, git, run } = await setUp(scripts);
    git("branch", "swarm");
    await expect(run()).rejects.toThrow(/list\.txt: unmerged[^]*ConvergenceFailedError/);
    expect(git("show", "swarm:list.txt")).toMatch(/^(?:api|docs)$/);
    expect(readdirSync(join(folder, "shop.swarm/swarm"))).toEqual([".state", "api", "docs"]);

    git("branch", "swarm-2", "swarm");
    await run("swarm-2");
    expect(git("log", "-1", "--format=%s", "swarm-2")).toBe("check");
  });
});

describe("a target", PATIENT, () => {
  async function open(handlers: Handlers, options: GroupOptions) {
    const app = await startApp({ name: "team", storage: "memory" });
    onTestFinished(() => app.stop());
    await workstreams(app.node).work(handlers);
    return workstreams(app.node).open("work", { streams: streamsOf(handlers), ...options });
  }

  const append: Handlers[string] = async ({ id, readFile, writeFile }) =>
    writeFile("list.txt", `${await readFile("list.txt")} ${id}`);

  it("shows a stream's changes with --git-dir", async () => {
    const target = await folderWith({ "list.txt": "start" });
    await commitAll(target);
    const lines: string[] = [];
    const edit: Handlers[string] = async (stream) => {
      await append(stream);
      const options = { cwd: stream.workspace, onLine: (line: string) => void lines.push(line) };
      await expect(runProgram("git", ["status"], options)).rejects.toThrow("git");
      await runProgram("git", [`--git-dir=${target}/.git`, "status", "--short"], options);
      await runProgram("git", [`--git-dir=${target}/.git`, "diff"], options);
    };
    await (await open({ edit }, { target })).converge();
    expect(lines).toEqual(expect.arrayContaining([" M list.txt", "+start edit"]));
  });

  it.each([
    [{ ignore: ["__pycache__"] }, true],
    [{ gitignore: true }, false],
  ])("merges no generated file with %j; a stream has .env: %s", async (options, hasEnv) => {
    const target = await folderWith({ ".gitignore": "__pycache__\n.env\n", ".env": "PORT=1", "lib/shop.py": "" });
    const compile: Handlers[string] = ({ id, workspace }) => {
      mkdirSync(join(workspace, "lib/__pycache__"));
      writeFileSync(join(workspace, "lib/__pycache__/shop.pyc"), id);
      return existsSync(join(workspace, ".env"));
    };
    const group = await open({ a: compile, b: compile }, { target, ...options });
    expect(await group.converge()).toEqual({ a: hasEnv, b: hasEnv });
    expect(readdirSync(join(target, "lib"))).toEqual(["shop.py"]);
  });

  it("merges again once a file that was edited in the target is restored", async () => {
    const target = await folderWith({ "list.txt": "start" });
    const file = join(target, "list.txt");
    const a: Handlers[string] = async (stream) => {
      await append(stream);
      writeFileSync(file, "edited meanwhile");
    };
    const group = await open({ a }, { target });
    expect((await failureOf(group)).message).toContain("list.txt");
    writeFileSync(file, "start");
    await group.retryMerge();
    await group.converge();
    expect(readFileSync(file, "utf8")).toBe("start a");
  });

  it("keeps both versions of a file until lastWins has settled their conflict", async () => {
    const target = await folderWith({ "list.txt": "start" });
    const group = await open({ a: append, b: append }, { target });
    expect((await failureOf(group)).message).toContain("list.txt");
    const kept = (await group.status()).keptFiles?.folder ?? expect.fail("no files are kept");
    const copies = readdirSync(kept, { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(join("files", "list.txt")))
      .map((path) => join(kept, path));
    expect(copies.map((path) => readFileSync(path, "utf8")).toSorted()).toEqual(["start a", "start b"]);

    writeFileSync(join(target, "list.txt"), "combined too early");
    await group.retryMerge({ lastWins: true });
    await group.converge();
    expect(readFileSync(join(target, "list.txt"), "utf8")).toMatch(/^start [ab]$/);
    await expect.poll(() => copies.filter(existsSync), PATIENT).toEqual([]);
  });

  it("has no conflict if one stream depends on the other", async () => {
    const target = await folderWith({ "list.txt": "start" });
    const streams = [{ id: "a" }, { id: "b", dependencies: ["a"] }];
    await (await open({ a: append, b: append }, { target, streams })).converge();
    expect(readFileSync(join(target, "list.txt"), "utf8")).toBe("start a b");
  });
});
