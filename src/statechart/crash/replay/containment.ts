/**
 * Keeps a step of the proof from harming its process. The step runs on a copy that lacks things, and at a date that
 * stands still. So a loop may never end there, and a promise may reject that nobody handles, although neither did for real.
 */
import v8 from "node:v8";
import { type Context, createContext, Script } from "node:vm";

/** Only `vm` can interrupt synchronous code. Made at the first crash. */
let runner: { readonly script: Script; readonly context: Context } | undefined;

/** An interrupted `run` skips its `finally` blocks. @throws what `run` throws, or an error after `timeoutMs` */
export function contained<Result>(run: () => Result, timeoutMs: number): Result {
  const promises: Promise<unknown>[] = [];
  const stopWatching = watchPromises((promise) => void promises.push(promise));
  try {
    return interruptible(run, timeoutMs);
  } finally {
    stopWatching();
    for (const promise of promises) void Promise.prototype.then.call(promise, undefined, ignore);
  }
}

function interruptible<Result>(run: () => Result, timeoutMs: number): Result {
  runner ??= { script: new Script("run()"), context: createContext({}) };
  const { script, context } = runner;
  context["run"] = run;
  try {
    return script.runInContext(context, { timeout: Math.ceil(timeoutMs), displayErrors: false }) as Result;
  } finally {
    context["run"] = undefined;
  }
}

/** Returns the function that stops it. */
function watchPromises(onNew: (promise: Promise<unknown>) => void): () => void {
  try {
    return v8.promiseHooks.onInit(onNew) as () => void;
  } catch {
    // Only Node.js has these hooks.
    return ignore;
  }
}

function ignore(): void {}
