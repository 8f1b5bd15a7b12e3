/**
 * Supervises a program that knows nothing of this library. Once the program is ready, a node holds its
 * path in the supervisor's process, so the tree treats it like any other child. Each of the two ends with the other.
 */
import { constants } from "node:os";
import { setImmediate as nextIteration } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { InvalidOptionError } from "../base/errors.js";
import { withCode } from "../base/mishaps.js";
import { callable, flag } from "../base/option-checks.js";
import { codeOfStart, exitOfEnd, gaveWay } from "../tree/supervision/exit.js";
import { inspectorVariables } from "../processes/inspector-options.js";
import { environment, known, optionsOf, strings } from "../processes/program-options.js";
import type { ExecutableHealthCheck, ExecutableReady } from "../processes/executable-ready.js";
import { type HealthCheck, resolveHealthCheck, untilUnhealthy } from "../processes/program-health.js";
import { type Readiness, resolveReadiness } from "../processes/program-readiness.js";
import { Program } from "../processes/program.js";
import type { InnerStartContext } from "../tree/supervision/spawned.js";
import { hasStarterMark } from "../tree/supervision/starter-mark.js";
import { isWithinSingleton } from "../tree/supervision/running-singletons.js";
import type { ChildExit, StartContext, StartedChild, Starter } from "../tree/supervision/starter.js";
import type { AttachContext } from "./attach-context.js";
import { attachTo, EXIT_WAIT_MAX_MS, handlersLogger, stopAttached } from "./attach.js";
import { createNode } from "./create-node.js";
import { inherited } from "../machine-nodes/children.js";
import type { Node } from "../node-api/node.js";
import type { InnerStarter } from "../tree/node/runtime.js";
import type { SignalName } from "./signals.js";

export interface ExecutableOptions<Attached = unknown> {
  /**
   * Speaks to the program over its standard input and output. It runs at each start, after `ready`, and the child is
   * ready when it resolves. Health checks get its result as `attached`. @default none
   */
  readonly attach?: (context: AttachContext) => Attached | PromiseLike<Attached>;
  /** Added to this process's environment. @default {} */
  readonly env?: Readonly<Record<string, string>>;
  /** The program's working directory. @default this process's */
  readonly cwd?: string | URL;
  /** When the program is ready. It must be so within the child's `startTimeoutMs`. @default once it is spawned */
  readonly ready?: ExecutableReady;
  /** Restarts the program when it hangs. @default none */
  readonly healthCheck?: ExecutableHealthCheck<Attached>;
  /** The signal that asks the program to stop. @default "SIGTERM" */
  readonly stopSignal?: SignalName;
  /**
   * Whether the program's descendants get the stop signal too. Set it to false for a program that drains its own
   * workers; descendants that are left get SIGTERM once it has exited. @default true
   */
  readonly stopGroup?: boolean;
}

/** The options that the node takes from its parent. */
type SharedOptions = Partial<ReturnType<typeof inherited>>;

/** How long the node may take to tell its parent of its start or its end, in milliseconds. */
const REPORT_MS = 250;

/**
 * Starts any program as a supervised child, without a shell. Its output is copied to this process's. A stop sends
 * `stopSignal`, and SIGKILL after the child's `shutdown`. The processes that the program spawns end with it.
 * The child's own `args`, as in `startChild({ args })`, are appended to the arguments.
 * On Windows, a batch file such as `npm` runs through cmd.exe, with its arguments quoted.
 *
 * @throws InvalidOptionError
 *
 * @example
 * ```ts
 * const pdf = { id: "pdf", start: executable("python3", ["server.py"], { ready: { port: 8001 } }) };
 * ```
 */
export function executable<Attached = unknown>(
  command: string,
  args: readonly string[] = [],
  options: ExecutableOptions<Attached> = {},
): Starter {
  if (typeof command !== "string" || command === "") {
    throw new InvalidOptionError("command", command, "the name or path of a program");
  }
  known(optionsOf("executable", options), ["env", "cwd", "ready", "healthCheck", "stopSignal", "stopGroup", "attach"]);
  const attach = options.attach === undefined ? null : callable("attach", options.attach);
  const { env = {}, stopSignal = "SIGTERM", stopGroup = true } = options;
  environment("env", env);
  const given = { file: command, args: strings("args", args), cwd: resolveCwd(options.cwd) };
  const readiness = resolveReadiness(options.ready);
  const health = resolveHealthCheck(options.healthCheck as ExecutableHealthCheck | undefined);
  const stop = { signal: resolveStopSignal(stopSignal), isForGroup: flag("stopGroup", stopGroup) };
  const start = async (
    context: InnerStartContext,
    shared: SharedOptions,
    moreArgs: readonly string[],
  ): Promise<StartedChild> => {
    await readiness.prepare?.(context.signal);
    // A supervised process is replaced at once, and its programs must not run beside those of its successor.
    const isKilledWhenOrphaned = hasStarterMark() || isWithinSingleton(context.path);
    const variables = environment("env", { ...inspectorVariables(), ...env });
    if (context.token !== undefined) variables["FRACTAL_TREE_FENCING_TOKEN"] = String(context.token);
    const program = await Program.spawn(
      {
        ...given,
        args: [...given.args, ...moreArgs],
        env: variables,
        stop,
        isKilledWhenOrphaned,
        isAttached: attach !== null,
      },
      context.signal,
    );
    context.spawned?.(program);
    let node: Node | undefined;
    try {
      await untilReady(command, program, readiness, context.signal);
      node = nodeFor(context, shared);
      const attached = attach && {
        attached: await untilAttached(command, program, attachTo(program, node, attach), context.signal),
      };
      await node.start();
      const child = bind(program, node);
      if (health === null) return child;
      const check: HealthCheck["check"] = ({ signal }) => health.check({ signal, ...attached });
      const failure = watchHealth({ ...health, check }, program, node, context);
      return { ...child, exited: child.exited.then(async (exit) => (await failure) ?? exit) };
    } catch (error) {
      if (!program.isStopping) program.kill();
      await program.exited;
      await node?.stop({ reason: "its start has failed" });
      throw error;
    }
  };
  const starter: InnerStarter = {
    // A user's starter that calls this one has interpreted the child's `args` itself.
    start: (context) => start(context, {}, []),
    within: (parent) => {
      const shared = { ...inherited(parent), ...(attach && { logger: handlersLogger(parent.core.log) }) };
      return { start: (context) => start(context, shared, argumentsOf(context)) };
    },
  };
  return starter;
}

