/** Calls that handlers make through their contexts: who is told to have made them, and until when they run. */
import type { HandlerContext } from "../../tree/node/options/commands.js";
import type { Span } from "./process.js";
import type { SentInput, SimulatedTree } from "./simulated-tree.js";

/** Checks each handler of the tree. */
export function watchChains(tree: SimulatedTree): void {
  tree.handled.push((moment, input, context) => {
    if (moment === "begins") checkCaller(tree, input, context);
    else checkSpan(tree, input, context);
  });
}

/** Parents on the way tell who calls, and are never wrong. */
function checkCaller({ journal }: SimulatedTree, { value, by }: SentInput, { caller, path }: HandlerContext): void {
  if (caller !== by) journal.violated("true-caller", `${path} is told that ${caller} made call ${value}: ${by} did`);
}

/** Timers of many hops, and clocks that run apart. */
const CHAIN_SLACK_MS = 100;

/** What follows from a call is told to stop soon after that is over, unless a fault keeps the word back. */
function checkSpan(tree: SimulatedTree, { value, span }: SentInput, { signal, path }: HandlerContext): void {
  const [atMs, untilMs] = span;
  const { heartbeat } = tree.plan.options;
  const mostMs = untilMs + (untilMs - atMs) * tree.plan.drift + (heartbeat?.maxMs ?? 0) + CHAIN_SLACK_MS;
  if (signal.aborted || tree.nowMs <= mostMs || isTroubled(tree, [atMs, tree.nowMs])) return;
  tree.journal.violated("ends-with-caller", `${path} works on ${value}, which was over at ${untilMs}`);
}

function isTroubled(tree: SimulatedTree, [fromMs, untilMs]: Span): boolean {
  const overlaps = ([start, end]: Span): boolean => start < untilMs && end > fromMs;
  const isHit = ({ pauses, cutOffs }: SimulatedTree["processes"][number]): boolean =>
    pauses.some(overlaps) || cutOffs.some(overlaps);
  return tree.cutOffs.some(overlaps) || tree.processes.some(isHit);
}
