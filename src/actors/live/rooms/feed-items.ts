/** What a replica's feed tells the other replicas that use rooms. Each item is one change of a watch session. */
import { decodePayload, encodePayload } from "../../../tree/protocol/payloads/payload.js";
import type { Result } from "../messages.js";

export { ROOMS_KIND } from "../../directory/live-protocol.js";

export interface Membership {
  /** The kind and the room's name, as `keyOf` joins them. */
  readonly room: string;
  readonly id: string;
  readonly startedAtMs: number;
  readonly meta: Uint8Array;
}

export interface Broadcast {
  readonly type: "broadcast";
  readonly room: string;
  readonly event: Uint8Array;
  readonly except: string | null;
}

/** A feed begins with pages of members and one `listed`. An orderly stop ends it as the end of an actor ends a watch. */
export type FeedItem =
  | { readonly type: "page"; readonly members: readonly Membership[] }
  | { readonly type: "listed"; readonly hasBroadcast: boolean }
  | { readonly type: "join"; readonly member: Membership }
  | { readonly type: "leave"; readonly room: string; readonly id: string }
  | Broadcast;

const FIELD_NAMES_BYTES = 64;

/** An item may wait for a follower, so its bytes are a copy that keeps no larger buffer alive. */
export function encodeItem(item: FeedItem): Result {
  return { view: new Uint8Array(encodePayload(item, "item")) };
}

export function decodeItem(bytes: Uint8Array): FeedItem {
  return decodePayload(bytes, "item") as FeedItem;
}

export function membershipBytes({ room, id, meta }: Membership): number {
  return FIELD_NAMES_BYTES + Buffer.byteLength(room) + Buffer.byteLength(id) + meta.length;
}

export function* pagesOf(all: Iterable<Membership>, pageBytes: number): Iterable<FeedItem> {
  let members: Membership[] = [];
  let bytes = 0;
  for (const member of all) {
    members.push(member);
    bytes += membershipBytes(member);
    if (bytes < pageBytes) continue;
    yield { type: "page", members };
    members = [];
    bytes = 0;
  }
  if (members.length > 0) yield { type: "page", members };
}
