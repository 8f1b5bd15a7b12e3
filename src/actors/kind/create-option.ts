/** The option `create` of `send`, `post` and `sendToActor`. */
import { InvalidOptionError } from "../../base/errors.js";
import { known } from "../../base/option-checks.js";

/** What an actor is created with if its event finds none. */
export interface Creation {
  readonly input?: unknown;
}

/** The option's type. `input` is required if the machine needs one. */
export type CreateOption<Input, Given = Input> = undefined extends Input
  ? { readonly input?: Given }
  : {} extends Input
    ? { readonly input?: Given }
    : { readonly input: Given };

/** Accepts undefined. @throws InvalidOptionError */
export function checkCreation(create: unknown): Creation | undefined {
  if (create === undefined) return undefined;
  if (typeof create !== "object" || create === null || Array.isArray(create))
    throw new InvalidOptionError("create", create, "{ input }, or {} for a machine without input");
  known("create", create as Creation, ["input"]);
  return create;
}
