/**
 * Notes an incident for each live actor that a crash has ended: the first of a kind at once, and later ones summed up.
 * One bad deploy can end thousands, which would push all other failures out of the list.
 */
import { shortened, textOf } from "../../base/mishaps.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { type GivenUpActor, givenUpText } from "../../inspection/given-up-actor.js";
import type { NodeParts } from "../../tree/node/node-parts.js";
import { incidentLog } from "../../inspection/operating/incidents.js";

interface Unnoted {
  readonly latest: GivenUpActor;
  readonly cause: string;
  readonly others: number;
}

const INTERVAL_MS = 10_000;

/** By node, and then by kind. A kind has an entry for `INTERVAL_MS` after each of its incidents. */
const waiting = new WeakMap<NodeCore, Map<string, Unnoted | null>>();

export function noteGivenUp(core: NodeCore, { kind, id }: GivenUpActor, thrown: unknown): void {
  const byKind = waiting.get(core) ?? new Map<string, Unnoted | null>();
  waiting.set(core, byKind);
  const former = byKind.get(kind);
  const others = former ? former.others + 1 : 0;
  byKind.set(kind, { latest: { kind, id }, cause: shortened(textOf(thrown)), others });
  if (former === undefined) flush(core, byKind, kind);
}

function flush(core: NodeCore, byKind: Map<string, Unnoted | null>, kind: string): void {
  const unnoted = byKind.get(kind);
  byKind.delete(kind);
  if (!unnoted || core.isOver) return;
  const { latest, others, cause } = unnoted;
  const node = core.owner as NodeParts | null;
  if (node !== null) incidentLog.need(node).note("failure", core.path, givenUpText(latest, others, cause));
  byKind.set(kind, null);
  core.wait(() => flush(core, byKind, kind), INTERVAL_MS);
}
