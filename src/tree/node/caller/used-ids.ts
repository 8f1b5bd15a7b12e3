/**
 * Notices a `commandId` that a node's user gives to two operations at one target. The target knows a call only by its id,
 * so it would answer the second call with the first one's outcome, and never run it.
 *
 * Inputs are not compared, because a true repeat may carry a new timestamp.
 */
import { InvalidOptionError } from "../../../base/errors.js";
import { rememberLatest } from "../../../base/remember-latest.js";

/** The slip is mostly within one handler, so the latest ids suffice. */
const IDS_MAX = 1_000;

export class UsedIds {
  /** The operation's name, by the target's path and the id. */
  readonly #names = new Map<string, string>();

  /** @throws InvalidOptionError if the id was used for another operation at that path */
  add(path: string, commandId: string, name: string): void {
    const key = `${path} ${commandId}`;
    const earlier = this.#names.get(key) ?? name;
    if (earlier !== name)
      throw new InvalidOptionError("commandId", commandId, `another id than that of the call ${earlier} to ${path}`);
    rememberLatest(this.#names, key, name, IDS_MAX);
  }
}
