/**
 * Tells whoever started this thread or process which nodes were made in it: when it has exited, they are certainly gone.
 *
 * BT1. A node is told in the turn in which it is made: it can hold nothing before somebody has answered it.
 * BT2. A thread ends with its process: the nodes of both are told.
 */
import { hasStarterMark } from "./starter-mark.js";
import { inMicrotask } from "../../base/microtask.js";

type Tell = (boots: readonly string[]) => void;

/** Elsewhere nobody is to be told. */
const isStarted = hasStarterMark();

/** The boot ids of the nodes in the running threads that this thread has started. */
export const threadBoots: Set<string> = new Set();

let tell: Tell | null = null;
let untold: string[] = [];

/** Nodes with these boot ids were made in this thread, or in one that it started (BT2). */
export function noteBoots(boots: readonly string[]): void {
  if (!isStarted) return;
  if (untold.length === 0) inMicrotask(tellUntold); // BT1
  for (const boot of boots) untold.push(boot);
}

/** There is a channel to the starter now. */
export function tellBootsTo(starter: Tell): void {
  tell = starter;
  tellUntold();
}

function tellUntold(): void {
  if (tell === null || untold.length === 0) return;
  const boots = untold;
  untold = [];
  tell(boots);
}
