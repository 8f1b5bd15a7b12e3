/** The failure of a run in which `eventually` never holds, and its explanation. */
import type { Line } from "./ending-text.js";
import { resultsAmong } from "./fair-steps.js";
import type { MachineRun } from "./runs/machine-run.js";

export class NeverHolds extends Error {
  override stack = "";
  /** Identifies the failure: the steps that repeat, without their data, or the states in which the tree waits. */
  readonly loop: string;

  /** `lines` are the steps of the ending. A tree that `isWaiting` has no step left to repeat. */
  constructor(run: MachineRun, lines: readonly Line[], { isWaiting }: { readonly isWaiting: boolean }) {
    const states = statesOf(run);
    const silent = silentActorsOf(run);
    const reasons = [`eventually never holds: the tree ${isWaiting ? "waits" : "repeats these steps"} for ever`];
    if (states.length > 0) reasons.push(`The last states are ${states.join("; ")}`);
    if (silent.length > 0) reasons.push(`These actors run, but send no more events: ${silent.join(", ")}`);
    super(reasons.join("\n"));
    const repeated = new Set(lines.slice(lines.length / 2).map(({ sort }) => sort));
    this.loop = (isWaiting ? states : [...repeated].toSorted()).join();
  }
}

function statesOf({ machines }: MachineRun): readonly string[] {
  return machines.running.flatMap(({ path, machine }) => machine.states.map((state) => `${path}: ${state}`));
}

/** The running actors that have no result to give, such as a socket. A machine may be waiting for one. */
function silentActorsOf({ machines, steps }: MachineRun): readonly string[] {
  const withResult = new Set(resultsAmong(steps).map(({ outcome }) => outcome?.name));
  const names = machines.running.flatMap(({ prefix, machine }) => {
    const actors = [...machine.runningStandIns, ...machine.actorsWithoutStandIn];
    return actors.filter(({ name }) => !withResult.has(name)).map(({ name }) => prefix + name);
  });
  return [...new Set(names)];
}
