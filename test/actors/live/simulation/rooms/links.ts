/** Tells from the faults of a run what two replicas that use rooms may expect of each other. */
import { Conditions } from "../conditions.js";
import type { Fault, History } from "../history.js";
import type { RoomCall, RoomRecords } from "./records.js";

/** The longest that a broadcast or a change of presence may take between healthy replicas. */
export const PROMPT_MS = 1_000;
/** A new feed needs the root for this long, because the root grants its direct route. */
const ROUTE_MS = 300;

export class Links extends Conditions {
  readonly #calls: readonly RoomCall[];

  constructor(history: History, { calls }: RoomRecords) {
    super(history);
    this.#calls = calls;
  }

  firstCallOf(replica: string): RoomCall | undefined {
    return this.#calls.find((call) => call.replica === replica);
  }

  /** Whether the first call of the replica had resolved by then. */
  usesRooms(replica: string, atMs: number): boolean {
    return (this.firstCallOf(replica)?.resolvedMs ?? Infinity) < atMs;
  }

  /** Returns the end of the first calm second from then on. */
  dueMs(fromMs: number): number {
    let atMs = fromMs;
    while (!this.isCalm(atMs, atMs + PROMPT_MS)) atMs += PROMPT_MS / 10;
    return atMs + PROMPT_MS;
  }

  /** Whether all faults of that time are harmless, and began in a calm moment at which both replicas used rooms. */
  holds(pair: readonly string[], fromMs: number, toMs: number, isHarmless: (fault: Fault) => boolean): boolean {
    return this.faultsIn(fromMs, toMs).every(
      (fault) =>
        isHarmless(fault) &&
        this.faultsIn(fault.fromMs, fault.fromMs).length === 1 &&
        pair.every((replica) => this.usesRooms(replica, fault.fromMs - (isRootKill(fault) ? ROUTE_MS : 0))),
    );
  }

  /** Whether broadcasts must flow. Neither a stop nor the kill of a third replica is an excuse. */
  delivers(sender: string, receiver: string, fromMs: number, toMs: number): boolean {
    if (sender === receiver) return this.runs(sender, fromMs, toMs);
    const isHarmless = ({ kind, replicas }: Fault): boolean =>
      kind === "stop" || (kind === "kill" && !replicas.includes(sender));
    return this.holds([sender, receiver], fromMs, toMs, isHarmless);
  }
}

function isRootKill({ kind, hitsRoot }: Fault): boolean {
  return kind === "kill" && hitsRoot;
}
