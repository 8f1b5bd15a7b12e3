/** Encodes the views of a node's machine as callers get them. Each view is encoded once, and its bytes are sent. */
import { PayloadTooLargeError } from "../../base/errors.js";
import { textOf } from "../../base/mishaps.js";
import { EncodedResult } from "../../tree/protocol/payloads/encoded-result.js";
import { Writer } from "../../tree/protocol/writer.js";
import { encodePlainView } from "../../statechart/view-encoding.js";
import type { MachineView } from "../../statechart/view.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { ResolvedMachine } from "../../node-api/machine-options.js";
import type { FollowAnswer } from "./operations.js";

/** Why a view cannot be sent. It is no `Error`, whose stack may keep the context alive. */
export interface Unsendable {
  readonly problem: string;
  readonly isTooLarge: boolean;
}

export type EncodedView = Uint8Array | Unsendable;

/** Room for what surrounds the views in an answer. */
const ENVELOPE_BYTES = 128;

const writer = new Writer();

/** The most that the views of one answer may take. */
export function roomBytesOf(core: NodeCore): number {
  return core.maxBodyBytes() - ENVELOPE_BYTES;
}

export function encodeView(core: NodeCore, { publicContext }: ResolvedMachine, view: MachineView): EncodedView {
  const bytesMax = roomBytesOf(core);
  try {
    const bytes = encodePlainView(publicContext === null ? view : { ...view, context: publicContext(view.context) });
    if (bytes.length <= bytesMax) return bytes;
    return { problem: new PayloadTooLargeError(bytes.length, bytesMax).message, isTooLarge: true };
  } catch (error) {
    return { problem: textOf(error), isTooLarge: false };
  }
}

/** Returns a `FollowAnswer` with these views. */
export function encodeFollowAnswer(
  { boot, after, isSupervised }: Omit<FollowAnswer, "views">,
  views: readonly Uint8Array[],
): EncodedResult {
  const opened = writer.openMap();
  writer.text("boot");
  writer.text(boot);
  writer.text("after");
  writer.number(after);
  writer.text("views");
  writer.list(views.length);
  for (const view of views) writer.raw(view);
  writer.text("isSupervised");
  writer.bool(isSupervised === true);
  writer.closeMap(opened, 4);
  return new EncodedResult(writer.take());
}
