/**
 * The timers of machines' alarms during one term.
 *
 * HS3. An alarm that a decision has set anew does not ring at its old time, also before that decision counts.
 */
import type { AlarmChange } from "../../machines/state/log-machine.js";
import { lagOf } from "../../machines/state/wall-clock.js";
import { codeOf, surface } from "../base/mishaps.js";
import type { Clock, Timer } from "../base/time/clock.js";
import { isManual } from "../base/time/manual-clock.js";
import { ClockWatch } from "./clock-watch.js";
import type { Decide } from "./decisions.js";
import type { ClockChange } from "./machine-steps.js";
import type { Term } from "./term.js";

export interface ClockReports {
  /** `byMs` is negative if the clock was set back. */
  jumped(byMs: number): void;
  /** The term began with the clock this far behind the latest time in the log. */
  behindLog(byMs: number): void;
}

export interface MachineAlarmsPort<Change> {
  readonly clock: Clock;
  readonly term: Term;
  nameOf(alarm: Change): string;
  /** Decides what its time brings. */
  ring(alarm: Change): Promise<unknown>;
  /** Decides which timers a change of the clock sets again. */
  review(change: ClockChange): Decide<readonly Change[]>;
  readonly reports?: ClockReports;
  /** Whether the alarm limits a caller's wait, and so takes real time under a manual clock. */
  isCallTimeout?(alarm: Change): boolean;
}

/** Until what a busy log refused is tried again, milliseconds. */
export const BUSY_MS = 1_000;

const NO_ALARMS: readonly never[] = [];

export class MachineAlarms<Change extends AlarmChange> {
  readonly #port: MachineAlarmsPort<Change>;
  readonly #timers = new Map<string, Timer>();
  /** Changes that are decided, and do not count yet. */
  readonly #unconfirmed = new Set<readonly Change[]>();
  readonly #watch: ClockWatch;
  /** Repeats a review that a busy log has rejected. */
  #retry: Timer | null = null;
  #isOpen = true;

  constructor(port: MachineAlarmsPort<Change>) {
    this.#port = port;
    this.#watch = new ClockWatch({
      clock: port.clock,
      jumped: (byMs) => {
        port.reports?.jumped(byMs);
        this.#review("jumped");
      },
      caughtUp: () => this.#review("caughtUp"),
    });
  }

  /** Makes the term's first decision, which finds the stored alarms, and watches the clock from then on. */
  begin<Result>(decide: Decide<Result>, alarmsOf: (result: Result) => readonly Change[]): Promise<Result> {
    let lagMs = 0;
    const first: Decide<Result> = (tables, facts) => {
      this.#watch.lags((lagMs = lagOf(facts)));
      return decide(tables, facts);
    };
    return this.decideThen(first, alarmsOf, (result) => {
      if (lagMs > 0) this.#port.reports?.behindLog(lagMs);
      if (this.#isOpen) this.#watch.start();
      return result;
    });
  }

  #review(change: ClockChange): void {
    const { clock } = this.#port;
    if (this.#retry !== null) clock.clearTimeout(this.#retry);
    this.#retry = null;
    const review: Decide<readonly Change[]> = (tables, facts) => {
      if (change === "jumped") this.#watch.lags(lagOf(facts));
      return this.#port.review(change)(tables, facts);
    };
    this.decide(review, (alarms) => alarms).catch((error: unknown) => {
      if (codeOf(error) === "TERM_OVER" || !this.#isOpen) return;
      if (codeOf(error) !== "LOG_BUSY") surface(error, "the alarms of a hosted machine could not follow the clock");
      else this.#retry ??= clock.setTimeout(() => this.#review(change), BUSY_MS);
    });
  }

  /** Decides, and sets the decision's alarms once it counts. */
  decide<Result>(decide: Decide<Result>, alarmsOf: (result: Result) => readonly Change[]): Promise<Result> {
    return this.decideThen(decide, alarmsOf, (result) => result);
  }

  /** Like `decide`, and resolves to what `counted` makes of the result, without a further promise for each decision. */
  decideThen<Result, Value>(
    decide: Decide<Result>,
    alarmsOf: (result: Result) => readonly Change[],
    counted: (result: Result) => Value,
  ): Promise<Value> {
    // A clock may jump and return between two periodic checks, and a decision may see it meanwhile.
    if (this.#isOpen) this.#watch.check();
    let alarms: readonly Change[] = NO_ALARMS;
    const deciding = this.#port.term.decide((tables, facts) => {
      const decided = decide(tables, facts);
      alarms = alarmsOf(decided.result);
      if (alarms.length > 0) this.#unconfirmed.add(alarms);
      return decided;
    });
    return deciding.then(
      (result) => {
        if (alarms.length > 0) this.#confirm(alarms);
        return counted(result);
      },
      (error: unknown) => {
        this.#unconfirmed.delete(alarms);
        throw error;
      },
    );
  }

  #confirm(alarms: readonly Change[]): void {
    this.#unconfirmed.delete(alarms);
    for (const alarm of alarms) this.#set(alarm, alarm.afterMs);
  }

  /** Rings an alarm before its time. Nothing happens if the log does not have it. */
  ringNow(alarm: Change): void {
    if (this.#isOpen) this.#decideRing(this.#port.nameOf(alarm), alarm);
  }

  /** The next holder rings them. */
  close(): void {
    this.#isOpen = false;
    this.#watch.stop();
    if (this.#retry !== null) this.#port.clock.clearTimeout(this.#retry);
    for (const timer of this.#timers.values()) this.#port.clock.clearTimeout(timer);
  }

  #set(alarm: Change, afterMs: number | null): void {
    const { clock } = this.#port;
    const name = this.#port.nameOf(alarm);
    const present = this.#timers.get(name);
    if (present !== undefined) clock.clearTimeout(present);
    this.#timers.delete(name);
    if (afterMs === null || !this.#isOpen) return;
    const ring = (): void => this.#ring(name, alarm);
    const followsDate = isManual(clock) && this.#port.isCallTimeout?.(alarm) !== true;
    const timer = followsDate ? clock.setAt(ring, clock.wallNow() + afterMs) : clock.setTimeout(ring, afterMs);
    this.#timers.set(name, timer);
  }

  #ring(name: string, alarm: Change): void {
    this.#timers.delete(name);
    const isSame = (other: Change): boolean => this.#port.nameOf(other) === name;
    for (const alarms of this.#unconfirmed) if (alarms.some(isSame)) return this.#set(alarm, BUSY_MS); // HS3
    this.#decideRing(name, alarm);
  }

  #decideRing(name: string, alarm: Change): void {
    this.#port.ring(alarm).catch((error: unknown) => {
      if (codeOf(error) === "TERM_OVER") return;
      if (codeOf(error) !== "LOG_BUSY") surface(error, `the alarm ${name} of a hosted machine failed`);
      else if (!this.#timers.has(name)) this.#set(alarm, BUSY_MS);
    });
  }
}
