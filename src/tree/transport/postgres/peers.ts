/** The other transports of the tree, and the subjects that each has subscribed to. */

/** A peer is forgotten after so many of this process's own heartbeats, so a stall of this process does not count. */
const SILENT_BEATS_MAX = 8;

export class Peers {
  readonly #peers = new Map<string, { readonly patterns: Set<string>; silentBeats: number }>();

  /** Notes that a peer has sent something. Returns true if it was unknown. */
  heard(id: string): boolean {
    const peer = this.#peers.get(id);
    if (peer === undefined) this.#peers.set(id, { patterns: new Set(), silentBeats: 0 });
    else peer.silentBeats = 0;
    return peer === undefined;
  }

  subscribed(id: string, pattern: string): void {
    this.#peers.get(id)?.patterns.add(pattern);
  }

  unsubscribed(id: string, pattern: string): void {
    this.#peers.get(id)?.patterns.delete(pattern);
  }

  replace(id: string, patterns: readonly string[]): void {
    this.#peers.set(id, { patterns: new Set(patterns), silentBeats: 0 });
  }

  forget(id: string): void {
    this.#peers.delete(id);
  }

  /** Call it at each heartbeat of this process. */
  age(): void {
    for (const [id, peer] of this.#peers) if (++peer.silentBeats > SILENT_BEATS_MAX) this.#peers.delete(id);
  }

  /** The ids of the peers that have subscribed to one of these patterns. */
  wanting(patterns: readonly string[]): string[] {
    const ids: string[] = [];
    for (const [id, peer] of this.#peers) if (patterns.some((pattern) => peer.patterns.has(pattern))) ids.push(id);
    return ids;
  }
}
