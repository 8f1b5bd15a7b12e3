/**
 * The order in which one process sends its requests to the task queue.
 *
 * It is first in, first out, except that the ends of attempts take turns with earlier creations. Otherwise a producer's
 * workers would keep their slots until all of its tasks were created, and those tasks would pass through the backlog.
 *
 * TQ1. Only the end of an attempt overtakes, and it overtakes only creations and other ends.
 * TQ2. An end never overtakes a creation that was made after its handler started. The handler may have made it without
 *      awaiting it, and a crash between the two would lose that task.
 */
import { type Linked, LinkedList } from "../../../machines/state/linked-list.js";
import type { TaskRequest } from "../../../machines/tasks/requests.js";
import { isCreation } from "./created-inputs.js";

interface Entry<Item> extends Linked<Entry<Item>> {
  readonly item: Item;
  readonly position: number;
  /** The position of the latest request that it must follow. */
  readonly barrier: number;
}

export class RequestQueue<Item extends { readonly request: TaskRequest }> {
  readonly #inOrder = new LinkedList<Entry<Item>>();
  readonly #overtaking = new LinkedList<Entry<Item>>();
  #position = 0;
  #lastCreation = 0;
  #lastBarrier = 0;
  #isTurnOfEnds = true;

  /** How many requests were ever added. */
  get position(): number {
    return this.#position;
  }

  get isEmpty(): boolean {
    return this.#inOrder.isEmpty && this.#overtaking.isEmpty;
  }

  /** For the end of an attempt, `startPosition` is the queue's `position` when the handler started. */
  add(item: Item, startPosition?: number): void {
    const position = ++this.#position;
    const mayOvertake = startPosition !== undefined && startPosition >= this.#lastCreation; // TQ2
    const list = mayOvertake ? this.#overtaking : this.#inOrder;
    list.add({ item, position, barrier: this.#lastBarrier, previous: null, next: null });
    if (isCreation(item.request)) this.#lastCreation = position;
    else if (startPosition === undefined) this.#lastBarrier = position; // TQ1
  }

  /** Removes the request that is to be sent next. */
  shift(): Item | undefined {
    const list = this.#isEndNext() ? this.#overtaking : this.#inOrder;
    const entry = list.first;
    if (entry === null) return undefined;
    list.delete(entry);
    this.#isTurnOfEnds = list === this.#inOrder;
    return entry.item;
  }

  #isEndNext(): boolean {
    const end = this.#overtaking.first;
    const other = this.#inOrder.first;
    if (end === null) return false;
    if (other === null || end.position < other.position) return true;
    return this.#isTurnOfEnds && end.barrier < other.position; // TQ1
  }
}