function argumentsOf({ path, args = [] }: StartContext): readonly string[] {
  if (Array.isArray(args) && args.every((each) => typeof each === "string")) return args;
  // The value is left out, because arguments can hold a password.
  const problem = "because an executable appends them to its arguments";
  throw new InvalidOptionError(`the args of ${path}`, undefined, "an array of strings", problem);
}

function resolveStopSignal(name: SignalName): NodeJS.Signals {
  if (typeof name === "string" && Object.hasOwn(constants.signals, name) && name !== "SIGSTOP")
    return name as NodeJS.Signals;
  throw new InvalidOptionError("stopSignal", name, "the name of a signal that can end a program, such as SIGINT");
}

function resolveCwd(cwd: string | URL | undefined): string | undefined {
  if (cwd === undefined || (typeof cwd === "string" && cwd !== "")) return cwd;
  if (cwd instanceof URL && cwd.protocol === "file:") return fileURLToPath(cwd);
  throw new InvalidOptionError("cwd", cwd, "a path or a file URL");
}

/** Rejects if the program exits first, or the start is aborted. */
function untilReady(command: string, program: Program, readiness: Readiness, signal: AbortSignal): Promise<void> {
  const over = new AbortController();
  return new Promise<void>((resolve, reject) => {
    let obstacle = "";
    const abort = (): void => {
      reject(withCode(new Error(program.withStderr(`${command} was not ready (${obstacle})`)), "START_ABORTED"));
    };
    signal.addEventListener("abort", abort, { signal: over.signal });
    readiness.wait(program, over.signal, (latest) => (obstacle = latest)).then(resolve, reject);
    void program.exited.then((exit) => reject(toStartError(command, exit)));
    if (signal.aborted) abort();
  }).finally(() => over.abort());
}

async function untilAttached(
  command: string,
  program: Program,
  attaching: Promise<unknown>,
  signal: AbortSignal,
): Promise<unknown> {
  const wait: Readiness["wait"] = async (_program, _signal, report) => {
    report("attach has not resolved");
    await attaching;
  };
  await untilReady(command, program, { wait }, signal);
  return await attaching;
}

function toStartError(command: string, { kind, reason, code = "0", details }: ChildExit): Error {
  const error = new Error(`${command} ended before it was ready: ${reason}`);
  return Object.assign(error, { code: codeOfStart(kind === "dependencyDown", code), details });
}

function nodeFor(context: StartContext, shared: SharedOptions): Node {
  const { path, transport, clock, random, booted } = context;
  const rules = { acceptJoining: false, onFailed: "end", shutdownTimeoutMs: REPORT_MS } as const;
  // The supervisor logs all that there is to say about the program.
  const node = createNode({ logger: "silent", ...shared, path, transport, clock, random, ...rules });
  booted([node.boot]);
  return node;
}

function bind(program: Program, node: Node): StartedChild {
  let nodeExit: ChildExit | null = null;
  const nodeEnded = node.ended.then((reason) => {
    nodeExit = exitOfEnd(reason, { failure: null });
    // After any other end of the node, the supervisor's deadline applies.
    if (gaveWay(nodeExit)) return program.kill();
    return program.streams === null ? program.stop() : program.endInput(EXIT_WAIT_MAX_MS);
  });
  const exited = program.exited.then(async (exit) => {
    // The node ended first, and the program only followed it.
    if (nodeExit !== null) return exit.kind === "shutdown" || gaveWay(nodeExit) ? nodeExit : exit;
    await endNode(node, exit);
    await nodeEnded;
    return exit;
  });
  const stop = (timeoutMs: number): void =>
    program.streams === null ? program.stop() : stopAttached(program, node, timeoutMs);
  return { exited, stop, kill: () => program.kill() };
}

/** Ends a program that fails its health check, and resolves with that failure. Resolves with null at any other end. */
async function watchHealth(
  health: HealthCheck,
  program: Program,
  node: Node,
  context: InnerStartContext,
): Promise<ChildExit | null> {
  const failure = await untilUnhealthy(health, program.ending, () => context.healthChecked?.("passed"));
  if (failure === null) return null;
  context.healthChecked?.("failed");
  // The node tells the watchers of its path. In an outage of the transport, it cannot tell the supervisor.
  node.fail(failure.reason, { code: failure.code });
  if (context.failed === undefined) program.kill();
  else context.failed(failure);
  return failure;
}

/** Ends the node as the program has ended, so that watchers of its path learn the cause. */
async function endNode(node: Node, { kind, reason, code = "0", details }: ChildExit): Promise<void> {
  if (kind === "shutdown") return node.shutdownTree({ reason });
  // A short program may exit before the parent has heard that it was ready.
  await node.until("SYNCHRONIZED", { timeoutMs: REPORT_MS }).catch(() => {});
  await nextIteration();
  if (kind !== "normal") node.fail(reason, { dependencyDown: kind === "dependencyDown", code, details });
  // A node that has not reached its parent yet cannot fail.
  if (node.state !== "FAILED") await node.stop({ reason });
}
