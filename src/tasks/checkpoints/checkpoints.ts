/**
 * The rules of `checkpoint` within one attempt: names, sizes, and when `work` may run.
 *
 * CKP1. Every attempt gets the first value that was stored under a name.
 * CKP2. Once the attempt is aborted or over, no work starts. What returns then may be partial, and is not stored.
 */
import { exceedsBytes } from "../../../machines/state/value-size.js";
import { textOf } from "../../base/mishaps.js";
import { callable } from "../../base/option-checks.js";
import { HandlerError } from "../../tree/node/options/handler-error.js";
import { decodePayload, encodeKept } from "../../tree/protocol/payload.js";
import { limitKey } from "../task-names.js";
import { packResult } from "../client/task-values.js";

const VALUE_BYTES_MAX = 4_194_304;
const TASK_BYTES_MAX = 33_554_432;
const SIZE_ADVICE = "write large data to a file or a database, and return a reference";

export interface CheckpointsPort {
  read(): Promise<Map<string, Uint8Array>>;
  /** Returns the value that counts (CKP1). */
  write(name: string, value: Uint8Array): Promise<Uint8Array>;
  /** Throws if the attempt is aborted or over. */
  assertActive(): void;
  /** Called before new work starts while no other runs. It may abort the attempt. */
  handOverIfStopping(): void;
}

export class Checkpoints {
  readonly #port: CheckpointsPort;
  readonly #usedNames = new Set<string>();
  #stored: Promise<Map<string, Uint8Array>> | null = null;
  #running = 0;
  #bytes = 0;

  constructor(port: CheckpointsPort) {
    this.#port = port;
  }

  run<Value>(name: string, work: () => Value | PromiseLike<Value>): Promise<Value> {
    const result = this.#run(name, work);
    // An abort rejects all open checkpoints. Those that the handler no longer awaits must not end the process.
    result.catch(() => {});
    return result as Promise<Value>;
  }

  async #run(name: string, work: () => unknown): Promise<unknown> {
    limitKey("name", name);
    callable("work", work);
    this.#port.assertActive();
    if (this.#usedNames.has(name)) throw duplicateCheckpoint(name);
    this.#usedNames.add(name);
    try {
      const stored = await (this.#stored ??= this.#read());
      const value = stored.get(name) ?? (await this.#produce(name, work));
      this.#port.assertActive();
      stored.delete(name);
      return decodePayload(value, "checkpoint");
    } catch (error) {
      this.#usedNames.delete(name);
      throw error;
    }
  }

  async #read(): Promise<Map<string, Uint8Array>> {
    const stored = await this.#port.read().catch((error: unknown) => {
      this.#stored = null;
      this.#port.assertActive();
      throw error;
    });
    for (const [name, value] of stored) this.#bytes += sizeOf(name, value);
    return stored;
  }

  async #produce(name: string, work: () => unknown): Promise<Uint8Array> {
    if (this.#running === 0) this.#port.handOverIfStopping();
    this.#port.assertActive(); // CKP2
    this.#running += 1;
    try {
      const result = await work();
      this.#port.assertActive(); // CKP2
      return await this.#write(name, encode(name, result));
    } finally {
      this.#running -= 1;
    }
  }

  async #write(name: string, value: Uint8Array): Promise<Uint8Array> {
    const bytes = sizeOf(name, value);
    if (this.#bytes + bytes > TASK_BYTES_MAX)
      throw invalidCheckpoint(name, `the task's checkpoints would exceed ${TASK_BYTES_MAX} bytes; ${SIZE_ADVICE}`);
    this.#bytes += bytes;
    try {
      return await this.#port.write(name, value);
    } catch (error) {
      this.#bytes -= bytes;
      this.#port.assertActive();
      throw error;
    }
  }
}

function sizeOf(name: string, value: Uint8Array): number {
  return name.length + value.length;
}

function encode(name: string, result: unknown): Uint8Array {
  try {
    return packResult("value", result, encodeWithinLimit) as Uint8Array;
  } catch (error) {
    throw invalidCheckpoint(name, textOf(error));
  }
}

function encodeWithinLimit(field: string, value: unknown): Uint8Array {
  const bytes = exceedsBytes(value, VALUE_BYTES_MAX) ? null : encodeKept(value, field);
  if (bytes !== null && bytes.length <= VALUE_BYTES_MAX) return bytes;
  throw new RangeError(`it is larger than ${VALUE_BYTES_MAX} bytes; ${SIZE_ADVICE}`);
}

/** The error is final, because a retry would pay for the work again. */
export function invalidCheckpoint(name: string, reason: string): Error {
  const message = `the work of checkpoint ${JSON.stringify(name)} has run, but its value cannot be stored: ${reason}`;
  return new HandlerError("INVALID_CHECKPOINT", { message, retryable: false });
}

function duplicateCheckpoint(name: string): Error {
  const message = `the checkpoint ${JSON.stringify(name)} is used twice in one attempt: give each call its own name`;
  return new HandlerError("DUPLICATE_CHECKPOINT", { message, retryable: false });
}
