import { expect, it } from "vitest";
import { encodeEvent } from "../../src/actors/shard/history/history-event.js";
import { toStoredError } from "../../src/statechart/stored-error.js";

it("keeps an invocation's error and its causes in the history, without any stack", () => {
  const parts = new AggregateError([new Error("part")], "parts", { cause: toStoredError(new Error("stored")) });
  const error = new Error("outer", { cause: parts });
  const { event } = encodeEvent({ type: "xstate.error.actor.run", error }, undefined, 100_000);
  expect(event).not.toContain("stack");
  expect(JSON.parse(event)).toMatchObject({
    error: { message: "outer", cause: { errors: [{ message: "part" }], cause: { message: "stored" } } },
  });
});
