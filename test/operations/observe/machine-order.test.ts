/** The order of the steps in the machines' sequence diagram, and its bounds. */
import { expect, test } from "vitest";
import { clockOffsets, inOrder } from "../../../src/operations/observe/machine-sequence/order.js";
import {
  type History,
  type MachineStep,
  shortened,
} from "../../../src/operations/observe/machine-sequence/selection.js";

function step(to: string, event: string, from = "", atMs = 0): MachineStep {
  return { to, event, from, isFromMachine: from !== "", atMs, state: "", missingBefore: 0 };
}

test("machines that answer each other within one millisecond keep the order of cause and effect", () => {
  const a = [step("a", "1"), step("a", "4", "c")];
  const b = [step("b", "2", "a"), step("b", "5", "a")];
  const c = [step("c", "3", "b")];
  for (const histories of [
    [a, b, c],
    [c, b, a],
    [b, a, c],
  ]) {
    expect(inOrder(histories).map(({ event }) => event)).toEqual(["1", "2", "3", "4", "5"]);
  }
});

test("a machine's own order outlasts a clock that is set back", () => {
  const ordered = inOrder([[step("a", "1", "", 9), step("a", "2", "", 1)]]);
  expect(ordered.map(({ event }) => event)).toEqual(["1", "2"]);
});

test("only a clock that differs from the others by more than a round trip is corrected", () => {
  const leads = [{ minMs: 5_098, maxMs: 5_102 }, { minMs: 95, maxMs: 103 }, null, { minMs: 97, maxMs: 140 }];
  expect(clockOffsets(leads)).toEqual([5_000, 0, 0, 0]);
});

test("a busy machine does not push out the steps of a quiet one, and its own are counted", () => {
  const history = (name: string, length: number): History => {
    const steps = Array.from({ length }, () => step(name, "ping"));
    return { name, type: "node", status: "active", state: "", problem: "", clockLead: null, steps };
  };
  const [busy, quiet] = shortened([history("busy", 1_000), history("quiet", 10)]);
  expect([busy?.steps.length, busy?.steps[0]?.missingBefore, quiet?.steps.length]).toEqual([490, 510, 10]);
});
