/** Why nobody in the tree can run a task, whatever is free. */
import type { Board, Kind } from "../board.js";
import { type Demand, isAble, isAnyAble } from "../crew.js";
import { describeNeed, missingLabel } from "../limits/fitting.js";
import { awaitedLink } from "../links/outages.js";
import { explainMissingLink } from "../links/unknown-sites.js";
import type { TaskRefusal } from "../refusals.js";

type Wanted = Omit<Demand, "avoids">;

/** Null if somebody can, or a link can once it is back. */
export function findObstacle(board: Board, wanted: Wanted): TaskRefusal | null {
  if (wanted.worker !== null) return ofNamed(board, wanted.worker, wanted);
  if (isAnyAble(board, wanted, null) || awaitedLink(board, wanted) !== undefined) return null;
  const { type, needs, cost } = wanted;
  const kinds = Array.from(board.entries(`able ${type}`), ([id]) => board.get("kinds", id) as Kind);
  if (kinds.length === 0) {
    const message = explainMissingLink(board, wanted) ?? `no worker in the tree handles ${type}: register one`;
    return { code: "NO_HANDLER", message, details: { type } };
  }
  const fitting = kinds.filter(({ capabilities }) => missingLabel(capabilities, needs) === null);
  if (fitting.length === 0) return ofNeeds(board, kinds, wanted);
  const slots = fitting.reduce((most, kind) => Math.max(most, kind.slots), 0);
  const message = `it takes ${cost} slots, and the workers for ${type} have ${slots} at most`;
  return { code: "NOT_ABLE", message, details: { cost, slots } };
}

function ofNeeds(board: Board, kinds: readonly Kind[], { type, needs }: Wanted): TaskRefusal {
  const missing = new Set(kinds.map(({ capabilities }) => missingLabel(capabilities, needs)));
  const lacking = Object.entries(needs).filter(([label]) => missing.has(label));
  if (lacking.length === 0)
    return { code: "UNKNOWN_CAPABILITY", message: `only sites handle ${type}: create it with needs: { site: PATH }` };
  const told = lacking.map(([label, need]) => describeNeed(label, need)).join(", ");
  const lacksOnlySite = lacking.length === 1 && missing.has("site");
  const ofLink = lacksOnlySite ? explainMissingLink(board, { type, needs }) : undefined;
  const message = ofLink ?? `no worker for ${type} has ${told}: start one that has, or update its capabilities`;
  return { code: "UNKNOWN_CAPABILITY", message, details: { needs: Object.fromEntries(lacking) } };
}

function ofNamed(board: Board, id: string, wanted: Wanted): TaskRefusal | null {
  const worker = board.worker(id);
  if (worker === undefined) return { code: "UNKNOWN_WORKER", message: `worker ${id} is no longer registered` };
  return isAble(worker, wanted) ? null : { code: "NOT_ABLE", message: `worker ${id} cannot run it any more` };
}
