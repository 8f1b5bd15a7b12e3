/**
 * The entries of actors' histories, as a storage takes and returns them.
 *
 * An id can be deleted and created again, and revisions then start again. So an entry belongs to an incarnation, which is
 * one actor from its creation to its deletion.
 */

export interface StoredEntry {
  readonly id: string;
  readonly incarnation: string;
  readonly revision: number;
  readonly atMs: number;
  readonly source: string;
  readonly version: string;
  /** JSON. */
  readonly value: string;
  /** JSON. */
  readonly event: string;
  /** The event as a payload, if its JSON has lost something, such as the type of a date. */
  readonly exactEvent: Uint8Array | null;
  readonly omitted: string | null;
  /** Absent if the step had no event that could be ignored, or if 0.4.0 wrote the entry. */
  readonly isHandled?: boolean;
  /** The size of `value`, `event` and `exactEvent` together. */
  readonly bytes: number;
}

/** The part of a commit that changes histories. */
export interface HistoryChanges {
  /** The ids whose stored entries are removed, of all incarnations. This comes first. */
  readonly deletions: readonly string[];
  /** In the order of their steps. An entry replaces a stored one with the same id, incarnation and revision. */
  readonly entries: readonly StoredEntry[];
}

export interface EntryQuery {
  readonly id: string;
  readonly incarnation: string;
  /** Only entries with a higher revision. */
  readonly after: number;
  readonly limit: number;
  /** The page ends with the entry whose `bytes` bring the total to this size. */
  readonly bytesMax: number;
}
