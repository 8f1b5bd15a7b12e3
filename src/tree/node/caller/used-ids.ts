/**
 * Notices a `commandId` that a node's user gives to two operations at one target. The target knows a call only by its id,
 * so it would answer the second call with the first one's outcome, and never run it.
 *
 * Each type of event for a machine counts as an operation of its own. Inputs are not compared any further, because a true
 * repeat may carry a new timestamp.
 */
import { InvalidOptionError } from "../../../base/errors.js";
import { rememberLatest } from "../../../base/remember-latest.js";
import { MACHINE_SEND } from "../../protocol/machine-events.js";
import { typeOf } from "../../protocol/post.js";

/** The slip is mostly within one handler, so the latest ids suffice. */
const IDS_MAX = 1_000;

export class UsedIds {
  /** The operation in words, by the target's path and the id. */
  readonly #names = new Map<string, string>();

  /** @throws InvalidOptionError if the id was used for another operation at that path */
  add(path: string, commandId: string, name: string, input: unknown): void {
    const key = `${path} ${commandId}`;
    const operation = name === MACHINE_SEND ? `event ${typeOf(input)}` : `call ${name}`;
    const earlier = this.#names.get(key) ?? operation;
    if (earlier !== operation)
      throw new InvalidOptionError("commandId", commandId, `another id than that of the ${earlier} to ${path}`);
    rememberLatest(this.#names, key, operation, IDS_MAX);
  }
}
