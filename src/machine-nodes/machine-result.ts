/** Prepares the output of a machine that has finished, for its node's farewell. */
import { textOf } from "../base/mishaps.js";
import type { MachineResult } from "../tree/protocol/machine-events.js";
import { encodeKept } from "../tree/protocol/payloads/payload.js";
import { asPlainData } from "../statechart/plain-context.js";
import type { NodeCore } from "../tree/node/core/core.js";

/** A larger result could outlast the farewell on a slow line, so it goes only to a parent that follows its children. */
const SMALL_BYTES_MAX = 4_096;

/** Returns an encoded `MachineResult`. It lacks the output if that cannot be sent, or is large and not wanted. */
export function encodeResult(
  core: NodeCore,
  output: unknown,
  { isWanted }: { readonly isWanted: boolean },
): Uint8Array {
  try {
    const result: MachineResult = { output: asPlainData(output) };
    const bytes = core.fitting(encodeKept(result, "result"));
    if (isWanted || bytes.length <= SMALL_BYTES_MAX) return bytes;
  } catch (error) {
    const message = `the parent's machine gets "done" without the output: ${textOf(error)}`;
    if (isWanted) core.log.warn({ event: "machine.outputLeftOut", path: core.path }, message);
  }
  return encodeKept({}, "result");
}
