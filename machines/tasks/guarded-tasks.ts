/** How the root makes the task queue check the requests of a confined child, also each request of a batch. */
import type { Facts, Refusal } from "../state/log-machine.js";
import type { Board } from "./board.js";

export interface GuardedTaskFacts extends Facts {
  /** Present only for the request of a confined child. */
  readonly refuseTask?: (board: Board, request: unknown) => Refusal | null;
  /** The number of the root's term. Present with `refuseTask`. */
  readonly term?: number;
}
