/**
 * Finds the nodes that run a user's machine. A node that is down does not say what it serves, so a list that went by the
 * rows alone would lose a machine just when it has crashed.
 */
import { MACHINE_DETAIL } from "../../machine-nodes/views/operations.js";
import type { TreeRow } from "../../inspection/view/tree-view.js";
import { FRESH_WITH_CRASH } from "./crashes.js";
import { briefly } from "./in-time.js";
import type { Source } from "./source.js";
import { runsMachine } from "./words.js";

const DOWN_ASKED_MAX = 100;
/** The parent of a node that is down answers at once if it has the evidence of a crash. Otherwise the call may wait. */
const EVIDENCE_MS = 1_000;

/** Sorted. */
export async function machinePathsIn(source: Source, rows: readonly TreeRow[]): Promise<string[]> {
  const down = rows.filter((row) => !isKnownMachine(row) && row.problem !== "" && row.serves.length === 0);
  const asked = down.slice(0, DOWN_ASKED_MAX);
  const answers = await Promise.all(asked.map(({ path }) => hasMachine(briefly(source), path)));
  const machines = [...rows.filter(isKnownMachine), ...asked.filter((_, place) => answers[place])];
  return machines.map(({ path }) => path).toSorted();
}

function isKnownMachine(row: TreeRow): boolean {
  return runsMachine(row) || row.machineState !== undefined;
}

function hasMachine({ endpoint, within }: Source, path: string): Promise<boolean> {
  const options = { ...within, timeoutMs: Math.min(within.timeoutMs, EVIDENCE_MS) };
  return endpoint.call(path, MACHINE_DETAIL, { ...FRESH_WITH_CRASH, isBrief: true }, options).then(
    (detail) => detail !== null,
    () => false,
  );
}
