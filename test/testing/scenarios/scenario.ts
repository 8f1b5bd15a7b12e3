/** A scenario that gives the same result under `testApp` and under `startApp`. */
import { once } from "node:events";
import { type App, type AppOptions, stepTimeMs } from "../../../src/app.js";

/** What a scenario runs on. Read `app` only once the scenario has started. */
export interface Stage {
  readonly app: App;
  /** All durations are multiples of this, in milliseconds. */
  readonly unit: number;
  /** The application's date. */
  readonly nowMs: () => number;
  /** Lets at least this many units pass. */
  readonly elapse: (units: number) => Promise<unknown>;
}

export type Observer = () => unknown;

export interface Setup extends Pick<AppOptions, "actors" | "tasks"> {
  readonly executors?: NonNullable<NonNullable<AppOptions["workflows"]>["executors"]>;
  /** Starts the work, and returns the function that reads its result. */
  readonly start: () => Promise<Observer>;
}

export interface Scenario {
  readonly name: string;
  /** The options that it depends on, as `Type.option`, separated by spaces. */
  readonly covers: string;
  /** What the observer returns within 50 units and from then on, however slow the machine is. */
  readonly expected: unknown;
  /** The scenarios that need a setting of the whole application, or stop it, have applications of their own. */
  readonly settings?: (unit: number) => Pick<AppOptions, "parts" | "workflows" | "shutdownTimeoutMs">;
  /** `"short"`: its code takes real time. `"long"`: production takes a minute for it, so it runs only under `testApp`. */
  readonly units?: "short" | "long";
  /** Its names must differ from those of all other scenarios. */
  readonly setUp: (stage: Stage) => Setup;
}

export const SHORT_UNIT_MS = 100;
export const LONG_UNIT_MS = 3_600_000;

/** Runs until its signal aborts: in real time with short units, and on the date with long ones. */
export async function overrun({ app, unit }: Stage, signal: AbortSignal): Promise<never> {
  const waits: Promise<unknown>[] = signal.aborted ? [Promise.resolve()] : [once(signal, "abort")];
  if (unit === LONG_UNIT_MS) waits.push((await app.tasks.create({ type: "never", delayMs: 1_000 * unit })).result);
  await Promise.race(waits);
  throw signal.reason;
}

/** Records when code is called. Only lower bounds can be compared, because a real machine may be late. */
export class Calls {
  readonly #stage: Stage;
  readonly #times: number[] = [];
  #startMs = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  start(): void {
    this.#startMs = this.#stage.nowMs();
  }

  readonly note = (): void => void this.#times.push(stepTimeMs());

  readonly fail = (): never => {
    this.note();
    throw new Error("once more");
  };

  /** Says for each call whether it came after at least so many units. */
  after(...units: number[]): Observer {
    return () => this.#times.map((atMs, call) => atMs >= this.#startMs + (units[call] ?? Infinity) * this.#stage.unit);
  }
}

export const codeOf = (error: unknown): unknown => (error as { code?: unknown }).code;
