/** What has really happened to the children. A _run_ is one start of a child's machine. */
import type { Node } from "../../../src/index.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { Claims } from "./claims.js";
import type { ChildStimulus, End } from "./machines.js";

export interface Run {
  readonly runId: number;
  /** The child's path below its parent. */
  readonly id: string;
  readonly name: string;
  readonly version: number;
  readonly host: SimulatedHost;
  readonly node: Node;
  readonly send: (stimulus: ChildStimulus) => void;
  count: number;
  end: End | null;
  /** Whether its messages may have been held up or lost, so that its parent may have taken it for dead. */
  hasMetOutage: boolean;
}

export function isRunning({ host, end }: Run): boolean {
  return host.isAlive && end === null;
}

export class Runs {
  readonly claims = new Claims();
  readonly #byId = new Map<number, Run>();

  get all(): Run[] {
    return [...this.#byId.values()];
  }

  get running(): Run[] {
    return this.all.filter(isRunning);
  }

  add(run: Run): void {
    this.#byId.set(run.runId, run);
    this.claims.runStarted(run.host);
  }

  get(runId: number): Run {
    const run = this.#byId.get(runId);
    if (run === undefined) throw new Error(`run ${runId} acts before its start`);
    return run;
  }
}
