/** Runs a program once, for a handler. Like a supervised child, it leaves no process behind. */
import { finished, Readable, Transform } from "node:stream";
import { fileURLToPath } from "node:url";
import { unlessAborted, whenAborted } from "../base/async/abort.js";
import { onKillRequest } from "../base/async/kill-requests.js";
import { type LeaseReader, leaseOfProgram } from "../base/async/leased-signals.js";
import { InvalidOptionError, ProgramFailedError } from "../base/errors.js";
import { propertyOf, withCode } from "../base/mishaps.js";
import { abortSignal, callable } from "../base/option-checks.js";
import { firstOf } from "../base/shared-listeners.js";
import { LineCalls } from "./line-calls.js";
import { LineQueue } from "./line-queue.js";
import { LINE_LENGTH_MAX, LineReader } from "./line-reader.js";
import { killGroupWithLease } from "./process-group.js";
import { environment, known, optionsOf, strings } from "./program-options.js";
import { type Command, Program } from "./program.js";
import type { ChildExit } from "../tree/supervision/starter.js";

export interface RunProgramOptions {
  /** The program's working directory, as a path or a `file:` URL. @default this process's */
  readonly cwd?: string | URL;
  /** Added to this process's environment. @default {} */
  readonly env?: Readonly<Record<string, string>>;
  /** What the program reads from its standard input. Bytes are copied, so their buffer may be reused. @default nothing */
  readonly input?: string | Uint8Array | AsyncIterable<string | Uint8Array>;
  /**
   * Gets each line of the standard output. If it throws or rejects, the program is stopped.
   * A line of more than 67,108,864 characters fails the run, but a progress bar of that length is split at a `\r`.
   * Its calls overlap: `runProgram` waits for the promises that it returns, but the next line does so only when memory
   * runs short. To slow the program down, use `streamProgram`.
   * @default the output is dropped
   */
  readonly onLine?: (line: string) => unknown;
  /**
   * Stops the program and its descendants. With the signal of a lock, or of a promise in a machine with `holdLock`, they
   * are killed when the lock's lease runs out, also if this process is frozen. @default none
   */
  readonly signal?: AbortSignal;
}

type Input = NonNullable<RunProgramOptions["input"]>;

interface OpenInput {
  readonly source: Readable;
  close(): void;
}

/** Takes a program's lines, and may pause its output. */
type Lines = Pick<LineCalls, "call" | "pace" | "endPacing" | "settled">;

/** From SIGTERM to SIGKILL, in milliseconds. */
const STOP_MS = 5_000;

/**
 * Runs a program without a shell, and settles when it and its descendants are gone. They are killed if this process dies.
 * The program's standard error is copied to this process's.
 *
 * @throws ProgramFailedError unless the exit code is 0; the signal's reason; the error of `input` or `onLine`;
 * RangeError for a line that is too long; InvalidOptionError; an error with a code such as `ENOENT` if the program cannot start
 * @example
 * ```ts
 * await runProgram("git", ["status", "--short"], { cwd: "/srv/shop", onLine: (line) => console.log(line) });
 * ```
 */
export async function runProgram(
  program: string,
  args: readonly string[] = [],
  options: RunProgramOptions = {},
): Promise<void> {
  known(optionsOf("runProgram", options), ["cwd", "env", "input", "onLine", "signal"]);
  const command = commandOf(program, args, options);
  const failed = new AbortController();
  const lines = options.onLine && new LineCalls(options.onLine, (error) => failed.abort(error));
  await run(command, options, lines, failed);
}

/**
 * Runs a program as `runProgram` does, and yields the lines of its standard output. The program starts when the loop begins,
 * and waits while the loop does. Leaving the loop stops the program, and waits until it and its descendants are gone.
 *
 * @throws from the loop: as `runProgram` does, after the lines that came before; the signal's reason without them
 * @example
 * ```ts
 * for await (const line of streamProgram("tail", ["-f", "app.log"], { signal })) await write(line);
 * ```
 */
export async function* streamProgram(
  program: string,
  args: readonly string[] = [],
  options: Omit<RunProgramOptions, "onLine"> = {},
): AsyncGenerator<string, void> {
  known(optionsOf("streamProgram", options), ["cwd", "env", "input", "signal"]);
  const command = commandOf(program, args, options);
  const failed = new AbortController();
  const lines = new LineQueue();
  const running = run(command, options, lines, failed);
  const ended = running.catch(() => {}).then(() => lines.end());
  const { signal } = options;
  const forget = signal && whenAborted(signal, () => lines.close());
  try {
    for (let taken = await lines.take(); taken.length > 0; taken = await lines.take()) {
      for (const line of taken) if (signal?.aborted !== true) yield line;
    }
    await running;
    signal?.throwIfAborted();
  } finally {
    forget?.();
    lines.close();
    failed.abort(new DOMException("the loop has ended", "AbortError"));
    await ended;
  }
}

/** Without `lines`, the output is dropped. An abort of `failed` stops the program. */
async function run(
  command: Command,
  options: RunProgramOptions,
  lines: Lines | undefined,
  failed: AbortController,
): Promise<void> {
  const { signal, forget } = firstOf(failed.signal, options.signal ?? failed.signal);
  const fail = (error: unknown): void => failed.abort(error);
  const input = openInput(options.input ?? "", fail);
  try {
    signal.throwIfAborted();
    const lease = leaseOfProgram(options.signal);
    const running = await Program.spawn(command, signal, lease);
    const onLine = lines && ((line: string): void => lines.call(line));
    const onTooLong = (): void => fail(lineTooLong(running.info.name));
    const reader = new LineReader(running.stdout as Readable, onLine, onTooLong);
    if (lease !== undefined) void killWithLease(running, lease);
    const exit = await supervise(running, input, lines, signal);
    await reader.finish();
    if (lines !== undefined) await unlessAborted(lines.settled(), signal);
    signal.throwIfAborted();
    if (exit.kind !== "normal") throw failureOf(running, exit);
  } finally {
    input.close();
    forget();
  }
}

