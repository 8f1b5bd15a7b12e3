/** Finds the nodes behind a singleton's alias, such as `shop.feed`. Only replicas resolve aliases, and operators' calls never do. */
import type { TreeRow } from "../../inspection/view/tree-view.js";
import { lastToken, pathBelow, splitTarget } from "../../tree/protocol/path.js";
import type { Source } from "./source.js";

export interface SingletonAlias {
  /** The real path of the singleton, or of the node below it. Null while no replica runs the singleton. */
  readonly path: string | null;
  /** The singleton in each replica that declares it. */
  readonly rows: readonly TreeRow[];
}

/** A singleton is a child of a member of one of the root's pools. */
const SINGLETON_DEPTH = 3;

/** Returns null if the path is no alias. A real child of the root has precedence. */
export async function findAlias({ endpoint, root, within }: Source, path: string): Promise<SingletonAlias | null> {
  const target = pathBelow(root, path) ?? "";
  if (target === "") return null;
  const { childId } = splitTarget(target);
  const all = await endpoint.tree(root, { ...within, depth: SINGLETON_DEPTH });
  if (all.some((row) => row.path === `${root}.${childId}`)) return null;
  const rows = all.filter((row) => row.singleton !== undefined && lastToken(row.path) === childId);
  if (rows.length === 0) return null;
  // During a move, a replica that has fallen silent may still be listed as active.
  const active = rows.filter(({ singleton }) => singleton === "active");
  const leader = active.find(({ link, unseen }) => link === "alive" && unseen === "") ?? active[0];
  return { path: leader === undefined ? null : leader.path + target.slice(childId.length), rows };
}
