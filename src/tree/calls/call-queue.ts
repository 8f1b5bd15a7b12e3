/**
 * The calls that wait to be sent over one link. Adding, deleting and taking the first cost the same at any length.
 *
 * Urgent calls come first, then the nested calls that the peer has rejected, then all others. Each group keeps its order:
 * a lease that is renewed and then given back must not be given back first.
 */
import { LinkedSet } from "../../base/linked-map.js";
import { isLibraryCall } from "../protocol/direct.js";
import type { CallEntry, OutgoingCall } from "./call-entry.js";

export class CallQueue {
  #urgent: LinkedSet<CallEntry> | null = null;
  #rejected: LinkedSet<CallEntry> | null = null;
  readonly #others = new LinkedSet<CallEntry>();
  /** The calls of all groups that may borrow credit, oldest first. */
  #bypassing: LinkedSet<CallEntry> | null = null;

  get size(): number {
    return (this.#urgent?.size ?? 0) + (this.#rejected?.size ?? 0) + this.#others.size;
  }

  get first(): CallEntry | undefined {
    return this.#urgent?.first ?? this.#rejected?.first ?? this.#others.first;
  }

  get bypassing(): Iterable<CallEntry> {
    return this.#bypassing ?? [];
  }

  get bypassingCount(): number {
    return this.#bypassing?.size ?? 0;
  }

  get firstBypassing(): CallEntry | undefined {
    return this.#bypassing?.first;
  }

  /** Appends a call to its group. A call that already waits keeps its place. */
  add(entry: CallEntry, wasRejected: boolean): void {
    if (this.#has(entry)) return;
    if (bypasses(entry.call)) (this.#bypassing ??= new LinkedSet()).add(entry);
    if (entry.call.content.urgent) (this.#urgent ??= new LinkedSet()).add(entry);
    else if (wasRejected) (this.#rejected ??= new LinkedSet()).add(entry);
    else this.#others.add(entry);
  }

  delete(entry: CallEntry): void {
    this.#urgent?.delete(entry);
    this.#rejected?.delete(entry);
    this.#others.delete(entry);
    this.#bypassing?.delete(entry);
  }

  *[Symbol.iterator](): Generator<CallEntry> {
    yield* this.#urgent ?? [];
    yield* this.#rejected ?? [];
    yield* this.#others;
  }

  #has(entry: CallEntry): boolean {
    return this.#urgent?.has(entry) === true || this.#rejected?.has(entry) === true || this.#others.has(entry);
  }
}

/** Whether the call takes no place in the queue that the peer's credit measures. */
export function bypasses({ target, content, isPooled }: OutgoingCall): boolean {
  return target !== "" || (isPooled !== true && isLibraryCall(content.name));
}
