/** What the users of simulated services know of their world. */
import type { Node, Random } from "../../../src/index.js";
import type { SimulatedHost } from "../../../src/testing/index.js";
import type { Timed } from "../../simulation/linearizability/check.js";

export interface Stage {
  readonly random: Random;
  /** Time, as no process knows it. */
  readonly nowMs: number;
  /** The log has lost something: what was answered may be gone. */
  readonly hasLost: boolean;
  breaks(what: string): void;
  note(what: string): void;
}

/** One process with a node below the root. */
export interface Leaf {
  /** Unlike that of any other process. */
  readonly name: string;
  readonly node: Node;
  readonly host: SimulatedHost;
  /** Resolves after so much time of this process. */
  pause(ms: number): Promise<void>;
}

/** Those who use one service. */
export interface Users {
  /** Uses it once, from this process. */
  use(leaf: Leaf): Promise<void>;
  /** What must hold after every step. */
  check?(): void;
  /** What must hold when all faults are over, and users have had their time. */
  conclude(leaf: Leaf): Promise<void>;
}

/** An operation that is under way, and then is not. */
export interface Recorded<Operation> extends Timed<Operation> {
  operation: Operation;
  calledMs: number;
  returnedMs: number;
}

export function pick<Value>(random: Random, ...values: readonly [Value, ...Value[]]): Value {
  return values[Math.floor(random() * values.length)] ?? values[0];
}
