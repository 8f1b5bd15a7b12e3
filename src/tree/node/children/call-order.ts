/**
 * Keeps a user's call behind the documents that its node has published, or that its machine's latest step implies.
 *
 * Both functions send what is due, and return the version for which the call must wait at the child, or 0 if it need not
 * wait. Call them just before the call leaves. The library's own calls read no document, and never wait.
 */
import type { CallContent } from "../../calls/call-entry.js";
import { isLibraryCall } from "../../protocol/direct.js";
import type { NodeCore } from "../core/core.js";

/** The part of a `ChildLink` that decides the way of a call. */
interface OrderedLink {
  readonly id: string;
  readonly pool: object | null;
}

/** The part of `ChildDocuments` that knows what each child has. */
export interface DocumentOrder<Link> {
  readonly version: number;
  orderCall(link: Link): number;
  orderCallToPool(link: Link): number;
  orderBroadcast(links: readonly Link[]): number | null;
}

export interface OrderingParent<Link> {
  readonly core: NodeCore;
  /** Null before the node's first document. */
  readonly documents: DocumentOrder<Link> | null;
}

/** A call that asks for the latest version itself waits for it in any case. */
export type OrderedCall = Pick<CallContent, "name" | "minSyncVersion">;

export function orderCall<Link extends OrderedLink>(
  parent: OrderingParent<Link>,
  link: Link,
  { name, minSyncVersion }: OrderedCall,
): number {
  const { machine } = parent.core;
  if ((parent.documents === null && machine?.hasDocument !== true) || isLibraryCall(name)) return 0;
  machine?.updateDocuments([link]);
  const { documents } = parent;
  if (documents === null || minSyncVersion >= documents.version) return 0;
  return link.pool === null ? documents.orderCall(link) : documents.orderCallToPool(link);
}

/** Returns null if each child needs a call of its own. */
export function orderBroadcast<Link extends OrderedLink>(
  parent: OrderingParent<Link>,
  links: readonly Link[],
  { name, minSyncVersion }: OrderedCall,
): number | null {
  if (isLibraryCall(name)) return 0;
  parent.core.machine?.updateDocuments(links);
  const { documents } = parent;
  return documents === null || minSyncVersion >= documents.version ? 0 : documents.orderBroadcast(links);
}
