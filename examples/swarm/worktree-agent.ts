// Runs a coding agent in a git worktree, and lands its work on the branch that has the group's name.
// An agent is any program. Each line that it prints counts as progress. After `BLOCKED why`, it can read an answer.
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { runProgram } from "fractal-tree";
import type { WorkstreamContext } from "fractal-tree/services";

export interface Agent {
  readonly repository: string;
  /** The same in every attempt, so that edits survive a crash. */
  readonly worktree: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly say: (text: string) => void;
}

const BLOCKED = "BLOCKED ";

export async function runAgent(stream: WorkstreamContext, agent: Agent): Promise<void> {
  if (stream.partial === undefined) await checkOut(stream, agent);
  await work(stream, agent);
  await land(stream, agent);
}

/** Deletes a worktree. It does nothing if the worktree is gone already. */
export async function removeWorktree(repository: string, worktree: string): Promise<void> {
  if (existsSync(worktree)) await runProgram("git", ["worktree", "remove", "--force", worktree], { cwd: repository });
}

async function checkOut({ group, lockFile, save }: WorkstreamContext, { repository, worktree }: Agent): Promise<void> {
  await using _ = await lockFile(join(repository, ".git"));
  // A crash may have left half a checkout, which git has locked. The second --force overrides that lock.
  await rm(worktree, { recursive: true, force: true });
  const args = ["worktree", "add", "--quiet", "--force", "--force", "--detach", worktree, group];
  await runProgram("git", args, { cwd: repository });
  await save("checked out");
}

async function work(stream: WorkstreamContext, { worktree, command, args, say }: Agent): Promise<void> {
  const input = new PassThrough();
  const helpFailed = new AbortController();
  const onLine = (line: string): void => {
    say(line);
    stream.report(line.slice(0, 200));
    if (!line.startsWith(BLOCKED)) return;
    stream.blocked({ message: line.slice(BLOCKED.length) }).then(
      (answer) => input.write(`${String(answer)}\n`),
      (error: unknown) => helpFailed.abort(error),
    );
  };
  const signal = AbortSignal.any([stream.signal, helpFailed.signal]);
  // `input` stays open for answers. Leave it out for an agent that reads its standard input to the end.
  await runProgram(command, args, { cwd: worktree, env: { ATTEMPT: String(stream.attempt) }, input, signal, onLine });
}

async function land({ id, group, lockFile, report }: WorkstreamContext, agent: Agent): Promise<void> {
  // Without the stream's signal, because a git that is killed leaves lock files.
  const git = async (...args: string[]): Promise<void> => {
    report(`git ${args[0]}`);
    await runProgram("git", args, { cwd: agent.worktree });
  };
  await git("write-tree"); // fails while a conflict is unresolved
  await git("add", "--all");
  await git("commit", "--allow-empty", "--message", id);
  await using _ = await lockFile(join(agent.repository, ".git")); // one stream lands at a time
  await git("merge", "--ff", "--no-edit", group).catch((cause: unknown) => {
    throw new Error(`its work does not merge with the branch ${group}`, { cause });
  });
  await git("fetch", "--quiet", ".", `HEAD:refs/heads/${group}`);
}
