/**
 * Checkpoints in the root's store, format 1. `TASK` is the hash of a task's id, a slash, and its creation time.
 *
 * - `owners/TASK` names the task for the sweep. Every write renews it, so no other key exists without it.
 * - `data/TASK/head/NAME` has a checkpoint's name, and its value or the keys of its pieces. The first head wins (CKP1).
 * - `data/TASK/piece/WRITE/N` has a part of a large value. Pieces are written before their head, and removed after it.
 *
 * Heads and pieces are binary, so the store erases their history when they are deleted.
 */
import { createHash } from "node:crypto";
import { CHECKPOINTS_PREFIX } from "../../../machines/store/ledger.js";
import type { StoreAnswer, StoreRequest, StoreVersion } from "../../../machines/store/requests.js";
import { WrongStateError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { decodePayload, encodeKept } from "../../tree/protocol/payload.js";
import { invalidCheckpoint } from "./checkpoints.js";
import type { CheckpointOwner, CheckpointStorage, NewCheckpoint, OwnerPage, Retry } from "./storage.js";

const OWNERS = `${CHECKPOINTS_PREFIX}1/owners/`;
const DATA = `${CHECKPOINTS_PREFIX}1/data/`;
const PIECE_BYTES = 49_152;
const PAGE_KEYS = 500;

/** Both methods resolve with the store's answer, and throw its rejection. */
export interface StorePort {
  read(request: StoreRequest): Promise<unknown>;
  write(request: StoreRequest): Promise<unknown>;
}

type AnswerOf<Type extends StoreAnswer["type"]> = Extract<StoreAnswer, { readonly type: Type }>;

type Head =
  | { readonly name: string; readonly value: Uint8Array }
  | { readonly name: string; readonly pieces: readonly string[] };

export class StoreCheckpoints implements CheckpointStorage {
  readonly #store: StorePort;

  constructor(store: StorePort) {
    this.#store = store;
  }

  async read(owner: CheckpointOwner): Promise<Map<string, Uint8Array>> {
    const values = new Map<string, Uint8Array>();
    for (const head of await this.#heads(owner)) values.set(head.name, await this.#valueOf(head));
    return values;
  }

  async add(owner: CheckpointOwner, { name, value, writeId }: NewCheckpoint, retry: Retry): Promise<Uint8Array> {
    const folder = folderOf(owner);
    const headKey = `${folder}head/${hashOf(name)}`;
    const parts = split(`${folder}piece/${writeId}/`, value);
    const pieces = [...parts.keys()];
    const head = encodeKept((pieces.length === 0 ? { name, value } : { name, pieces }) satisfies Head, "checkpoint");
    try {
      for (const [key, part] of parts) await retry(() => this.#create(owner, key, part));
      if (await retry(() => this.#create(owner, headKey, head))) return value;
    } catch (error) {
      if (codeOf(error) !== "REQUEST_REFUSED") throw error;
      await retry(() => this.#delete(pieces));
      throw invalidCheckpoint(name, textOf(error));
    }
    const first = decodeHead(await retry(() => this.#bytesAt(headKey)));
    // A repeated request finds its own head.
    if ("pieces" in first && first.pieces[0] === pieces[0]) return value;
    await retry(() => this.#delete(pieces));
    return await retry(() => this.#valueOf(first));
  }

  async names(owner: CheckpointOwner): Promise<readonly string[]> {
    return (await this.#heads(owner)).map(({ name }) => name);
  }

  async remove(owner: CheckpointOwner): Promise<void> {
    const key = OWNERS + pathOf(owner);
    for (let entry = await this.#get(key); entry !== null; entry = await this.#get(key)) {
      for await (const page of this.#pages(folderOf(owner))) await this.#delete(page.map((each) => each.key));
      const compare = [{ key, revision: entry.revision }];
      if (await this.#transact({ compare, success: [{ type: "delete", key }] })) return;
    }
  }

  async ownersWithId(id: string): Promise<readonly CheckpointOwner[]> {
    return (await this.#list(`${OWNERS}${hashOf(id)}/`)).map(ownerIn);
  }

  async owners(after: string | null): Promise<OwnerPage> {
    const { entries } = await this.#page(OWNERS, after);
    return { owners: entries.map(ownerIn), next: entries.at(-1)?.key ?? null };
  }

  isOutage(error: unknown): boolean {
    return codeOf(error) === "LEASE_LOST";
  }

  /** Returns false if the key exists. */
  #create(owner: CheckpointOwner, key: string, value: Uint8Array): Promise<boolean> {
    const renewal = { type: "put", key: OWNERS + pathOf(owner), value: owner } as const;
    return this.#transact({ compare: [{ key, exists: false }], success: [renewal, { type: "put", key, value }] });
  }

  async #transact(parts: Omit<Extract<StoreRequest, { compare: unknown }>, "type" | "failure">): Promise<boolean> {
    const answer = await this.#store.write({ type: "store.transaction", ...parts, failure: [] });
    return (answer as AnswerOf<"store.decided">).succeeded;
  }

  async #delete(keys: readonly string[]): Promise<void> {
    await Promise.all(keys.map((key) => this.#store.write({ type: "store.delete", key })));
  }

  async #heads(owner: CheckpointOwner): Promise<readonly Head[]> {
    const entries = await this.#list(`${folderOf(owner)}head/`);
    const oldestFirst = entries.toSorted((one, other) => one.revision - other.revision);
    return oldestFirst.map(({ value }) => decodeHead(value as Uint8Array));
  }

  async #valueOf(head: Head): Promise<Uint8Array> {
    if ("value" in head) return head.value;
    return Buffer.concat(await Promise.all(head.pieces.map((key) => this.#bytesAt(key))));
  }

  async #bytesAt(key: string): Promise<Uint8Array> {
    const entry = await this.#get(key);
    if (entry === null) throw new WrongStateError(`a checkpoint cannot be read, because the key ${key} was deleted`);
    return entry.value as Uint8Array;
  }

  async #get(key: string): Promise<StoreVersion | null> {
    return ((await this.#store.read({ type: "store.get", key })) as AnswerOf<"store.got">).entry;
  }

  async #list(prefix: string): Promise<readonly StoreVersion[]> {
    const entries: StoreVersion[] = [];
    for await (const page of this.#pages(prefix)) entries.push(...page);
    return entries;
  }

  async *#pages(prefix: string): AsyncIterable<readonly StoreVersion[]> {
    let after: string | null = null;
    do {
      const page = await this.#page(prefix, after);
      yield page.entries;
      after = page.next;
    } while (after !== null);
  }

  async #page(prefix: string, after: string | null): Promise<AnswerOf<"store.listed">> {
    const answer = await this.#store.read({ type: "store.list", prefix, after, limit: PAGE_KEYS });
    return answer as AnswerOf<"store.listed">;
  }
}

/** Returns the pieces by their keys, or none for a value that fits into its head. */
function split(prefix: string, value: Uint8Array): ReadonlyMap<string, Uint8Array> {
  const pieces = new Map<string, Uint8Array>();
  if (value.length <= PIECE_BYTES) return pieces;
  for (let start = 0; start < value.length; start += PIECE_BYTES)
    pieces.set(`${prefix}${pieces.size}`, value.subarray(start, start + PIECE_BYTES));
  return pieces;
}

function decodeHead(bytes: Uint8Array): Head {
  return decodePayload(bytes, "checkpoint") as Head;
}

function ownerIn({ value }: StoreVersion): CheckpointOwner {
  return value as CheckpointOwner;
}

function folderOf(owner: CheckpointOwner): string {
  return `${DATA}${pathOf(owner)}/`;
}

function pathOf({ id, createdMs }: CheckpointOwner): string {
  return `${hashOf(id)}/${createdMs}`;
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, 22);
}
