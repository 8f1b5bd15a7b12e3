/** Where an application's replicas stand: `<root>.replicas.<id>`. Rules can trust a path, because parents fill it in. */
import { parentPath, rootOf } from "./path.js";

/** The id of the root's one pool. */
export const REPLICAS = "replicas";

/** Whether the path is that of a replica itself, and not of a node below one. */
export function isReplicaPath(path: string | null): boolean {
  return path !== null && parentPath(path) === `${rootOf(path)}.${REPLICAS}`;
}
