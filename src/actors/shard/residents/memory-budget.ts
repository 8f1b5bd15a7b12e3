/**
 * Counts the bytes that a shard holds in uncommitted steps and in idle actors. The shards of one node share the limits.
 *
 * Work that can wait (loads, messages, an actor's further inputs) waits while `isFull`. It waits only for a commit of its
 * own shard, which needs no other shard, so the wait cannot be part of a cycle.
 */
import type { Change } from "../steps/steps.js";

interface NodeBytes {
  uncommitted: number;
  idle: number;
}

const NODE_UNCOMMITTED_BYTES_MAX = 16_777_216;
/** What a shard may hold however busy the node's other shards are. */
const SHARD_RESERVE_BYTES = 262_144;
/** What a step takes in memory besides its snapshot and messages, roughly. */
const STEP_BYTES = 512;

const nodes = new WeakMap<object, NodeBytes>();

export class MemoryBudget {
  readonly #node: NodeBytes;
  readonly #stepsMax: number;
  readonly #idleBytesMax: number;
  #steps = 0;
  #uncommitted = 0;
  #idle = 0;
  #isReleased = false;

  constructor(node: object | undefined, stepsMax: number, idleBytesMax: number) {
    this.#node = (node && nodes.get(node)) ?? { uncommitted: 0, idle: 0 };
    if (node !== undefined) nodes.set(node, this.#node);
    this.#stepsMax = stepsMax;
    this.#idleBytesMax = idleBytesMax;
  }

  get isFull(): boolean {
    if (this.#steps >= this.#stepsMax) return true;
    return this.#uncommitted > SHARD_RESERVE_BYTES && this.#node.uncommitted > NODE_UNCOMMITTED_BYTES_MAX;
  }

  get hasTooManyIdle(): boolean {
    return this.#node.idle > this.#idleBytesMax;
  }

  /** Both numbers are negative for steps that were committed or rolled back. */
  countSteps(steps: number, bytes: number): void {
    if (this.#isReleased) return;
    this.#steps += steps;
    this.#uncommitted += bytes;
    this.#node.uncommitted += bytes;
  }

  countIdle(bytes: number): void {
    if (this.#isReleased) return;
    this.#idle += bytes;
    this.#node.idle += bytes;
  }

  /** Gives everything back to the node. Call it when the shard has ended. */
  release(): void {
    this.countSteps(-this.#steps, -this.#uncommitted);
    this.countIdle(-this.#idle);
    this.#isReleased = true;
  }
}

export function bytesOfStep({ record, messages, deadLetters, input, entry }: Change): number {
  let bytes = STEP_BYTES + (record?.snapshot.length ?? 0) + (entry?.bytes ?? 0);
  if (input?.type === "message") bytes += input.data.length;
  if (messages !== undefined) for (const { data } of messages) bytes += data.length + STEP_BYTES;
  if (deadLetters !== undefined) for (const { data } of deadLetters) bytes += data.length;
  return bytes;
}
