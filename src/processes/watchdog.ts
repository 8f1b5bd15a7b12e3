/**
 * Ends the process groups of this process's children when this process, or this thread, is gone.
 *
 * Node has no signal for a parent's death. So a small process in a session of its own reads the groups from a pipe, and
 * acts when the pipe closes. It runs only while there are groups, and never keeps this process alive. Its program is a
 * string, because a bundled application has no file for it.
 *
 * It also kills a group at its _deadline_, which it can do while this process is frozen (`lease-deadlines.ts`).
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import type { Socket } from "node:net";
import { watchdogLabel } from "./exit-proof.js";

/**
 * What the watchdog does first to a group. It kills the group once that has had its time.
 *
 * - A signal, such as `TERM` or `KILL`, goes to the whole group.
 * - With `leader-`, only the leader gets the signal, and the group gets SIGTERM once the leader has exited.
 * - `wait` is for a child that notices the loss itself. Its group is killed as soon as the leader has exited.
 */
export type FirstStep = Uppercase<string> | `leader-${Uppercase<string>}` | "wait";

/** Marks the FIFOs that this process reads. The watchdog drains them, so that a program can log while it stops. */
export const FIFO_PREFIX = "fractal-tree-output-";

/** Five seconds in all, which is longer than `runChild` takes to exit without its parent. */
const POLLS = 50;
const POLL_MS = 100;

const DEADLINE_STEP_MS = 10;

/**
 * Reads lines of `+ STEP:ID` and `- STEP:ID`. A shell needs a fraction of Node's memory.
 *
 * A line `@ SECONDS -ID -ID SECONDS -ID` replaces all deadlines: wait, kill these groups, wait again. `read` has no
 * portable timeout, so one subshell keeps the time for all groups. It stays until it is cancelled, so that its process id
 * is not reused. Its trap can run before `sleeper` is set, and `wait` without an operand would wait out the sleep.
 *
 * BusyBox's `kill` fails for a `--` after the signal's name, so that form must not be used as a test.
 */
const SHELL_PROGRAM = `# fractal-tree watchdog
trap '' HUP INT TERM
groups=' '
timer=
nap() { sleep "$1" & sleeper=$!; wait $sleeper; }
keep_deadlines() {
  trap 'kill -s KILL $sleeper; wait "$sleeper"; exit' USR1
  for word in $1; do
    case $word in -*) kill -s 0 $$ && kill -s KILL -- "$word" ;; *) nap "$word" || nap "\${word%.*}" ;; esac
  done
  while kill -s 0 $$ && nap 60; do :; done
}
set_deadlines() {
  [ -z "$timer" ] || { kill -s USR1 $timer; wait $timer; }
  timer=
  [ -z "$1" ] || { keep_deadlines "$1" & timer=$!; }
}
while read -r change group; do
  case $change in
    +) groups="$groups$group " ;;
    -) groups="\${groups%% $group *} \${groups#* $group }" ;;
    @) set_deadlines "$group" ;;
  esac
done
set_deadlines ''
drain() {
  case $(readlink "$1") in */${FIFO_PREFIX}*) (cat <&4 3>&- &) 3<>"$1" 4<"$1" ;; esac
}
for group in $groups; do case $group in KILL:*) kill -s KILL -- "-\${group#*:}" ;; esac; done
for group in $groups; do
  id=\${group#*:}
  step=\${group%:*}
  case $step in wait | KILL) continue ;; leader-*) target=$id ;; *) target=-$id ;; esac
  drain "/proc/$id/fd/1"
  drain "/proc/$id/fd/2"
  kill -s "\${step#leader-}" -- "$target"
  kill -s CONT -- "-$id"
done
polls=0
while [ "$groups" != ' ' ]; do
  left=' '
  for group in $groups; do
    id=\${group#*:}
    case $group in leader-*) kill -s 0 "$id" || { kill -s TERM -- "-$id"; group=TERM:$id; } ;; esac
    case $group in wait:*) awaited=$id ;; *) awaited=-$id ;; esac
    if [ $polls -lt ${POLLS} ] && kill -0 "$awaited"; then left="$left$group "; else kill -s KILL -- "-$id"; fi
  done
  groups=$left
  polls=$((polls + 1))
  [ "$groups" = ' ' ] || sleep ${POLL_MS / 1_000} || { sleep 1; polls=$((polls + 9)); }
done`;

