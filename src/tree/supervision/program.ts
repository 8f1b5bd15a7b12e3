/** One run of a program that knows nothing of this library: its processes, its output, and how it ended. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { codeOf, withCode } from "../../base/mishaps.js";
import { EXIT_DEPENDENCY_DOWN } from "./child-channel.js";
import { HAS_GROUPS, ProcessGroup } from "./process-group.js";
import { ProgramOutput } from "./program-output.js";
import { hasStarterMark } from "./starter-mark.js";
import type { ChildExit } from "./starter.js";

export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string | undefined;
}

/** How long output may take to arrive after the exit, in milliseconds. */
const LAST_OUTPUT_MS = 250;

/** How much of the standard error fits into a reason, in characters. */
const REASON_LENGTH = 800;

/** What a shell, or a program that follows its custom, exits with after SIGTERM. */
const EXIT_TERMINATED = 143;

export class Program {
  /** Resolves when the program and its descendants are gone; never rejects. */
  readonly exited: Promise<ChildExit>;
  readonly #group: ProcessGroup;
  readonly #stdout: ProgramOutput;
  readonly #stderr: ProgramOutput;
  #isStopping = false;

  /** Rejects with an error that names the program, or its directory if that is at fault. */
  static async spawn(command: Command): Promise<Program> {
    const { file, args, env, cwd } = command;
    try {
      const child = spawn(file, args, {
        env,
        cwd,
        detached: HAS_GROUPS,
        windowsHide: true,
        stdio: ["ignore", "pipe", "pipe"],
      });
      if (child.pid === undefined) await once(child, "spawn");
      return new Program(child);
    } catch (error) {
      const code = codeOf(error);
      throw withCode(new Error(`cannot run ${file}: ${whyNotSpawned(command, code)}`), code);
    }
  }

  private constructor(child: ChildProcess) {
    // A supervised process is replaced at once, and its programs must not run beside those of its successor.
    this.#group = new ProcessGroup(child, hasStarterMark() ? "KILL" : "TERM");
    this.#stdout = new ProgramOutput(child.stdout as Socket, process.stdout);
    this.#stderr = new ProgramOutput(child.stderr as Socket, process.stderr);
    // A signal that could not be sent is no exit.
    child.on("error", () => {});
    this.exited = this.#untilGone(child);
  }

  /** Resolves when the standard output or the standard error matches. */
  prints(pattern: RegExp): Promise<void> {
    return Promise.race([this.#stdout.matches(pattern), this.#stderr.matches(pattern)]);
  }

  stop(): void {
    this.#isStopping = true;
    this.#group.terminate();
  }

  kill(): void {
    this.#group.kill();
  }

  /** Appends the end of the standard error to a message. */
  withStderr(message: string): string {
    const stderr = this.#stderr.lastLines.slice(-REASON_LENGTH);
    return stderr === "" ? message : `${message}: ${stderr}`;
  }

  async #untilGone(child: ChildProcess): Promise<ChildExit> {
    await this.#group.gone;
    const outputs = [this.#stdout, this.#stderr];
    const closed = Promise.all(outputs.map((output) => output.closed));
    await Promise.race([closed, sleep(LAST_OUTPUT_MS, undefined, { ref: false })]);
    for (const output of outputs) output.release();
    return this.#exitOf(child);
  }

  #exitOf({ exitCode, signalCode }: ChildProcess): ChildExit {
    const reason = signalCode ?? `exit code ${exitCode}`;
    const isOrderly = exitCode === 0 || exitCode === EXIT_TERMINATED || signalCode === "SIGTERM";
    if (this.#isStopping && isOrderly) return { kind: "shutdown", reason };
    if (exitCode === 0) return { kind: "normal", reason };
    return {
      kind: exitCode === EXIT_DEPENDENCY_DOWN ? "dependencyDown" : "failed",
      reason: this.withStderr(reason),
      code: signalCode ?? String(exitCode),
      details: { stderr: this.#stderr.lastLines },
    };
  }
}

/** The system reports a missing directory with the same code as a missing program. */
function whyNotSpawned({ file, cwd }: Command, code: string): string {
  if (cwd !== undefined && !isDirectory(cwd)) return `its cwd ${cwd} is not a directory`;
  if (code === "EACCES") return `permission denied${cwd === undefined ? "" : ` (cwd ${cwd})`}`;
  if (code !== "ENOENT") return code;
  if (/\s/.test(file)) return "the program was not found; no shell is used, so give its arguments as an array";
  return /[/\\]/.test(file) ? "the program or its interpreter was not found" : "the program was not found in PATH";
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
