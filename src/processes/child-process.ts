/** Children in processes of their own, forked from this one. */
import { type ChildProcess, fork, type StdioOptions } from "node:child_process";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { copyForChild, TO_PROCESS } from "./child-values.js";
import { withCrashReporter } from "./crash-reporter.js";
import { execArgvForChild, inspectorVariables } from "./inspector-options.js";
import { environment, known, optionsOf, strings } from "./program-options.js";
import { InvalidOptionError } from "../base/errors.js";
import { codeOf } from "../base/mishaps.js";
import { HAS_GROUPS, ProcessGroup } from "./process-group.js";
import { programUrl } from "./program-url.js";
import { isWithinSingleton } from "../tree/supervision/running-singletons.js";
import { type RawExit, type SeparateChild, startSeparate } from "./separate-child.js";
import type { ProcessInfo } from "../tree/supervision/spawned.js";
import { keepOutputNonBlocking } from "./standard-streams.js";
import { processMark } from "../tree/supervision/starter-mark.js";
import type { Starter } from "../tree/supervision/starter.js";

export interface ChildProcessOptions {
  /** Structured clone handed to the child's `runChild` as `data`. @default undefined */
  readonly data?: unknown;
  /** Arguments of the program. @default [] */
  readonly argv?: readonly string[];
  /** Node options of the process. @default those of this process */
  readonly execArgv?: readonly string[];
  /** Added to this process's environment. @default {} */
  readonly env?: Readonly<Record<string, string>>;
  /**
   * The process goes on when this one ends or is killed, so that a redeployed parent adopts it. It then has no input,
   * and its output is discarded, unless `stdio` says otherwise.
   *
   * The child still ends on `shutdownTree()`, when a supervisor stops its parent, or when its parent exceeds a restart
   * limit, calls `fail()` or ends as failed.
   *
   * @default false: it ends with this process
   */
  readonly outlivesParent?: boolean;
  /** Input and output, as for `fork`; "ipc" is added. @default this process's, or "ignore" if it outlives it */
  readonly stdio?: "inherit" | "ignore" | readonly StdioStream[];
}

type StdioStream = "inherit" | "ignore" | number;

/**
 * Starts children as forked processes that run the module at `url`, which calls `runChild`. Over NATS, give each a
 * connection of its own there. The processes that a child spawns end with it.
 *
 * @throws InvalidOptionError
 */
export function childProcess(url: URL | string, options: ChildProcessOptions = {}): Starter {
  const program = fileURLToPath(programUrl("url", url));
  known(optionsOf("childProcess", options), ["data", "argv", "execArgv", "env", "outlivesParent", "stdio"]);
  const { execArgv, env = {}, outlivesParent = false } = options;
  if (typeof outlivesParent !== "boolean")
    throw new InvalidOptionError("outlivesParent", outlivesParent, "true or false");
  const data = copyForChild("data", options.data, TO_PROCESS);
  const argv = strings("argv", options.argv ?? []);
  environment("env", env);
  const given = {
    serialization: "advanced",
    detached: HAS_GROUPS || outlivesParent,
    stdio: toStdio(options.stdio ?? (outlivesParent ? "ignore" : "inherit")),
  } as const;
  const nodeOptions = execArgv === undefined ? undefined : strings("execArgv", execArgv);
  return {
    outlivesParent,
    start: async (context) => {
      context.signal.throwIfAborted();
      copyForChild("args", context.args, TO_PROCESS);
      const variables = { ...environment("env", { ...inspectorVariables(), ...env }), ...processMark() };
      const inherited = execArgvForChild(inheritedOptions(), env["NODE_OPTIONS"]);
      const flags = withCrashReporter(program, nodeOptions ?? inherited, variables);
      const child = fork(program, argv, { ...given, execArgv: flags, env: variables });
      keepOutputNonBlocking();
      child.once("exit", keepOutputNonBlocking);
      const info = child.pid === undefined ? undefined : { name: basename(program), pid: child.pid, args: argv };
      const whenOrphaned = isWithinSingleton(context.path) ? "KILL" : "wait";
      const group = new ProcessGroup(child, outlivesParent ? null : whenOrphaned);
      return startSeparate(asSeparate(child, info, group), context, { program, data, outlivesParent });
    },
  };
}

/** This process's Node options without `--eval`, which would run in place of the script. `fork` omits it, too. */
function inheritedOptions(): readonly string[] {
  return process.execArgv.filter(
    (option, place, all) => !isEval(option) && !isEval(all[place - 1]) && !/^--(?:eval|input-type)=/.test(option),
  );
}

function isEval(option = ""): boolean {
  return /^(?:-e|-p|-pe|--eval|--print)$/.test(option);
}

function toStdio(stdio: NonNullable<ChildProcessOptions["stdio"]>): StdioOptions {
  const streams: readonly unknown[] = typeof stdio === "string" ? [stdio, stdio, stdio] : stdio;
  // With less than three, the channel to the parent would take the place of one of them.
  if (!Array.isArray(streams) || streams.length < 3 || !streams.every(isStream)) {
    const rule = '"inherit", "ignore", or an array of three or more of these and of file descriptors';
    throw new InvalidOptionError("stdio", stdio, rule);
  }
  return [...(streams as StdioStream[]), "ipc"];
}

function isStream(stream: unknown): boolean {
  return stream === "inherit" || stream === "ignore" || (Number.isSafeInteger(stream) && Number(stream) >= 0);
}

/** How long what it said last may take to arrive after its exit, milliseconds. */
const LAST_WORDS_MS = 1_000;

/** Resolves when it has exited and all that it said has been heard. */
function goneOf(child: ChildProcess): Promise<RawExit> {
  return new Promise((resolve) => {
    // It could not be created at all, or, which is no end, a signal could not be sent.
    child.on("error", (error) => {
      if (child.pid === undefined) resolve({ code: null, detail: error.message, reasonCode: codeOf(error) });
    });
    child.once("exit", (code, signal) => {
      const gone = (): void => resolve({ code, detail: signal ?? "", reasonCode: signal ?? "" });
      if (!child.connected) return gone();
      child.once("disconnect", gone);
      setTimeout(gone, LAST_WORDS_MS).unref();
    });
  });
}

function asSeparate(child: ChildProcess, info: ProcessInfo | undefined, group: ProcessGroup): SeparateChild {
  return {
    info,
    gone: Promise.all([goneOf(child), group.gone]).then(([exit]) => exit),
    post: (message) => {
      // Without a callback a failed send would be an uncaught error.
      if (child.connected) child.send(message as object, () => {});
    },
    listen: (listener) => {
      child.on("message", listener);
      return () => void child.off("message", listener);
    },
    terminate: () => group.terminate({ signal: "SIGTERM", isForGroup: true }),
    kill: () => group.kill(),
    release: () => {
      child.unref();
      if (child.connected) child.disconnect();
    },
  };
}