/** @throws InvalidOptionError */
function commandOf(file: string, args: readonly string[], options: RunProgramOptions): Command {
  if (typeof file !== "string" || file === "")
    throw new InvalidOptionError(
      "program",
      undefined,
      "the name or path of a program",
      `got a value of type ${typeof file}`,
    );
  const { env = {}, input = "", onLine, signal } = options;
  const cwd = directoryOf(options.cwd);
  if (!isWhole(input) && typeof propertyOf(input, Symbol.asyncIterator as never) !== "function")
    throw new InvalidOptionError(
      "input",
      undefined,
      "a string, bytes or a stream",
      `got a value of type ${typeof input}`,
    );
  if (onLine !== undefined) callable("onLine", onLine);
  if (signal !== undefined) abortSignal("signal", signal);
  const stop = { signal: "SIGTERM", isForGroup: true } as const;
  const given = { file, args: strings("args", args), env: environment("env", env), cwd };
  return {
    ...given,
    stop,
    isKilledWhenOrphaned: true,
    isAttached: true,
    job: { hasInput: options.input !== undefined },
  };
}

/** @throws InvalidOptionError */
function directoryOf(cwd: unknown): string | undefined {
  if (cwd === undefined || typeof cwd === "string") return cwd;
  const expected = "the path or the file: URL of a directory";
  if (!(cwd instanceof URL)) throw new InvalidOptionError("cwd", cwd, expected);
  if (cwd.protocol !== "file:")
    throw new InvalidOptionError("cwd", undefined, expected, `got a URL with ${cwd.protocol}`);
  return fileURLToPath(cwd);
}

async function supervise(
  program: Program,
  input: OpenInput,
  lines: Lines | undefined,
  signal: AbortSignal,
): Promise<ChildExit> {
  const { stdin } = program;
  const stdout = program.stdout as Readable;
  if (stdin !== null) input.source.pipe(stdin);
  lines?.pace(stdout);
  whenAborted(program.ending, () => lines?.endPacing());
  let killing: NodeJS.Timeout | undefined;
  let forgetKillRequest: (() => void) | undefined;
  const unsubscribe = whenAborted(signal, () => {
    program.stop();
    forgetKillRequest = onKillRequest(signal.reason, () => program.kill());
    killing = setTimeout(() => program.kill(), STOP_MS);
  });
  const exit = await program.exited;
  unsubscribe();
  forgetKillRequest?.();
  clearTimeout(killing);
  input.close();
  stdin?.destroy();
  return exit;
}

async function killWithLease(program: Program, lease: LeaseReader): Promise<void> {
  const forget = killGroupWithLease({ id: program.info.pid, lease, kill: () => program.kill() });
  await program.exited;
  forget();
  // After a stall, this aborts the signal. The run then fails for the lost lease, and not for the watchdog's SIGKILL.
  lease();
}

/** Reports a stream that fails or is cut off before `close`. A file's stream may fail before the program has started. */
function openInput(input: Input, fail: (error: unknown) => void): OpenInput {
  const source = input instanceof Readable ? input : Readable.from(isWhole(input) ? [copyOf(input)] : input);
  if (!isWhole(input)) copyChunks(source);
  let isOpen = true;
  finished(source, { writable: false }, (error) => {
    if (isOpen && error) fail(error);
  });
  const close = (): void => {
    isOpen = false;
    source.destroy();
  };
  return { source: source.readableObjectMode ? source.pipe(onlyBytes().on("error", fail)) : source, close };
}

/**
 * Copies each chunk as it enters the stream, because a producer may fill the same buffer again. A later stage would be
 * too late: a stream asks its producer for the next chunk before it hands over the one that it holds.
 */
function copyChunks(source: Readable): void {
  const push = source.push.bind(source);
  source.push = (chunk: unknown, encoding?: BufferEncoding): boolean => push(copyOf(chunk), encoding);
}

function copyOf(chunk: unknown): unknown {
  if (!ArrayBuffer.isView(chunk)) return chunk;
  return Buffer.from(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength));
}

/** A program's input would throw for any other chunk, where no caller can catch it. */
function onlyBytes(): Transform {
  return new Transform({
    writableObjectMode: true,
    writableHighWaterMark: 1,
    transform(chunk: unknown, _, done) {
      if (typeof chunk === "string") return done(null, chunk);
      if (ArrayBuffer.isView(chunk)) return done(null, Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength));
      const problem = `got a chunk of the type ${typeof chunk}`;
      done(new InvalidOptionError("input", undefined, "a stream of strings or bytes", problem));
    },
  });
}

function isWhole(input: unknown): input is string | Uint8Array {
  return typeof input === "string" || input instanceof Uint8Array;
}

/** It has the code that `execFile` gives to too much output. */
function lineTooLong(program: string): Error {
  const message = `${program} printed a line of more than ${LINE_LENGTH_MAX} characters, which is too long to be read; write such output to a file`;
  return withCode(new RangeError(message), "ERR_CHILD_PROCESS_STDIO_MAXBUFFER");
}

function failureOf({ info }: Program, { code = "" }: ChildExit): ProgramFailedError {
  const stderr = info.lastLines?.().stderr ?? "";
  const end = code.startsWith("SIG") ? { exitCode: null, signal: code } : { exitCode: Number(code), signal: null };
  return new ProgramFailedError(info.name, { ...end, stderr });
}
