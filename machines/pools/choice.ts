/**
 * Which member of a pool gets a call.
 *
 * PC1. A call without a key goes to the member with the fewest unanswered calls; equals take turns.
 * PC2. A call with a key goes to the member whose id weighs most with that key (rendezvous hashing, Thaler and Ravishankar
 *      1998). When a member comes or goes, only its own keys move.
 */

/** What the choice needs to know of a member. */
export interface Choosable {
  /** `hashOf` its id. */
  readonly hash: number;
  /** Calls that it was given and has not answered, or whose handlers still run after a timeout or a cancellation. */
  readonly load: number;
}

/** The place of the least loaded member, looked for from the place `turn` on; -1 if none has a load below `loadMax`. */
export function leastLoaded(members: readonly Choosable[], turn: number, loadMax: number): number {
  let best = -1;
  let least = loadMax;
  for (let step = 0; step < members.length && least > 0; step++) {
    const place = (turn + step) % members.length; // PC1
    const { load } = members[place] as Choosable;
    if (load >= least) continue;
    best = place;
    least = load;
  }
  return best;
}

/** The member to which a key belongs; undefined if there is none. */
export function ownerOf<Member extends Choosable>(members: readonly Member[], key: string): Member | undefined {
  const keyHash = hashOf(key);
  let owner: Member | undefined;
  let most = -1;
  for (const member of members) {
    const weight = mixed(keyHash ^ member.hash); // PC2
    if (weight <= most) continue;
    owner = member;
    most = weight;
  }
  return owner;
}

/** FNV-1a over UTF-16 code units, mixed: ids and keys often differ in their last character only. */
export function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return mixed(hash) | 0;
}

/** MurmurHash3's finalizer: each bit of the value changes half of the result's. */
function mixed(value: number): number {
  const once = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return (twice ^ (twice >>> 16)) >>> 0;
}
