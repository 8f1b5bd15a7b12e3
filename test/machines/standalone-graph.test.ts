/** What the guide to model-based tests says about `@xstate/graph` and the coordination machine. */
import { createTestModel, getShortestPaths as standalonePaths } from "@xstate/graph";
import { expect, it } from "vitest";
import { getShortestPaths } from "xstate/graph";
import { coordinationMachine } from "../../machines/index.js";
import {
  BOTH_READY,
  changed,
  CHILD,
  type CoordinationSnapshot,
  FAULT,
  ONE_READY,
  requested,
  SHUTDOWN,
  UPLINK_OPENED,
} from "./coordination-kit.js";

const OPTIONS = {
  input: CHILD,
  events: [requested(ONE_READY), changed(BOTH_READY), changed(ONE_READY), UPLINK_OPENED, FAULT, SHUTDOWN],
  serializeState: ({ value, context }: CoordinationSnapshot) => JSON.stringify([value, context]),
};

it("@xstate/graph reaches the same states of the coordination machine as xstate/graph", () => {
  const reached = standalonePaths(coordinationMachine, OPTIONS).map(({ state }) => state.value);
  expect(reached).toEqual(expect.arrayContaining(["SYNCHRONIZED", "DEGRADED", "FAILED"]));
  expect(reached).toEqual(getShortestPaths(coordinationMachine, OPTIONS).map(({ state }) => state.value));
});

it("createTestModel rejects the coordination machine for its timeouts", () => {
  expect(() => createTestModel(coordinationMachine)).toThrow("After events on test machines are not supported");
});
