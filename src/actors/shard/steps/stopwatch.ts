/**
 * Times the steps of one request at its host. The caller sees only the whole request, so it would take a long round trip
 * or a slow commit for slow steps, and send too few events together.
 */

/** What the first result of a request may carry. */
export interface StepsReport {
  /** How long the steps of all its events took. It is absent below a millisecond. */
  readonly stepsMs?: number;
}

/** Measures from a request's first step to its last, and adds their actions. That leaves out the load and the commit. */
export class Stopwatch {
  #firstAtMs: number | null = null;
  #spanMs = 0;
  #actionsMs = 0;

  get stepsMs(): number {
    return this.#spanMs + this.#actionsMs;
  }

  /** Call it before and after each step. */
  mark(nowMs: number): void {
    this.#firstAtMs ??= nowMs;
    this.#spanMs = nowMs - this.#firstAtMs;
  }

  addActions(durationMs: number): void {
    this.#actionsMs += durationMs;
  }
}

export function withStepsMs<Result extends StepsReport>(
  results: readonly Result[],
  stepsMs: number,
): readonly Result[] {
  if (stepsMs < 1) return results;
  return results.map((result, place) => (place === 0 ? { ...result, stepsMs: Math.round(stepsMs) } : result));
}

/** Returns what the host has reported, or 0. */
export function stepsMsOf(results: readonly StepsReport[]): number {
  const stepsMs = results[0]?.stepsMs;
  return typeof stepsMs === "number" && stepsMs > 0 ? stepsMs : 0;
}
