/**
 * Ends the process groups of this process's children when this process, or this thread, is gone.
 *
 * Node has no signal for a parent's death. So a small process in a session of its own reads the groups from a pipe, and
 * acts when the pipe closes. It runs only while there are groups, and never keeps this process alive. Its program is a
 * string, because a bundled application has no file for it.
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import type { Socket } from "node:net";

/**
 * What the watchdog does first to a group: send SIGKILL, send SIGTERM, or wait for a child that notices the loss itself.
 * It kills the group once that has had its time, and a group that it waits for as soon as the leader has exited.
 */
export type FirstStep = "KILL" | "TERM" | "wait";

/** Five seconds in all, which is longer than `runChild` takes to exit without its parent. */
const POLLS = 50;
const POLL_MS = 100;

/** Reads lines of `+ STEP:ID` and `- STEP:ID`. A shell needs a fraction of Node's memory. */
const SHELL_PROGRAM = `# fractal-tree watchdog
trap '' HUP INT TERM
groups=' '
while read -r change group; do
  if [ "$change" = + ]; then groups="$groups$group "; else groups="\${groups%% $group *} \${groups#* $group }"; fi
done
for group in $groups; do [ "\${group%:*}" = wait ] || kill -s "\${group%:*}" -- "-\${group#*:}"; done
polls=0
while [ "$groups" != ' ' ]; do
  left=' '
  for group in $groups; do
    id=\${group#*:}
    case $group in wait:*) awaited=$id ;; *) awaited=-$id ;; esac
    if [ $polls -lt ${POLLS} ] && kill -s 0 -- "$awaited"; then left="$left$group "; else kill -s KILL -- "-$id"; fi
  done
  groups=$left
  polls=$((polls + 1))
  [ "$groups" = ' ' ] || sleep ${POLL_MS / 1_000} || { sleep 1; polls=$((polls + 9)); }
done`;

/** The same for an image without a shell. */
const NODE_PROGRAM = `// fractal-tree watchdog
for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.on(signal, () => {});
const groups = new Map();
const kill = (id, signal) => { try { return process.kill(id, signal); } catch { return false; } };
const poll = (polls) => {
  for (const [id, step] of groups) {
    if (polls === 0 && step !== "wait") kill(-id, "SIG" + step);
    if (polls < ${POLLS} && kill(step === "wait" ? id : -id, 0)) continue;
    kill(-id, "SIGKILL");
    groups.delete(id);
  }
  if (groups.size > 0) setTimeout(poll, ${POLL_MS}, polls + 1);
};
require("readline").createInterface({ input: process.stdin }).on("close", () => poll(0)).on("line", (line) => {
  const [change, step, id] = line.split(/[ :]/);
  if (change === "+") groups.set(Number(id), step);
  else groups.delete(Number(id));
});`;

export class Watchdog {
  readonly #shell: string;
  readonly #groups = new Set<string>();
  #pipe: Socket | null = null;

  constructor(shell = "/bin/sh") {
    this.#shell = shell;
  }

  /** Watches the group with this id. Call the returned function when the group is gone, because ids are reused. */
  watch(id: number, step: FirstStep): () => void {
    const group = `${step}:${id}`;
    this.#groups.add(group);
    if (this.#pipe === null) this.#start();
    else this.#pipe.write(`+ ${group}\n`);
    return () => this.#forget(group);
  }

  #forget(group: string): void {
    if (!this.#groups.delete(group)) return;
    this.#pipe?.write(`- ${group}\n`);
    if (this.#groups.size > 0) return;
    this.#pipe?.end();
    this.#pipe = null;
  }

  /** After a failure, the next call of `watch` tries again. */
  #start(): void {
    try {
      this.#spawn();
    } catch (error) {
      warnOfFailure(error);
    }
  }

  #spawn(): void {
    const hasShell = existsSync(this.#shell);
    const args = hasShell ? ["-c", SHELL_PROGRAM] : ["-e", NODE_PROGRAM];
    // NODE_OPTIONS would load the application's hooks into it.
    const env = { ...process.env, NODE_OPTIONS: "", PATH: `/usr/bin:/bin:${process.env["PATH"] ?? ""}` };
    const child = spawn(hasShell ? this.#shell : process.execPath, args, {
      cwd: "/",
      env,
      detached: true,
      stdio: ["pipe", "ignore", "ignore"],
    });
    child.on("error", warnOfFailure).unref();
    if (child.pid === undefined) return;
    const pipe = child.stdin as Socket;
    pipe.on("error", () => {}).unref();
    pipe.write(Array.from(this.#groups, (group) => `+ ${group}\n`).join(""));
    this.#pipe = pipe;
    child.once("exit", (code, signal) => {
      if (this.#pipe !== pipe) return;
      this.#pipe = null;
      if (signal === "SIGKILL") this.#start();
      else warnOfFailure(signal ?? `exit code ${code}`);
    });
  }
}

function warnOfFailure(cause: unknown): void {
  process.emitWarning(`fractal-tree's watchdog failed, so child processes may outlive this process: ${String(cause)}`);
}
