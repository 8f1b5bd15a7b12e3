import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import type { ActorState } from "./state.js";

const RULE = "the result of postgresActors({ connectionString }) or logActors(log), or of memoryActors() for tests";

/** Checks the option `state`. The error has only the value's type, because a common mistake is a URL with a password. */
export function checkState(state: ActorState, methods: readonly ("open" | "has")[]): ActorState {
  if (methods.every((name) => typeof propertyOf(state, name) === "function")) return state;
  throw new InvalidOptionError("state", typeof state, RULE, `got a value of type ${typeof state}`);
}
