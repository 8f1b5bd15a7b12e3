/** The public types of `resumeMany`, `deleteMany` and `migrateAll`. */

/** The pace and the limits of a call that changes many actors. */
export interface ActorBulkOptions {
  /** How many actors are changed at once. @default 32 */
  readonly concurrency?: number;
  /** How many actors are taken up in a second. `Infinity` turns the limit off. @default 1_000 */
  readonly perSecondMax?: number;
  /** Called after each actor. `total` is how many matched at the start, or have been taken up if those are more. */
  readonly onProgress?: ((progress: ActorBulkResult & { readonly total: number }) => void) | undefined;
  /** The limit for each actor and each query, not for the whole call. @default the node's `commandTimeoutMs` */
  readonly timeoutMs?: number;
  /** Ends the call, which then rejects with the signal's reason. Changes that are in flight may still take effect. */
  readonly signal?: AbortSignal;
}

/** What a bulk call has done. */
export interface ActorBulkResult {
  /** How many actors it has changed. */
  readonly count: number;
  /** How many no longer matched when their turn came. */
  readonly skipped: number;
  /** How many could not be changed, or gave no answer. */
  readonly failed: number;
  /** The first 100 of the failed actors, each with the `code` of its error. */
  readonly failures: readonly { readonly id: string; readonly code: string; readonly reason: string }[];
}
