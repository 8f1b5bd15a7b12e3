/** Sends a sample event to the machine under test. */
import type { AnyEventObject } from "xstate";
import { codeOf } from "../../base/mishaps.js";
import { machineHostOf } from "../../tree/node/machine/host.js";
import { machineAt } from "../../tree/node/machine/machine-at.js";
import type { Node } from "../../tree/node/node.js";
import { MACHINE_SEND, ONE_WAY, type OneWayAnswer } from "../../tree/protocol/machine-events.js";

const REJECTED_FOR_ITS_VIEW: ReadonlySet<string> = new Set(["ACTOR_NOT_STORABLE", "ACTOR_TOO_LARGE"]);

/**
 * A sample may stand for the event of another machine, which makes no view. So the view must be sendable only if
 * `publicContext` shows that callers read it.
 *
 * @throws why the machine has rejected the event
 */
export async function sendSample(node: Node, event: AnyEventObject): Promise<void> {
  try {
    await machineAt(node, node.path).send(event);
  } catch (error) {
    if (machineHostOf(node)?.spec.publicContext) throw error;
    if (REJECTED_FOR_ITS_VIEW.has(codeOf(error))) return await sendOneWay(node, event);
    // This code says that the event was processed.
    if (codeOf(error) !== "MACHINE_VIEW_NOT_SENDABLE") throw error;
  }
}

async function sendOneWay(node: Node, event: AnyEventObject): Promise<void> {
  const meta = { [ONE_WAY]: "" };
  const answer = await node.call<OneWayAnswer | undefined>(node.path, MACHINE_SEND, event, { meta });
  const [, why] = answer?.rejected?.[0] ?? [];
  if (why !== undefined) throw new Error(why);
}
