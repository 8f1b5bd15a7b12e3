/**
 * Running sums over a node's children. Without them, each change of one child would scan all of its siblings.
 *
 * A link's _share_ is what it adds to the sums. The link keeps the share that was last counted, so that it can be taken
 * out again after the link has changed.
 */
import type { LinkState } from "../../../../machines/node/link.js";

/** What the sums need of a child's link. */
interface SummedLink {
  readonly state: LinkState;
  readonly report: { readonly nodes: number; readonly available: number } | null;
  readonly listed: boolean;
  readonly isOpen: boolean;
  readonly isAttached: boolean;
  readonly isLocal: boolean;
  readonly isRemote: boolean;
  readonly isAutonomous: boolean;
  share: Readonly<Sums>;
}

export interface Sums {
  /** Children with a session. */
  open: number;
  /** Children with a session that run in another thread. */
  distant: number;
  declared: number;
  /** Declared children that the node does not start, with a session. */
  remoteOpen: number;
  /** Declared children that last reported children of their own. */
  supervisors: number;
  /** The nodes of the children's subtrees, as last reported. */
  nodes: number;
  /** The available nodes of the subtrees that are attached. */
  available: number;
}

export const NO_SUMS: Readonly<Sums> = Object.freeze({
  open: 0,
  distant: 0,
  declared: 0,
  remoteOpen: 0,
  supervisors: 0,
  nodes: 0,
  available: 0,
});

/** What a child claims must not make our own report unreadable. */
export const REPORTED_NODES_MAX: number = 2 ** 31;

export function shareOf(link: SummedLink): Readonly<Sums> {
  const { isOpen, listed, report } = link;
  const hasSubtree = report !== null && (link.state !== "left" || link.isAutonomous);
  return {
    open: Number(isOpen),
    distant: Number(isOpen && !link.isLocal),
    declared: Number(listed),
    remoteOpen: Number(isOpen && link.isRemote),
    supervisors: Number(listed && report !== null && report.nodes > 1),
    nodes: hasSubtree ? Math.min(REPORTED_NODES_MAX, report.nodes) : 0,
    available: hasSubtree && link.isAttached ? Math.min(REPORTED_NODES_MAX, report.available) : 0,
  };
}

/** Replaces the link's share in `sums`. */
export function replaceShare(sums: Sums, link: SummedLink, share: Readonly<Sums>): void {
  const old = link.share;
  sums.open += share.open - old.open;
  sums.distant += share.distant - old.distant;
  sums.declared += share.declared - old.declared;
  sums.remoteOpen += share.remoteOpen - old.remoteOpen;
  sums.supervisors += share.supervisors - old.supervisors;
  sums.nodes += share.nodes - old.nodes;
  sums.available += share.available - old.available;
  link.share = share;
}
