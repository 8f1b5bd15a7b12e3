/**
 * Sends a client's read-only requests through its flow window.
 *
 * The size of an answer is unknown in advance. A read therefore reserves an estimate and tells the host, which returns
 * only the size of a larger answer; the read then reserves that size and asks again. An answer that exceeds a message
 * is fetched in parts.
 */
import { bytesOfData } from "../../../machines/state/plain-data.js";
import { codeOf } from "../../base/mishaps.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import { type Asked, type Outcome, PARTS, type Read, type ReadAnswer } from "../host/host-contract.js";
import type { FlowWindow } from "./flow-window.js";
import { type HostCalls, TOO_LARGE } from "./host-calls.js";

/** About what a call takes besides its answer. */
const ENVELOPE_BYTES = 100;
const ESTIMATE_MIN_BYTES = 512;
/** The estimate keeps this share after each answer, and at least `HEADROOM` times that answer's size. */
const ESTIMATE_DECAY = 0.9;
const HEADROOM = 1.25;

/** Parts start at the larger size and shrink until they pass every hop. */
const PART_MAX_BYTES = 262_144;
const PART_MIN_BYTES = 4_096;

type Part = Extract<ReadAnswer, { readonly status: "part" }>;

export class Reads {
  readonly #calls: HostCalls;
  readonly #window: FlowWindow;
  #estimateBytes = ESTIMATE_MIN_BYTES;

  constructor(calls: HostCalls, window: FlowWindow) {
    this.#calls = calls;
    this.#window = window;
  }

  async ask(asked: Asked, signal: AbortSignal): Promise<Outcome> {
    for (let bytes = this.#estimateBytes; ;) {
      const permit = this.#window.tryAcquire(bytes) ?? (await this.#window.acquire(bytes, signal));
      let carriedBytes = ENVELOPE_BYTES;
      try {
        const answer = await this.#whole(permit.isAlone ? asked : { ...asked, answerBytesMax: bytes }, signal);
        const needed = Math.ceil((answer.bytes ?? 0) * HEADROOM);
        this.#estimateBytes = Math.max(ESTIMATE_MIN_BYTES, Math.ceil(this.#estimateBytes * ESTIMATE_DECAY), needed);
        if (answer.status !== "large") {
          carriedBytes += answer.bytes ?? bytesOfData(answer);
          return answer;
        }
        bytes = needed;
      } finally {
        this.#window.release(permit, carriedBytes);
      }
    }
  }

  async #whole(read: Read, signal: AbortSignal): Promise<Exclude<ReadAnswer, Part>> {
    for (let asked = read; ;) {
      try {
        const answer = await this.#send(asked, signal);
        const whole = answer.status === "part" ? await this.#assemble(answer, signal) : answer;
        if (whole !== null) return whole;
      } catch (error) {
        const partBytes = asked.partBytes === undefined ? PART_MAX_BYTES : asked.partBytes / 4;
        if (!TOO_LARGE.has(codeOf(error)) || partBytes < PART_MIN_BYTES) throw error;
        asked = { ...read, partBytes };
      }
    }
  }

  /** Returns null if the host no longer has the answer, as after a change of root. */
  async #assemble(first: Part, signal: AbortSignal): Promise<Outcome | null> {
    const { id, totalBytes, part } = first;
    const whole = new Uint8Array(totalBytes);
    whole.set(part);
    for (let offset = part.length; offset < totalBytes; offset += part.length) {
      const next = await this.#send({ service: PARTS, request: { id, offset }, partBytes: part.length }, signal);
      if (next.status !== "part") return null;
      whole.set(next.part, offset);
    }
    return decodePayload(whole, "answer") as Outcome;
  }

  async #send(read: Read, signal: AbortSignal): Promise<ReadAnswer> {
    return (await this.#calls.untilAnswered(this.#calls.contract.ask, () => read, { signal })).answer;
  }
}
