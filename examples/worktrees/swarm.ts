// Runs the scripts in ./agents on a git repository, each in its own worktree, and lands their work on a branch.
// It needs no server. README.md has the commands.
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { resolve } from "node:path";
import { runProgram } from "fractal-tree";
import { startApp } from "fractal-tree/app";
import { type WorkstreamContext, workstreams } from "fractal-tree/services";

const [repository = ".", branch = "swarm"] = process.argv.slice(2);
const folder = resolve(`${resolve(repository)}.swarm`, branch);
const git = (cwd: string, ...args: string[]) => runProgram("git", args, { cwd });
await git(repository, "rev-parse", "--verify", `refs/heads/${branch}`);

async function agent({ id, partial, save, signal, report, lockFile }: WorkstreamContext) {
  const cwd = `${folder}/${id}`; // the same in every attempt, so edits survive a crash
  if (partial === undefined) {
    await using _ = await lockFile(folder);
    await rm(cwd, { recursive: true, force: true }); // a crash may have left half a checkout
    await git(repository, "worktree", "add", "--quiet", "--force", "--force", "--detach", cwd, branch);
    await save("checked out");
  }
  await runProgram("sh", [resolve(`agents/${id}.sh`)], { cwd, signal, onLine: (line) => report(line.slice(0, 200)) });
  await git(cwd, "write-tree"); // fails while a conflict is unresolved
  await git(cwd, "add", "--all");
  await git(cwd, "commit", "--allow-empty", "--message", id);
  await using _ = await lockFile(folder); // one stream lands at a time
  await git(cwd, "merge", "--ff", "--no-edit", branch); // a conflict fails this attempt, and waits for the next
  await git(cwd, "fetch", "--quiet", ".", `HEAD:refs/heads/${branch}`);
  return "landed";
}

await using app = await startApp({ name: "swarm", storage: `file:${folder}/.state` });
await workstreams(app.node).work({ api: agent, docs: agent, check: agent });
const streams = [{ id: "api" }, { id: "docs" }, { id: "check", dependencies: ["api", "docs"] }];
const group = await workstreams(app.node).open(branch, { streams, requireProgress: true });
console.log(await group.converge());
const worktrees = streams.map(({ id }) => `${folder}/${id}`).filter(existsSync);
for (const worktree of worktrees) await git(repository, "worktree", "remove", "--force", worktree);
