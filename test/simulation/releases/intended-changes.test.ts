import { describe, expect, test } from "vitest";
import { Dice } from "../fleet/dice.js";
import { INTENDED_CHANGES, type IntendedChange, intendedChangeFor, type Loss } from "./intended-changes.js";
import type { Program } from "./programs/program.js";
import { drawWork } from "./programs/work.js";

type Counts = Readonly<Record<string, readonly [older: number, newer: number]>>;

function lossOf(program: Program, measure: string, counts: Counts): Loss {
  const meansOf: Loss["meansOf"] = (name) => {
    const [older, newer] = counts[name] ?? [0, 0];
    return { older, newer };
  };
  return { program, measure, meansOf };
}

/** Shows the form of an entry, and tests the look-up for another release. */
const EXAMPLE: IntendedChange = {
  what: "ended runs give way to tasks that could not complete",
  after: "an earlier release",
  explains: ({ measure, meansOf }) => {
    const { older, newer } = meansOf("completed tasks");
    return measure === "kept runs" && newer > 1.1 * older;
  },
};

const CHANGES = [EXAMPLE, ...INTENDED_CHANGES];
const WORK = drawWork(new Dice(1));

/** The histories of each intended change, by its `what`. */
const HISTORIES: Readonly<Record<string, { readonly excused: Loss; readonly others: Readonly<Record<string, Loss>> }>> =
  {
    [EXAMPLE.what]: {
      excused: lossOf(WORK, "kept runs", { "completed tasks": [0, 8] }),
      others: {
        "the tasks only had to wait": lossOf(WORK, "kept runs", { "completed tasks": [8, 8] }),
        "fewer runs complete": lossOf(WORK, "completed runs", { "completed tasks": [0, 8] }),
      },
    },
    "events that were dropped now wait for their target": {
      excused: lossOf(WORK, "delay of events to the parent", { "events to the parent": [30, 36] }),
      others: {
        "no more events arrive": lossOf(WORK, "delay of events to the parent", { "events to the parent": [36, 36] }),
      },
    },
  };

describe.each(CHANGES)("$what", (change) => {
  const histories = HISTORIES[change.what];
  if (histories === undefined)
    throw new Error(`"${change.what}" needs a history that it excuses, and one that it does not`);

  test("excuses its loss", () => {
    expect(intendedChangeFor(CHANGES, change.after, histories.excused)).toBe(change);
  });

  test("excuses nothing against another release", () => {
    expect(intendedChangeFor(CHANGES, "current", histories.excused)).toBeUndefined();
  });

  test("has a history that it must not excuse", () => {
    expect(Object.keys(histories.others)).not.toEqual([]);
  });

  test.each(Object.entries(histories.others))("excuses nothing if %s", (_name, loss) => {
    expect(intendedChangeFor(CHANGES, change.after, loss)).toBeUndefined();
  });
});
