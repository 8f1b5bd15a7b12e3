/**
 * Fits the answers to reads into what their clients can take: see `Read`.
 *
 * An answer that exceeds a message is kept encoded while its client fetches the parts, so all parts show one moment.
 */
import { bytesOfData } from "../../machines/state/plain-data.js";
import { encodePayload } from "../tree/protocol/payloads/payload.js";
import type { Outcome, Read, ReadAnswer } from "../coordination/host/host-contract.js";

interface Kept {
  readonly bytes: Uint8Array;
  readonly caller: string | null;
}

/** Beyond this total, the least recently used answers are dropped, and their clients ask again. */
const KEPT_BYTES_MAX = 134_217_728;

const PART_BYTES_MIN = 1_024;

const DROPPED: Outcome = { status: "refused", refusal: { code: "ANSWER_GONE", message: "send the read again" } };

export class ReadAnswers {
  readonly #term: number;
  readonly #kept = new Map<string, Kept>();
  #keptBytes = 0;
  #count = 0;

  constructor(term: number) {
    this.#term = term;
  }

  fit(outcome: Outcome, { answerBytesMax, partBytes }: Read, caller: string | null): ReadAnswer {
    if (answerBytesMax === undefined && partBytes === undefined) return outcome;
    const bytes = bytesOfData(outcome);
    if (bytes > (answerBytesMax ?? Infinity)) return { status: "large", bytes };
    if (partBytes === undefined) return { ...outcome, bytes };
    const kept = { bytes: encodePayload(outcome, "answer"), caller };
    return this.#partOf(`${this.#term}.${++this.#count}`, kept, 0, partBytes);
  }

  /** Answers a read of the service `PARTS`. */
  next({ request, partBytes = 0 }: Read, caller: string | null): ReadAnswer {
    const { id, offset } = request as { readonly id: string; readonly offset: number };
    const kept = this.#kept.get(id);
    if (kept?.caller !== caller) return DROPPED;
    this.#drop(id, kept);
    return this.#partOf(id, kept, offset, partBytes);
  }

  #partOf(id: string, kept: Kept, offset: number, partBytes: number): ReadAnswer {
    const end = offset + Math.max(partBytes, PART_BYTES_MIN);
    if (end < kept.bytes.length) this.#keep(id, kept);
    return { status: "part", id, totalBytes: kept.bytes.length, part: kept.bytes.slice(offset, end) };
  }

  #keep(id: string, kept: Kept): void {
    for (const [oldId, old] of this.#kept) {
      if (this.#keptBytes + kept.bytes.length <= KEPT_BYTES_MAX) break;
      this.#drop(oldId, old);
    }
    this.#kept.set(id, kept);
    this.#keptBytes += kept.bytes.length;
  }

  #drop(id: string, kept: Kept): void {
    this.#kept.delete(id);
    this.#keptBytes -= kept.bytes.length;
  }
}
