/** Bugs that break the promises of live actors. Each name has the invariant that must notice it. */
import type { Mutation } from "../../../simulation/mutations/mutation.js";
import type { Invariant } from "./history.js";

function known(invariant: Invariant, name: string, bug: string, file: string, find: string, replace: string): Mutation {
  return { name: `live-${invariant}-${name}`, bug, edits: [{ file: `src/${file}`, find, replace }], withinSeeds: 200 };
}

const DIRECTORY = "actors/directory/live-directory.ts";
const ACTOR = "actors/live/live-actor.ts";

export const LIVE_MUTATIONS: readonly Mutation[] = [
  known(
    "newest-wins",
    "by-clock",
    "the wall clock decides even against a registered start",
    DIRECTORY,
    "const wins = follows || (isLater && !precedes);",
    "const wins = isLater;",
  ),
  known(
    "found",
    "no-rebuild",
    "a new root reports actors as gone before their replicas have reported",
    "actors/live/locator.ts",
    "if (route === null && !listing.isComplete) throw new RebuildingError();",
    "",
  ),
  known(
    "outage",
    "asks-root",
    "a call to an actor of the same replica asks the root first",
    "actors/live/live-calls.ts",
    "if (actor?.answersAtOnce === true) {",
    "if (actor?.answersAtOnce === true) {\nawait deadline.race(this.#client.locator.find(key).catch(() => null));",
  ),
  known(
    "gone",
    "kept-entries",
    "the root keeps the entries of a replica that it has lost",
    DIRECTORY,
    "if (replica.entries > 0) for (const key of this.#entries.keys()) this.#withdraw(key, replica);",
    "",
  ),
  known(
    "at-most-once",
    "repeats",
    "an actor applies an event again whose answer was lost",
    ACTOR,
    "else if (number <= (numbers[at] as number)) return true;",
    "",
  ),
  known(
    "contained-crash",
    "always-restarts",
    "an actor starts again after a crash, although its kind is temporary",
    ACTOR,
    'if (this.definition.settings.restart !== "transient") return null;',
    "",
  ),
  known(
    "messages",
    "given-up",
    "a message to a durable actor is given up in a short outage",
    "actors/live/outbox.ts",
    "timeoutMs: 86_400_000",
    "timeoutMs: 500",
  ),
];
