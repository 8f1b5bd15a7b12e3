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

const RELEASE_0_7_0 = "e67a37e7";

export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    what: "ended runs give way to the checkpoints of tasks that could not complete",
    after: RELEASE_0_7_0,
    explains: ({ program, measure, meansOf }) =>
      program.kind === "work" &&
      program.storeBytesMax !== null &&
      ["kept runs", "repeated run steps"].includes(measure) &&
      hasFallen(meansOf("kept runs")) &&
      hasRisen(meansOf("completed tasks")),
  },
  {
    what: "a stop overtakes a backlog of calls that made it late",
    after: RELEASE_0_7_0,
    explains: ({ program, measure, meansOf }) =>
      program.kind === "stops" &&
      program.conditions.slowLink !== null &&
      ["answers", "completed handlers"].includes(measure) &&
      hasRisen(meansOf("stop hooks in time")),
  },
];

export function intendedChangeFor(olderRelease: string, loss: Loss): IntendedChange | undefined {
  return INTENDED_CHANGES.find(({ after, explains }) => after === olderRelease && explains(loss));
}

/** By over a tenth, as a loss must. */
function hasRisen({ older, newer }: Pair): boolean {
  return newer > 1.1 * older;
}

function hasFallen({ older, newer }: Pair): boolean {
  return newer < 0.9 * older;
}
