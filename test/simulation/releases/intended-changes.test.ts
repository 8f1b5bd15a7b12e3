import { describe, expect, test } from "vitest";
import { Dice } from "../fleet/dice.js";
import { INTENDED_CHANGES, intendedChangeFor, type Loss } from "./intended-changes.js";
import type { Program } from "./programs/program.js";
import { drawStops } from "./programs/stops.js";
import { drawWork } from "./programs/work.js";

type Counts = Readonly<Record<string, readonly [older: number, newer: number]>>;

function lossOf(program: Program, measure: string, counts: Counts): Loss {
  const meansOf: Loss["meansOf"] = (name) => {
    const [older, newer] = counts[name] ?? [0, 0];
    return { older, newer };
  };
  return { program, measure, meansOf };
}

const SMALL_STORE = { ...drawWork(new Dice(1)), storeBytesMax: 100_000 };
const TASKS_COMPLETE: Counts = { "kept runs": [20, 2], "completed tasks": [0, 8], "repeated run steps": [0, 3] };

const STOP = drawStops(new Dice(1));
const FAST_STOP = { ...STOP, conditions: { ...STOP.conditions, slowLink: null } };
const SLOW_STOP = {
  ...STOP,
  conditions: { ...STOP.conditions, slowLink: { process: "child", bytesPerSecond: 5_000 } },
};
const HOOK_IN_TIME: Counts = { answers: [60, 30], "stop hooks in time": [0, 1] };

/** The histories of each intended change, by its `what`. */
const HISTORIES: Readonly<Record<string, { readonly excused: Loss; readonly others: Readonly<Record<string, Loss>> }>> =
  {
    "ended runs give way to the checkpoints of tasks that could not complete": {
      excused: lossOf(SMALL_STORE, "kept runs", TASKS_COMPLETE),
      others: {
        "the tasks only had to wait": lossOf(SMALL_STORE, "kept runs", {
          ...TASKS_COMPLETE,
          "completed tasks": [8, 8],
        }),
        "the store is large": lossOf({ ...SMALL_STORE, storeBytesMax: null }, "kept runs", TASKS_COMPLETE),
        "fewer runs complete": lossOf(SMALL_STORE, "completed runs", TASKS_COMPLETE),
        "a kept run repeats": lossOf(SMALL_STORE, "repeated run steps", { ...TASKS_COMPLETE, "kept runs": [20, 20] }),
      },
    },
    "a stop overtakes a backlog of calls that made it late": {
      excused: lossOf(SLOW_STOP, "answers", HOOK_IN_TIME),
      others: {
        "the stop was in time before": lossOf(SLOW_STOP, "answers", { ...HOOK_IN_TIME, "stop hooks in time": [1, 1] }),
        "the link is fast": lossOf(FAST_STOP, "answers", HOOK_IN_TIME),
        "a handler repeats": lossOf(SLOW_STOP, "repeated handlers", HOOK_IN_TIME),
      },
    },
  };

describe.each(INTENDED_CHANGES)("$what", (change) => {
  const histories = HISTORIES[change.what];
  if (histories === undefined)
    throw new Error(`"${change.what}" needs a history that it excuses, and one that it does not`);

  test("excuses its loss", () => {
    expect(intendedChangeFor(change.after, histories.excused)).toBe(change);
  });

  test("excuses nothing against another release", () => {
    expect(intendedChangeFor("current", histories.excused)).toBeUndefined();
  });

  test("has a history that it must not excuse", () => {
    expect(Object.keys(histories.others)).not.toEqual([]);
  });

  test.each(Object.entries(histories.others))("excuses nothing if %s", (_name, loss) => {
    expect(intendedChangeFor(change.after, loss)).toBeUndefined();
  });
});
