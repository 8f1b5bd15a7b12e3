/** Where checkpoints are kept: in the root's backlog if it has one, and otherwise in its store. */

/** The creation time tells a task from an earlier one with its id. */
export interface CheckpointOwner {
  readonly id: string;
  readonly createdMs: number;
}

export interface EncodedValue {
  readonly value: Uint8Array;
  /** Says where the value has `Buffer`s and errors. Null if it has none. */
  readonly marks: Uint8Array | null;
}

export interface Checkpoint extends EncodedValue {
  readonly name: string;
}

export interface StoredCheckpoint extends Checkpoint {
  /** Grows with the time of the write. */
  readonly position: number;
}

export interface NewCheckpoint extends Checkpoint {
  /** Unique among the writes of all attempts at the task. */
  readonly writeId: string;
}

export interface OwnerPage {
  readonly owners: readonly CheckpointOwner[];
  /** Where the next page begins, or null if nothing is stored behind the requested position. */
  readonly next: string | null;
}

/** Repeats a request while the storage is down. */
export type Retry = <Value>(request: () => Promise<Value>) => Promise<Value>;

export interface CheckpointStorage {
  read(owner: CheckpointOwner): Promise<readonly StoredCheckpoint[]>;
  /** Returns the first value that was stored under the name (CKP1). @throws StoreFullError */
  add(owner: CheckpointOwner, checkpoint: NewCheckpoint, retry: Retry): Promise<StoredCheckpoint>;
  /** Returns the names, oldest first. */
  names(owner: CheckpointOwner): Promise<readonly string[]>;
  remove(owner: CheckpointOwner): Promise<void>;
  ownersWithId(id: string): Promise<readonly CheckpointOwner[]>;
  /** Lists owners for the sweep. It may leave out tasks that certainly still need their checkpoints. */
  owners(after: string | null): Promise<OwnerPage>;
  isOutage(error: unknown): boolean;
}

export function checkpointOwner(id: string, createdMs: number): CheckpointOwner {
  return { id, createdMs: Math.floor(createdMs) };
}
