/** A measurement that fails is reported and sets the exit code, and the others go on. */
import type { Subject } from "../harness/bench.js";

export function reportFailure(what: string, error: unknown): void {
  console.error(`app: ${what} failed:`, error);
  process.exitCode = 1;
}

/** A subject that has failed is not measured again, because its processes may still be busy. */
export function guarded(variant: string, measure: Subject["measure"]): Subject {
  let hasFailed = false;
  return {
    variant,
    measure: async () => {
      try {
        return hasFailed ? [] : await measure();
      } catch (error) {
        hasFailed = true;
        reportFailure(variant, error);
        return [];
      }
    },
  };
}
