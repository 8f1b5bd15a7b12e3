/** What workers do for the machine. Each chore may be done twice, and is with one worker until it is done (WG6). */
import type { Desk, StreamName } from "./desk.js";
import type { Chore } from "./requests.js";

export interface GivenChore {
  readonly chore: Chore;
  /** Null while no worker can do it. */
  readonly lease: string | null;
}

export function choreOf(desk: Desk, id: string | null): GivenChore | undefined {
  return desk.get("chores", id ?? "") as GivenChore | undefined;
}

/** Returns its id, which is also that of the task if it is to create one. */
export function addChore(desk: Desk, chore: Chore): string {
  const id = `workstream.${desk.facts.token()}`;
  give(desk, id, { chore, lease: workerFor(desk, chore) });
  return id;
}

/** A stream's task that has not begun is cancelled. */
export function withdrawTask(desk: Desk, name: StreamName): void {
  const { task } = desk.stream(name);
  const given = choreOf(desk, task);
  desk.changeStream(name, { task: null });
  if (task === null || given?.chore.kind !== "run") return;
  const chore = { ...given.chore, isVoid: true };
  give(desk, task, { chore, lease: given.lease ?? workerFor(desk, chore) });
}

/** A worker comes, changes its types, or leaves with none. */
export function attend(desk: Desk, lease: string, types: readonly string[]): void {
  const isLeaving = types.length === 0;
  if (isLeaving && desk.get("workers", lease) === undefined) return;
  desk.set("workers", lease, isLeaving ? undefined : types);
  handOut(desk);
}

/** Finds workers for the chores that have none. */
export function handOut(desk: Desk): void {
  for (const [id, { chore, lease: holder }] of desk.rows<GivenChore>("chores")) {
    if (holder !== null && desk.get("workers", holder) !== undefined) continue;
    if (desk.putsOff("chores")) return;
    const next = workerFor(desk, chore);
    if (next !== holder) give(desk, id, { chore, lease: next });
  }
}

function give(desk: Desk, id: string, given: GivenChore): void {
  desk.set("chores", id, given);
  if (given.lease !== null) desk.tell(given.lease, { type: "chore.given", id, chore: given.chore });
}

/** Whoever has just asked is known to be alive; of the others, the one that came last is the most likely to be. */
function workerFor(desk: Desk, chore: Chore): string | null {
  // Only workers of the group's own streams are known to see its target.
  const needed =
    chore.kind === "merge" || chore.kind === "tidy" ? new Set(desk.streams(chore.group).map(({ type }) => type)) : null;
  const isAble = (types: readonly string[] = []): boolean => types.some((type) => needed?.has(type) ?? true);
  if (isAble(desk.get("workers", desk.asker.lease) as readonly string[] | undefined)) return desk.asker.lease;
  return desk.rows<readonly string[]>("workers").findLast(([, types]) => isAble(types))?.[0] ?? null;
}
