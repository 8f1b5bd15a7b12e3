/** Which orders the model of the list lets reach the successor of a finished child. */
import { expect, test } from "vitest";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import { History } from "../fleet/history.js";
import { ListModel } from "./list-model.js";
import type { ChildrenRule } from "./rules.js";
import { type Run, Runs } from "./runs.js";

/** A child finishes, and is listed again before and after its parent has heard of that. Its successor gets the order. */
function brokenBy(sent: "before" | "after"): readonly string[] {
  const history = new History<ChildrenRule>(new SimulatedClock());
  const list = new ListModel(history, new Runs());
  const order = { type: "order", orderId: 1 } as const;
  const first = { id: "a", version: 1, end: "finished" } as Run;
  const second = { ...first, end: null };
  list.list({ id: "a", args: { version: 1 } });
  list.started(first);
  if (sent === "before") list.sent("a", order, { isEvent: true });
  list.relisted("a");
  if (sent === "after") list.sent("a", order, { isEvent: true });
  list.finishHeard(first);
  list.relisted("a");
  list.started(second);
  list.received(second, order);
  return history.broken.map(({ invariant }) => invariant);
}

test("an order may reach the successor if it was sent after the finished child was listed again", () => {
  expect(brokenBy("after")).toEqual([]);
});

test("an order must not reach the successor if it was sent before", () => {
  expect(brokenBy("before")).toEqual(["reaches-entry"]);
});
