/** Checks of the names in task options. */
import { TASK_NAME_LENGTH_MAX } from "../../machines/tasks/requests.js";
import { InvalidOptionError } from "../base/errors.js";

/** Labels of one worker or task, values of one need, types of one worker. */
const LABELS_MAX = 256;

function isShortText(text: string): boolean {
  return typeof text === "string" && text !== "" && text.length <= TASK_NAME_LENGTH_MAX && text.isWellFormed();
}

/** The key of a limit or the name of a checkpoint, which is often made of users' data and may have line breaks. @throws InvalidOptionError */
export function limitKey(option: string, key: string): string {
  if (isShortText(key)) return key;
  throw new InvalidOptionError(option, key, `a string of 1 to ${TASK_NAME_LENGTH_MAX} characters`);
}

/** An id, a type, another key or a label. @throws InvalidOptionError */
export function taskName(option: string, name: string): string {
  if (isShortText(name) && !name.includes("\n")) return name;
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
