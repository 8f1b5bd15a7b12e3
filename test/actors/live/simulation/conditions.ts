/** Tells from the faults of a run when the conditions of the promises held. */
import type { Fault, History } from "./history.js";

/** The promises' "within seconds", beyond `failoverMs`. */
const RECOVERY_MS = 2_000;

const UNREACHABLE: ReadonlySet<Fault["kind"]> = new Set(["disconnect", "isolate", "hold", "cut", "loss"]);

export class Conditions {
  /** Each fault, and the time by which its effects must be over. */
  readonly #faults: (readonly [fault: Fault, settledMs: number])[] = [];

  constructor({ faults, setup: { failoverMs } }: History) {
    for (const fault of faults) {
      const isAlone = faults.every((other) => other === fault || !isNear(fault, other, failoverMs + RECOVERY_MS));
      let afterMs = failoverMs + RECOVERY_MS;
      if (isAlone && fault.kind === "kill") afterMs = failoverMs;
      if (isAlone && fault.kind === "stop" && !fault.hitsRoot) afterMs = 0;
      if (fault.kind === "burst") afterMs += interruptedMs(fault, faults);
      this.#faults.push([fault, fault.toMs + afterMs]);
    }
  }

  get settledMs(): number {
    return Math.max(0, ...this.#faults.map(([, settledMs]) => settledMs));
  }

  isCalm(fromMs: number, toMs: number): boolean {
    return this.faultsIn(fromMs, toMs).length === 0;
  }

  /** Whether nothing but graceful stops had effects in that time. Those may delay work, but excuse no loss. */
  hasOnlyStops(fromMs: number, toMs: number): boolean {
    return this.faultsIn(fromMs, toMs).every(({ kind }) => kind === "stop");
  }

  /** Whether it has stopped gracefully, and no other fault has hindered it. */
  hasStoppedInOrder(replica: string): boolean {
    return this.#faults.some(
      ([{ kind, replicas, fromMs, toMs }]) =>
        kind === "stop" && replicas.includes(replica) && this.hasOnlyStops(fromMs, toMs),
    );
  }

  /** Returns the faults that may have had effects in that time. */
  faultsIn(fromMs: number, toMs: number): Fault[] {
    return this.#faults.flatMap(([fault, settledMs]) => (fault.fromMs <= toMs && fromMs < settledMs ? fault : []));
  }

  /** Whether it ran and could reach the others. A change of the root or an outage of the storage does not count. */
  isHealthy(replica: string, fromMs: number, toMs: number): boolean {
    return !this.#faults.some(([{ kind, replicas, hitsRoot, fromMs: beganMs }, settledMs]) => {
      const isHit = replicas.includes(replica) || (hitsRoot && UNREACHABLE.has(kind));
      return isHit && beganMs <= toMs && fromMs < settledMs;
    });
  }

  /** Whether it was neither frozen nor ending. */
  runs(replica: string, fromMs: number, toMs: number): boolean {
    return !this.#faults.some(([fault]) => {
      const endMs = fault.kind === "pause" ? fault.toMs : Infinity;
      return (
        !UNREACHABLE.has(fault.kind) && fault.replicas.includes(replica) && fault.fromMs <= toMs && fromMs <= endMs
      );
    });
  }

  /** Whether it had no way to a root in all that time. */
  isCutOff(replica: string, fromMs: number, toMs: number): boolean {
    return this.#faults.some(([fault]) => {
      const isTotal = (fault.kind === "isolate" || fault.kind === "disconnect") && !fault.hitsRoot;
      return isTotal && fault.replicas.includes(replica) && fault.fromMs < fromMs && toMs < fault.toMs;
    });
  }
}

/** A burst drains only while the network and the replicas work. */
function interruptedMs(burst: Fault, faults: readonly Fault[]): number {
  return faults
    .filter(({ kind }) => kind === "pause" || UNREACHABLE.has(kind))
    .filter((fault) => isNear(burst, fault, 0))
    .reduce((sum, { fromMs, toMs }) => sum + toMs - Math.max(fromMs, burst.fromMs), 0);
}

function isNear(one: Fault, other: Fault, withinMs: number): boolean {
  return one.fromMs < other.toMs + withinMs && other.fromMs < one.toMs + withinMs;
}
