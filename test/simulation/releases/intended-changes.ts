/**
 * The losses that a release has accepted on purpose. Each entry names what the program got in return, and excuses a
 * loss only where the same runs show that gain. Give each entry its two histories in `intended-changes.test.ts`.
 */
import { NODE_DEFAULTS } from "../../../src/tree/node/options/defaults.js";
import { BACKOFF } from "./programs/job-machines.js";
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

const REMOTE_EVENTS = "events to another process";

/** Empty this list when the previous release changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    what: "events that were dropped at their sender's stop arrive late instead",
    after: "57807d9c",
    explains: ({ measure, meansOf }) => {
      if (measure !== `delay of ${REMOTE_EVENTS}`) return false;
      const [events, delayMs] = [meansOf(REMOTE_EVENTS), meansOf(measure)];
      const addedMs = events.newer * delayMs.newer - events.older * delayMs.older;
      return events.newer > events.older && addedMs <= (events.newer - events.older) * NODE_DEFAULTS.commandTimeoutMs;
    },
  },
  {
    what: "a crashed child restarts after its backoff, without waiting for answers to its last events",
    after: "57807d9c",
    explains: ({ measure, meansOf }) => {
      if (measure !== "restart of a listed child") return false;
      const { older, newer } = meansOf(measure);
      return newer >= BACKOFF.baseMs && newer < older;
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
