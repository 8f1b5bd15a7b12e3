/** Connects user code to the standard input and output of an `executable`, as an Erlang port does. */
import { setTimeout as sleep } from "node:timers/promises";
import { guardedController } from "../base/guarded-signal.js";
import { type Logger, loggerFrom } from "../base/logging/logger.js";
import { codeOf, propertyOf, textOf, withCode } from "../base/mishaps.js";
import { redactSecrets } from "../base/secrets.js";
import type { Program, ProgramStreams } from "../processes/program.js";
import type { AttachContext } from "./attach-context.js";
import type { Node } from "../node-api/node.js";

/** The shares of a stop's time for the calls in flight, and then for the program to exit at the end of its input. */
const CALLS_SHARE = 3 / 4;
const EXIT_SHARE = 1 / 8;
export const EXIT_WAIT_MAX_MS = 2_000;

/** Resolves with what `attach` returns. Its error gets the end of the program's standard error, which often has the cause. */
export async function attachTo(
  program: Program,
  node: Node,
  attach: (context: AttachContext) => unknown,
): Promise<unknown> {
  const { name } = program.info;
  const ended = guardedController(`the attach of ${node.path}`);
  void program.exited.then(({ reason }) => ended.abort(new Error(redactSecrets(`${name} has ended: ${reason}`))));
  void endOutputAfterCalls(program, node);
  try {
    return await attach({ ...(program.streams as ProgramStreams), node, signal: ended.signal });
  } catch (cause) {
    const message = program.withStderr(`cannot attach to ${name}: ${textOf(cause)}`);
    throw withCode(new Error(redactSecrets(message), { cause }), codeOf(cause));
  }
}

/** The node's end fails the calls in flight. A node that drains may wait for them instead, so the wait is bounded. */
async function endOutputAfterCalls(program: Program, node: Node): Promise<void> {
  await program.exited;
  await Promise.race([node.ended, sleep(EXIT_WAIT_MAX_MS, undefined, { ref: false })]);
  program.streams?.stdout.end();
}

/** Lets the calls in flight finish, closes the program's input, and signals the program if it does not exit. */
export function stopAttached(program: Program, node: Node, timeoutMs: number): void {
  program.beginStop();
  void node.shutdownTree({ timeoutMs: Math.max(1, Math.floor(timeoutMs * CALLS_SHARE)), reason: "supervisor" });
  void node.ended.then(() => program.endInput(Math.min(EXIT_WAIT_MAX_MS, timeoutMs * EXIT_SHARE)));
}

/** Passes on only the lines about the user's handlers, because the supervisor logs all others about the program. */
export function handlersLogger(parent: Logger): Logger {
  return loggerFrom((level) => (fields, message) => {
    if (String(propertyOf(fields, "event")).startsWith("handler.")) parent[level](fields, message);
  });
}
