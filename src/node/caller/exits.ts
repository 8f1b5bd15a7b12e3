/** Tells the ancestors of a supervisor which nodes have certainly ended: whatever they held at a service there is free at once. */
import { contract, operation } from "../options/contract.js";
import type { Caller } from "./caller.js";

/** Served by a node that keeps something for nodes below; a supervisor tells the nearest one. */
export const exits = contract("ft-exits", 1, {
  /** Nothing can act any more that lived where the nodes with these boot ids did. */
  ended: operation<{ readonly boots: readonly string[] }, void>(),
});

/** Afterwards only the silence of those nodes tells of their end, milliseconds. */
const TELL_MS = 10_000;

/** `requests`: how many came from that child. A child that never asked for anything above it holds nothing there, and costs no message. */
export function tellExit(caller: Caller, boots: readonly string[], requests: number): void {
  if (requests === 0 || boots.length === 0) return;
  const options = { timeoutMs: TELL_MS, idempotent: true, urgent: true, onOverload: "wait" } as const;
  caller.request(exits.ended.command, { boots }, options).catch(() => {});
}
