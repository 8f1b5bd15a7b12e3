/**
 * The losses that a release has accepted on purpose. Each entry names what the program got in return, and excuses a
 * loss only where the same runs show that gain. Give each entry its two histories in `intended-changes.test.ts`.
 */
import type { Program } from "./programs/program.js";
import type { Pair } from "./verdict.js";

export interface Loss {
  readonly program: Program;
  /** The name of the measure that got worse. */
  readonly measure: string;
  /** Returns the mean counts of any measure of the program. */
  readonly meansOf: (measure: string) => Pair;
}

export interface IntendedChange {
  readonly what: string;
  /** The last release without the change. Only a comparison against that release is excused. */
  readonly after: string;
  readonly explains: (loss: Loss) => boolean;
}

/** Empty this list when the previous release changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    what: "events that were dropped now wait for their target",
    after: "d29c8da2",
    explains: ({ measure, meansOf }) => {
      const { older, newer } = meansOf(measure.replace("delay of ", ""));
      return measure.startsWith("delay of events") && newer > older;
    },
  },
];

export function intendedChangeFor(
  changes: readonly IntendedChange[],
  olderRelease: string,
  loss: Loss,
): IntendedChange | undefined {
  return changes.find(({ after, explains }) => after === olderRelease && explains(loss));
}
