/** Sample rows for the tests of the actors' storage. */
import type { DeadLetter, StoredActor, StoredMessage } from "../../../src/actors/state/state.js";

export const COMMITTED = { status: "committed" } as const;
export const FENCED = { status: "fenced" } as const;

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

export function actor(id: string, fields: Partial<StoredActor> = {}): StoredActor {
  return {
    id,
    status: "active",
    version: "1",
    revision: 1,
    states: ["unpaid"],
    tags: [],
    index: {},
    note: null,
    wakeAtMs: null,
    expiresAtMs: null,
    createdAtMs: 1_800_000_000_000,
    updatedAtMs: 1_800_000_000_001,
    format: "test/1",
    snapshot: bytes(`snapshot of ${id}`),
    ...fields,
  };
}

export function message(box: StoredMessage["box"], queue: string, sequence: number): StoredMessage {
  return { box, queue, sequence, data: bytes(`${queue} ${sequence}`) };
}

export function deadLetter(key: string, atMs: number): DeadLetter {
  return { key, id: "nobody", reason: "no such actor", data: bytes(key), atMs, expiresAtMs: atMs + 1_000 };
}

export const idsOf = (rows: readonly { readonly id: string }[]): string[] => rows.map(({ id }) => id);
