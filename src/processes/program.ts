/** One run of a program that knows nothing of this library: its processes, its output, and how it ended. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, statSync } from "node:fs";
import type { Socket } from "node:net";
import { constants } from "node:os";
import { basename, dirname } from "node:path";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { LeaseReader } from "../base/async/leased-signals.js";
import { codeOf, textOf, withCode } from "../base/mishaps.js";
import { redactSecrets } from "../base/secrets.js";
import { AttachedOutput } from "./attached-output.js";
import { EXIT_DEPENDENCY_DOWN } from "./child-channel.js";
import { EnvironmentSecrets } from "./environment-secrets.js";
import { type InputPipe, openInputPipe } from "./input-pipe.js";
import { invocationOf } from "./invocation.js";
import { openOutputPipes, type OutputPipe } from "./output-pipes.js";
import { firstStepOf, HAS_GROUPS, ProcessGroup, type StopMethod } from "./process-group.js";
import { ProgramOutput } from "./program-output.js";
import type { ProcessInfo, Spawned } from "../tree/supervision/spawned.js";
import type { ChildExit } from "../tree/supervision/starter.js";

export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string | undefined;
  readonly stop: StopMethod;
  /** Whether the watchdog kills the program at once, without its stop signal, when this process is gone. */
  readonly isKilledWhenOrphaned: boolean;
  /** Whether user code gets the program's standard input and output. */
  readonly isAttached: boolean;
  /** Present for an attached program that runs once. Without input, its standard input is the null device. */
  readonly job?: { readonly hasInput: boolean };
}

export interface ProgramStreams {
  readonly stdin: Socket;
  /** It stays open after a crash, until its `end` is called. */
  readonly stdout: Duplex;
}

/** How long output may take to be copied after the exit, in milliseconds. */
const LAST_OUTPUT_MS = 250;

/**
 * How much output is buffered until `attach` reads it. A client may write a whole request before it reads the answer.
 * The input's pipe holds only about 64 kB, so both sides would otherwise wait for each other.
 */
const UNREAD_OUTPUT_BYTES = 256 * 1024;

/** How much of the standard error fits into a reason, in characters. */
const REASON_LENGTH = 800;

/** After a signal, a shell or a program that follows its custom exits with this plus the signal's number. */
const EXIT_SIGNALLED = 128;

export class Program implements Spawned {
  readonly info: ProcessInfo;
  /** Resolves when the program and its descendants are gone; never rejects. */
  readonly exited: Promise<ChildExit>;
  /** Null unless the program is attached and has input. */
  readonly stdin: Socket | null;
  readonly #stop: StopMethod;
  readonly #secrets: EnvironmentSecrets;
  readonly #group: ProcessGroup;
  readonly #attached: AttachedOutput | null;
  readonly #stdout: ProgramOutput | null;
  readonly #stderr: ProgramOutput;
  readonly #ending = new AbortController();
  #isStopping = false;

  /** Rejects with an error that names the program, or its directory if that is at fault. It starts under no lost lease. */
  static async spawn(command: Command, signal: AbortSignal, lease?: LeaseReader): Promise<Program> {
    const { file, args, env, cwd, job } = command;
    const hasInput = job?.hasInput ?? command.isAttached;
    const [pipes, input] = await Promise.all([openOutputPipes(), hasInput ? openInputPipe() : null]);
    try {
      const invocation = await invocationOf(file, args, { env, cwd });
      // After a stall, this comes before the lease's own timer.
      if (lease?.() === 0) throw withCode(new Error("the lease of its lock is lost"), "LEASE_LOST");
      signal.throwIfAborted();
      const child = spawn(invocation.command, invocation.args, {
        ...invocation.options,
        detached: HAS_GROUPS,
        windowsHide: true,
        stdio: [input?.fd ?? (hasInput ? "pipe" : "ignore"), pipes[0]?.fd ?? "pipe", pipes[1]?.fd ?? "pipe"],
      });
      if (child.pid === undefined) await once(child, "spawn");
      return new Program(command, child, pipes, input);
    } catch (error) {
      for (const { reader } of pipes) reader.destroy();
      input?.writer.destroy();
      signal.throwIfAborted();
      const code = codeOf(error);
      const message = `cannot run ${file}: ${whyNotSpawned(command, code) || textOf(error)}`;
      throw withCode(new Error(redactSecrets(message.replaceAll(file, () => withoutArguments(file)))), code);
    } finally {
      for (const { fd } of pipes) closeSync(fd);
      if (input !== null) closeSync(input.fd);
    }
  }

