/** An actor's summary names an event only where its machine handles one. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind } from "../../../src/app.js";
import { testApp } from "../../../src/testing/index.js";

const after = { 60_000: "#end" };

it.each([
  ["only a timer", { after }, /^It waits in a for a timer at \S+Z\.$/],
  ["a wildcard", { after, on: { "*": "#end" } }, /Z or an event\.$/],
  [
    "an event above the innermost state",
    { on: { go: "#end" }, initial: "b", states: { b: {} } },
    /in a\.b for an event\.$/,
  ],
  ["nothing", {}, /^It stays in a, where it handles no events and waits for nothing\.$/],
])("explains a state with %s", async (_, a, summary) => {
  const kind = actorKind(
    "door",
    createMachine({ initial: "a", states: { a, end: { id: "end", on: { again: "a" } } } }),
  );
  await using app = await testApp({ name: "house", actors: [kind] });
  await app.actors.of(kind).create("d");
  expect((await app.actors.of(kind).explain("d")).summary).toMatch(summary);
});