/** The same for an image without a shell, which has no `mkfifo` and so nothing to drain. */
const NODE_PROGRAM = `// fractal-tree watchdog
for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.on(signal, () => {});
const groups = new Map();
const kill = (id, signal) => { try { return process.kill(id, signal); } catch { return false; } };
const poll = (polls) => {
  for (const [id, step] of groups) {
    const isForLeader = step.startsWith("leader-");
    if (polls === 0 && step !== "wait") {
      kill(isForLeader ? id : -id, "SIG" + step.replace("leader-", ""));
      kill(-id, "SIGCONT");
    }
    if (isForLeader && !kill(id, 0)) {
      kill(-id, "SIGTERM");
      groups.set(id, "TERM");
    }
    if (polls < ${POLLS} && kill(step === "wait" ? id : -id, 0)) continue;
    kill(-id, "SIGKILL");
    groups.delete(id);
  }
  if (groups.size > 0) setTimeout(poll, ${POLL_MS}, polls + 1);
};
let timer;
const keepDeadlines = (words) => {
  clearTimeout(timer);
  while (words[0]?.startsWith("-")) kill(Number(words.shift()), "SIGKILL");
  if (words.length > 0) timer = setTimeout(keepDeadlines, 1000 * words.shift(), words).unref();
};
require("readline").createInterface({ input: process.stdin }).on("close", () => poll(0)).on("line", (line) => {
  if (line.startsWith("@")) return keepDeadlines(line.split(" ").slice(1));
  const [change, step, id] = line.split(/[ :]/);
  if (change === "+") groups.set(Number(id), step);
  else groups.delete(Number(id));
});`;

export class Watchdog {
  readonly #shell: string;
  readonly #groups = new Set<string>();
  #deadlines: ReadonlyMap<number, number> = new Map();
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

  /** Replaces the times, by `performance.now()`, at which watched groups are killed. The keys are the groups' ids. */
  setDeadlines(deadlines: ReadonlyMap<number, number>): void {
    this.#deadlines = deadlines;
    this.#pipe?.write(deadlinesLine(deadlines));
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
    const child = spawn(hasShell ? this.#shell : process.execPath, [...args, watchdogLabel()], {
      cwd: "/",
      env: helperEnvironment(),
      detached: true,
      stdio: ["pipe", "ignore", "ignore"],
    });
    child.on("error", warnOfFailure).unref();
    if (child.pid === undefined) return;
    const pipe = child.stdin as Socket;
    // Under Bun, the pipe has no `unref` and needs none.
    pipe.on("error", () => {}).unref?.();
    pipe.write(Array.from(this.#groups, (group) => `+ ${group}\n`).join(""));
    if (this.#deadlines.size > 0) pipe.write(deadlinesLine(this.#deadlines));
    this.#pipe = pipe;
    child.once("exit", (code, signal) => {
      if (this.#pipe !== pipe) return;
      this.#pipe = null;
      if (signal === "SIGKILL") this.#start();
      else warnOfFailure(signal ?? `exit code ${code}`);
    });
  }
}

/** Deadlines that lie close together share the earliest one, because each wait costs the shell a process. */
function deadlinesLine(deadlines: ReadonlyMap<number, number>): string {
  const words = ["@"];
  let reachedMs = performance.now();
  for (const [id, atMs] of [...deadlines].toSorted(([, one], [, other]) => one - other)) {
    if (atMs - reachedMs >= DEADLINE_STEP_MS) {
      words.push(((atMs - reachedMs) / 1_000).toFixed(3));
      reachedMs = atMs;
    }
    words.push(`-${id}`);
  }
  return `${words.join(" ")}\n`;
}

/** The environment of this package's own small processes. NODE_OPTIONS would load the application's hooks into them. */
export function helperEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, NODE_OPTIONS: "", PATH: `/usr/bin:/bin:${process.env["PATH"] ?? ""}` };
}

function warnOfFailure(cause: unknown): void {
  process.emitWarning(`fractal-tree's watchdog failed, so child processes may outlive this process: ${String(cause)}`);
}