  private constructor(
    command: Command,
    child: ChildProcess,
    [stdout, stderr]: readonly OutputPipe[],
    input: InputPipe | null,
  ) {
    this.#stop = command.stop;
    this.#secrets = new EnvironmentSecrets(command.env);
    const name = basename(command.file);
    const job = command.job === undefined ? null : { name, inputPipe: input?.name ?? null };
    this.#group = new ProcessGroup(child, command.isKilledWhenOrphaned ? "KILL" : firstStepOf(command.stop), job);
    const output = stdout?.reader ?? (child.stdout as Socket);
    const bufferBytes = job === null ? UNREAD_OUTPUT_BYTES : undefined;
    this.#attached = command.isAttached ? new AttachedOutput(output, child, bufferBytes) : null;
    this.stdin = input?.writer ?? (child.stdin as Socket | null);
    // Node does the same for its own pipe. A descendant that has inherited the input then sees its end.
    child.once("exit", () => input?.writer.destroy());
    // The program's exit reports a broken pipe.
    this.stdin?.on("error", () => {});
    this.#stdout = command.isAttached ? null : new ProgramOutput(output, process.stdout, this.#secrets);
    this.#stderr = new ProgramOutput(stderr?.reader ?? (child.stderr as Socket), process.stderr, this.#secrets);
    this.info = {
      name,
      pid: child.pid as number,
      args: command.args,
      lastLines: () => ({ stdout: this.#stdout?.lastLines ?? "", stderr: this.#stderr.lastLines }),
    };
    // A signal that could not be sent is no exit.
    child.on("error", () => {});
    child.once("exit", () => this.#ending.abort());
    this.exited = this.#untilGone(child);
  }

  /** Null unless the program is attached. */
  get stdout(): Duplex | null {
    return this.#attached?.stream ?? null;
  }

  /** Null unless the program is attached and has input. */
  get streams(): ProgramStreams | null {
    const { stdin, stdout } = this;
    return stdin && stdout && { stdin, stdout };
  }

  /** Resolves when a copied output matches. */
  prints(pattern: RegExp): Promise<void> {
    return Promise.race(this.#copied.map((output) => output.matches(pattern)));
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Aborts when the program is stopped or killed, or has exited. */
  get ending(): AbortSignal {
    return this.#ending.signal;
  }

  /** Ends the health checks. An orderly exit counts as a shutdown from now on. */
  beginStop(): void {
    this.#ending.abort();
    this.#isStopping = true;
  }

  /** Closes the standard input, and sends the stop signal if the program still runs `waitMs` later. */
  endInput(waitMs: number): void {
    this.beginStop();
    this.streams?.stdin.end();
    // The reader may have left, and a full pipe would block the program.
    this.streams?.stdout.resume();
    const timer = setTimeout(() => this.stop(), waitMs);
    void this.exited.then(() => clearTimeout(timer));
  }

  stop(): void {
    this.beginStop();
    this.#group.terminate(this.#stop);
  }

  kill(): void {
    this.#ending.abort();
    this.#group.kill();
  }

  /** Appends the end of the standard error to a message, which may quote the program too. Masks the secrets in both. */
  withStderr(message: string): string {
    const stderr = this.#stderr.lastLines.slice(-REASON_LENGTH);
    const masked = this.#secrets.mask(message);
    return stderr === "" ? masked : `${masked}: ${stderr}`;
  }

  get #copied(): readonly ProgramOutput[] {
    return this.#stdout === null ? [this.#stderr] : [this.#stdout, this.#stderr];
  }

  async #untilGone(child: ChildProcess): Promise<ChildExit> {
    await this.#group.gone;
    const outputs = this.#attached === null ? this.#copied : [this.#attached, this.#stderr];
    const closed = Promise.all(outputs.map((output) => output.readToEnd()));
    await Promise.race([closed, sleep(LAST_OUTPUT_MS, undefined, { ref: false })]);
    for (const output of outputs) output.release();
    return this.#exitOf(child);
  }

  #exitOf({ exitCode, signalCode }: ChildProcess): ChildExit {
    const reason = signalCode ?? `exit code ${exitCode}`;
    const { signal } = this.#stop;
    const isOrderly =
      exitCode === 0 || exitCode === EXIT_SIGNALLED + constants.signals[signal] || signalCode === signal;
    // On Windows a stop is a kill, whose exit code says nothing about the program.
    if (this.#isStopping && (isOrderly || !HAS_GROUPS)) return { kind: "shutdown", reason };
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

/** A command that is written as for a shell may have a secret in any argument or variable, so only its program is named. */
function withoutArguments(file: string): string {
  if (!/\s/.test(file) || existsSync(file)) return file;
  // The spaces may belong to the name of a folder.
  if (!/\s/.test(basename(file)) && existsSync(dirname(file))) return file;
  const program = file.replace(/^\s*(?:\w+=(?:"[^"]*"|'[^']*'|\S*)\s*)*/, "").split(/\s/, 1)[0];
  return `${program} …`;
}
