/**
 * Sends what one attempt emits to the stream of the actor that waits for it. Nothing is stored, and the root is not
 * involved. One batch is in flight at a time. A chunk that is lost keeps its offset, so that readers see the gap.
 */
import type { AnyEventObject } from "xstate";
import type { TaskActor } from "../../../machines/tasks/requests.js";
import { atMost, sleep } from "../../base/async/sleep.js";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf, toError } from "../../base/mishaps.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";
import { encodeKept } from "../../tree/protocol/payloads/payload.js";

export interface ChunkBatch {
  readonly actorId: string;
  readonly taskId: string;
  /** The attempt's fencing token. */
  readonly token: number;
  /** The offset of the first chunk. */
  readonly offset: number;
  /** Encoded events. An empty one stands for a chunk that could not be sent. */
  readonly chunks: readonly Uint8Array[];
}

/** Repeats a batch until the actor's host answers or the signal aborts. Resolves with whether the actor wants more. */
export type ChunkDelivery = (node: Endpoint, kind: string, batch: ChunkBatch, signal: AbortSignal) => Promise<boolean>;

let deliver: ChunkDelivery | undefined;

/** Tasks cannot import actors, so the layer above both provides the delivery. It is the same for every node. */
export function provideChunkDelivery(delivery: ChunkDelivery): void {
  deliver = delivery;
}

/** On PostgreSQL each batch costs two statements. */
const GAP_MS = 50;
const FLUSH_MS = 2_000;
const BATCH_BYTES_MAX = 262_144;
const QUEUED_BYTES_MAX = 4_194_304;
/** Room for a batch's other fields, and for each chunk's header. */
const BATCH_REST_BYTES = 2_048;
const CHUNK_HEADER_BYTES = 5;
const LOST = new Uint8Array(0);

export class ChunkSender {
  readonly #node: Endpoint;
  readonly #kind: string;
  readonly #attempt: Pick<ChunkBatch, "actorId" | "taskId" | "token">;
  readonly #stopped = new AbortController();
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #offset = 0;
  #nextBatchAtMs = -Infinity;
  #sending: Promise<void> | null = null;
  #hasLogged = false;

  constructor(node: Endpoint, actor: TaskActor, taskId: string, token: number) {
    this.#node = node;
    this.#kind = actor.kind;
    this.#attempt = { actorId: actor.id, taskId, token };
  }

  /** Never throws. */
  add(event: AnyEventObject): void {
    if (this.#stopped.signal.aborted) return;
    const chunk = this.#encode(event);
    this.#queue.push(chunk);
    this.#queuedBytes += chunk.length + CHUNK_HEADER_BYTES;
    while (this.#queuedBytes > QUEUED_BYTES_MAX) this.#takeBatch();
    this.#sending ??= Promise.resolve().then(() => this.#sendAll());
  }

  /** Waits until the queued chunks have arrived, for two seconds at most, and stops. */
  async finish(): Promise<void> {
    if (this.#sending !== null) await atMost(this.#node.clock, FLUSH_MS, this.#sending);
    this.stop();
  }

  /** Drops the queued chunks, and all later ones. */
  stop(): void {
    this.#stopped.abort();
    this.#queue.length = 0;
  }

  get #messageBytesMax(): number {
    return Math.min(coreOf(this.#node)?.maxBodyBytes() ?? 0, QUEUED_BYTES_MAX) - BATCH_REST_BYTES;
  }

  #encode(event: AnyEventObject): Uint8Array {
    try {
      if (typeof propertyOf(event, "type") !== "string") throw new TypeError("a chunk must be an object with a type");
      const chunk = encodeKept(event, "chunk");
      if (chunk.length <= this.#messageBytesMax) return chunk;
      throw new InvalidOptionError("chunk", chunk.length, `at most ${this.#messageBytesMax} bytes`);
    } catch (error) {
      this.#logOnce(error);
      return LOST;
    }
  }

  #takeBatch(): ChunkBatch {
    const bytesMax = Math.min(BATCH_BYTES_MAX, this.#messageBytesMax);
    const offset = this.#offset;
    let bytes = 0;
    for (const { length } of this.#queue) {
      if (bytes > 0 && bytes + length > bytesMax) break;
      bytes += length + CHUNK_HEADER_BYTES;
      this.#offset++;
    }
    this.#queuedBytes -= bytes;
    return { ...this.#attempt, offset, chunks: this.#queue.splice(0, this.#offset - offset) };
  }

  async #sendAll(): Promise<void> {
    const { clock } = this.#node;
    const { signal } = this.#stopped;
    while (this.#queue.length > 0) {
      const waitMs = Math.ceil(this.#nextBatchAtMs - clock.now());
      if (waitMs > 0) await sleep(clock, waitMs, signal);
      if (signal.aborted) break;
      this.#nextBatchAtMs = clock.now() + GAP_MS;
      try {
        const isWanted = await deliver?.(this.#node, this.#kind, this.#takeBatch(), signal);
        if (isWanted !== true) this.stop();
      } catch (error) {
        if (!signal.aborted) this.#logOnce(error);
      }
    }
    this.#sending = null;
  }

  #logOnce(error: unknown): void {
    if (this.#hasLogged) return;
    this.#hasLogged = true;
    const { actorId: id, taskId: task } = this.#attempt;
    const err = toError(error);
    coreOf(this.#node)?.log.warn(
      { event: "task.chunksLost", path: this.#node.path, task, actor: { kind: this.#kind, id }, err },
      `task ${task} has emitted a chunk that cannot be sent to its actor's readers: ${err.message}`,
    );
  }
}
