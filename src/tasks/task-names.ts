/** Checks of the names in task options. */
import { TASK_NAME_LENGTH_MAX } from "../../machines/tasks/requests.js";
import { InvalidOptionError } from "../base/errors.js";

/** Labels of one worker or task, values of one need, types of one worker. */
const LABELS_MAX = 256;

/** An id, a type, a key or a label. @throws InvalidOptionError */
export function taskName(option: string, name: string): string {
  const isText = typeof name === "string" && name !== "" && name.length <= TASK_NAME_LENGTH_MAX;
  if (isText && !name.includes("\n") && name.isWellFormed()) return name;
  throw new InvalidOptionError(
    option,
    name,
    `a string of 1 to ${TASK_NAME_LENGTH_MAX} characters without a line break`,
  );
}

/** @throws InvalidOptionError */
export function few<Item>(option: string, items: readonly Item[]): readonly Item[] {
  if (items.length > LABELS_MAX) throw new InvalidOptionError(option, items.length, `at most ${LABELS_MAX} entries`);
  return items;
}
