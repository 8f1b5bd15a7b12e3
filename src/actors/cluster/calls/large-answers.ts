/**
 * Carries an answer that is larger than one message in parts. The host holds the encoded answer, and the caller fetches
 * the rest under the same operation, so that the same permissions apply. The call itself is not repeated: a repeated
 * event would be answered as a duplicate.
 */
import { propertyOf } from "../../../base/mishaps.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import { isUint } from "../../../tree/protocol/fields.js";
import { decodePayload, encodePayload } from "../../../tree/protocol/payloads/payload.js";
import { randomId } from "../../../base/time/clock.js";
import type { AnswerPart, HostOperation, PartRequest, Reply } from "../messages.js";
import type { Attempt, AttemptOptions, Router } from "./router.js";

/** An answer up to this size travels as it is. It fits into the smallest message that a transport may have. */
const PLAIN_BYTES_MAX = 2_048;
const PART_BYTES_MAX = 524_288;
/** Beyond this, a host takes no calls from other processes until they have fetched their answers. */
const HELD_BYTES_MAX = 67_108_864;
/** How long a host holds an answer after a request for one of its parts, in milliseconds. */
const HOLD_MS = 10_000;

interface Held {
  readonly operation: HostOperation;
  readonly bytes: Uint8Array;
  readonly cancelExpiry: () => void;
}

/** The answers of one kind's host that their callers have not fetched completely. */
export class HeldAnswers {
  readonly #core: NodeCore;
  readonly #held = new Map<string, Held>();
  #bytes = 0;

  constructor(core: NodeCore) {
    this.#core = core;
  }

  get isFull(): boolean {
    return this.#bytes >= HELD_BYTES_MAX;
  }

  /** Replaces a large answer by its first part. */
  firstPart(operation: HostOperation, reply: Reply<unknown>): Reply<unknown> {
    if (!("value" in reply)) return reply;
    const bytes = encodedOrNull(reply.value);
    if (bytes === null || bytes.length <= PLAIN_BYTES_MAX) return reply;
    return { value: this.#part(randomId(this.#core.options.random, 16), operation, bytes, 0) };
  }

  /** Answers null if the answer is no longer held. */
  nextPart(operation: HostOperation, { partOf, offset }: PartRequest): Reply<AnswerPart | null> {
    const held = this.#held.get(partOf);
    if (held?.operation !== operation || !isUint(offset)) return { value: null };
    this.#drop(partOf, held);
    return { value: this.#part(partOf, operation, held.bytes, offset) };
  }

  #part(partOf: string, operation: HostOperation, bytes: Uint8Array, offset: number): AnswerPart {
    const end = offset + Math.min(PART_BYTES_MAX, Math.floor(this.#core.maxBodyBytes() / 2));
    if (end < bytes.length) {
      const held: Held = { operation, bytes, cancelExpiry: this.#core.wait(() => this.#drop(partOf, held), HOLD_MS) };
      this.#held.set(partOf, held);
      this.#bytes += bytes.length;
    }
    return { partOf, totalBytes: bytes.length, data: bytes.subarray(offset, end) };
  }

  #drop(partOf: string, { bytes, cancelExpiry }: Held): void {
    cancelExpiry();
    this.#held.delete(partOf);
    this.#bytes -= bytes.length;
  }
}

/** The node reports an answer that cannot be sent, as it does for any handler. */
function encodedOrNull(answer: unknown): Uint8Array | null {
  try {
    return encodePayload(answer, "result");
  } catch {
    return null;
  }
}

export function isPartRequest(input: object): input is PartRequest {
  return "partOf" in input;
}

/** As `router.attempt`, for an answer of any size. If a part is lost, the attempt counts as unanswered. */
export function attemptInParts<Value>(
  router: Router,
  shard: number,
  operation: HostOperation,
  input: object,
  options?: AttemptOptions,
): Promise<Attempt<Value>> {
  const host = router.ownerOf(shard);
  return router.attempt<Value | AnswerPart>(shard, operation, input, options).then((attempt) => {
    if (!("value" in attempt) || !isPart(attempt.value)) return attempt as Attempt<Value>;
    return joinParts<Value>({ router, shard, operation, host, signal: options?.signal }, attempt.value);
  });
}

interface Source {
  readonly router: Router;
  readonly shard: number;
  readonly operation: HostOperation;
  /** The path of the host that holds the answer. */
  readonly host: string | null;
  readonly signal: AbortSignal | undefined;
}

async function joinParts<Value>(source: Source, { partOf, totalBytes, data }: AnswerPart): Promise<Attempt<Value>> {
  const parts = [data];
  for (let offset = data.length; offset < totalBytes;) {
    const part = await fetchPart(source, { partOf, offset });
    if (part === null) return { mayHaveBegun: true };
    parts.push(part.data);
    offset += part.data.length;
  }
  return { value: decodePayload(parts.length === 1 ? data : Buffer.concat(parts), "result") as Value };
}

/** Returns null if the host no longer has the answer, or cannot be reached while it would hold it. */
async function fetchPart(source: Source, request: PartRequest): Promise<AnswerPart | null> {
  const { router, shard, operation, host, signal = router.ended } = source;
  const untilMs = router.clock.now() + HOLD_MS;
  while (router.ownerOf(shard) === host && router.clock.now() < untilMs && !signal.aborted) {
    // An error of this request must not be taken for the outcome of the call, which has been applied.
    const attempt = await router.attempt(shard, operation, request, { signal }).catch(() => ({ value: null }));
    if ("value" in attempt) return isPart(attempt.value) ? attempt.value : null;
    await router.backOff(shard);
  }
  return null;
}

function isPart(value: unknown): value is AnswerPart {
  return typeof propertyOf(value, "partOf") === "string";
}
