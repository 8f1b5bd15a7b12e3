/** Makes the id of an ask, which is the only permission that its reply needs. */
import { randomUUID } from "node:crypto";
import type { NodeCore } from "../../tree/node/core/core.js";
import { machineProbes } from "../machine-probes.js";

/** By the transport of a generated test. */
const counts = new WeakMap<object, number>();

/** A generated test counts its asks, so that its paths can be repeated. `core` is undefined in a replay. */
export function newAskId(core: NodeCore | undefined): string {
  const transport = core?.options.transport;
  if (transport === undefined || !machineProbes.has(transport)) return randomUUID();
  const count = (counts.get(transport) ?? 0) + 1;
  counts.set(transport, count);
  return String(count);
}
