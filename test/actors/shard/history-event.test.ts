import { expect, it } from "vitest";
import type { AnyEventObject } from "xstate";
import { decodeEvent, encodeEvent } from "../../../src/actors/shard/history/history-event.js";

function redact({ type, output }: AnyEventObject): AnyEventObject {
  delete output.user.card;
  return { type, user: output.user };
}

it("gives redact a deep copy of an event that contains a function", () => {
  const user = { name: "a", card: "4242" };
  const encoded = encodeEvent({ type: "loaded", output: { user, close: () => {} } }, redact, 1_000);
  expect(decodeEvent(encoded)).toEqual({ type: "loaded", user: { name: "a" } });
  expect(user).toEqual({ name: "a", card: "4242" });
});
