/**
 * Marks the options with which a schedule creates the run of a tick. Its definition is stored, so rules that are newer
 * than the schedule must not reject it. Its id is the schedule's, and no caller repeats it.
 */
export const FROM_SCHEDULE: unique symbol = Symbol.for("fractal-tree.fromSchedule");

export function isFromSchedule(options: object): boolean {
  return FROM_SCHEDULE in options;
}
