/** What a lock and a key of the store are for one process alone. */
import type { Model } from "./check.js";

export type LockOperation =
  | { readonly type: "acquire"; readonly by: string; readonly mode: "read" | "write"; readonly token: number }
  /** Given back, or lost with its lease. */
  | { readonly type: "release"; readonly by: string };

export interface LockState {
  /** Who has it. */
  readonly holders: readonly string[];
  readonly mode: "read" | "write";
  /** The latest that was granted. */
  readonly token: number;
}

/** One holder that writes, or any number that read; each grant has a greater token. */
export const lockModel: Model<LockState, LockOperation> = {
  initial: { holders: [], mode: "read", token: 0 },
  step: (state, operation) => {
    const { holders, token } = state;
    if (operation.type === "release") {
      const isHolder = holders.includes(operation.by);
      return isHolder ? { ...state, holders: holders.filter((each) => each !== operation.by) } : null;
    }
    const { by, mode } = operation;
    const isFree = holders.length === 0 || (state.mode === "read" && mode === "read");
    return isFree && operation.token > token
      ? { holders: [...holders, by].toSorted(), mode, token: operation.token }
      : null;
  },
};

export type KeyOperation =
  /** `value` null for a key that is not there. */
  | { readonly type: "get"; readonly value: unknown; readonly version: number }
  /** `version` null if nobody knows its results. */
  | { readonly type: "put"; readonly value: unknown; readonly version: number | null }
  | { readonly type: "delete"; readonly wasThere: boolean | null }
  /** Writes `to` if the value is `from`, in one step. */
  | { readonly type: "change"; readonly from: unknown; readonly to: unknown };

export interface KeyState {
  /** Null for none. */
  readonly value: unknown;
  /** Counts the writes since the key was created; 0 if it is not there. */
  readonly version: number;
}

const NO_KEY: KeyState = { value: null, version: 0 };

/** A value that counts its versions. Values are texts or numbers. */
export const keyModel: Model<KeyState, KeyOperation> = {
  initial: NO_KEY,
  step: (state, operation) => {
    const isThere = state.version > 0;
    const version = state.version + 1;
    if (operation.type === "get")
      return operation.value === state.value && operation.version === state.version ? state : null;
    if (operation.type === "put")
      return (operation.version ?? version) === version ? { value: operation.value, version } : null;
    if (operation.type === "delete") return (operation.wasThere ?? isThere) === isThere ? NO_KEY : null;
    return operation.from === state.value ? { value: operation.to, version } : null;
  },
};
