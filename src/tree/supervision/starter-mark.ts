/**
 * How a program knows that `workerThread` or `childProcess` started it. Others open a channel to what they start, too: process
 * managers, test runners, `node --watch`, tsx. They never say what is to run, and a program would wait for that for ever.
 */
import { isMainThread, workerData } from "node:worker_threads";
import { propertyOf } from "../../base/mishaps.js";

/** The id of the process that forked this one. What a child starts itself inherits the variable, but has another parent. */
const VARIABLE = "FRACTAL_TREE_PARENT_PID";

/** `workerData.mark` of a thread: nobody inherits that. */
export const THREAD_MARK = "fractal-tree child";

/** Variables for a process that is to be forked from this one. */
export function processMark(): Readonly<Record<string, string>> {
  return { [VARIABLE]: String(process.pid) };
}

export function hasStarterMark(): boolean {
  return isMainThread ? process.env[VARIABLE] === String(process.ppid) : propertyOf(workerData, "mark") === THREAD_MARK;
}
