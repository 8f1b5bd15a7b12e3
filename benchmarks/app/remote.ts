/** Calls the methods of an object in another process. Every call has a time limit, so that no part hangs the others. */
import { unshareArguments } from "../../test/support/servers/containers.js";
import { within } from "../../test/support/within.js";
import { answerParent, forkProgram, type Program, reportToParent } from "../harness/child-process.js";

export const PATIENCE_MS = 45_000;

/** Disposing of it kills the process. */
export type Remote<Methods> = Methods & AsyncDisposable;

interface Call {
  readonly method: string;
  readonly args: readonly unknown[];
}

/** Forks a program that calls `serveParent`. Make one call at a time. */
export async function forkRemote<Methods>(module: URL, input: object, isInContainer = false): Promise<Remote<Methods>> {
  return await remoteOf<Methods>(isInContainer ? forkInContainer(module, input) : forkProgram(module, input));
}

/** Waits until a program that has just been forked calls `serveParent`. */
export async function remoteOf<Methods>(program: Program): Promise<Remote<Methods>> {
  try {
    const { methods } = (await within(PATIENCE_MS, "a start", program.message())) as { methods: readonly string[] };
    const callOf =
      (method: string) =>
      async (...args: readonly unknown[]): Promise<unknown> =>
        ((await within(PATIENCE_MS, method, program.ask({ method, args }))) as { value: unknown }).value;
    const calls = Object.fromEntries(methods.map((method) => [method, callOf(method)])) as Methods;
    return { ...calls, [Symbol.asyncDispose]: () => program.kill() };
  } catch (error) {
    await program.kill();
    throw error;
  }
}

function forkInContainer(module: URL, input: object): Program {
  const flags = unshareArguments(["--pid", "--fork", "--mount-proc", "--kill-child"]);
  if (flags === null) throw new Error("this measurement needs Linux, and the right to create a process namespace");
  return forkProgram(module, input, [...flags, process.execPath], "unshare");
}

/** A method that rejects ends this process, which rejects the parent's call. */
export function serveParent(methods: object): void {
  answerParent(async (question) => {
    const { method, args } = question as Call;
    return { value: (await Reflect.apply(Reflect.get(methods, method) as () => unknown, methods, args)) as unknown };
  });
  reportToParent({ methods: Object.keys(methods) });
}
