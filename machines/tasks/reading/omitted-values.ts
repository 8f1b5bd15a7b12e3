/**
 * The log stores every notice and answer, so these leave out a large input or result, which the log already has. The
 * root that made the decision still finds the value here, and attaches it to the message that it sends.
 *
 * The value is a hidden property, which is neither encoded nor copied. So it is always the value at the time of the
 * decision, even if the task has since been deleted and its id used again.
 */
import type { Assignment, TaskEnd } from "../requests.js";

const OMITTED = Symbol("omitted value");

export function withOmitted<Message extends Assignment | TaskEnd>(message: Message, value: unknown): Message {
  return Object.defineProperty(message, OMITTED, { value });
}

/** Returns undefined if the message is complete, or was read from the log. */
export function omittedFrom(message: Assignment | TaskEnd): unknown {
  return Reflect.get(message, OMITTED);
}
