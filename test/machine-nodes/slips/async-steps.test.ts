/** XState takes the promise of an `async` guard for true, and loses the result of an `async` `assign`. */
import { expect, it } from "vitest";
import { and, type AnyStateMachine, assign, createMachine, enqueueActions, not } from "xstate";
import { actorKind, liveKind } from "../../../src/app.js";
import { createNode, memoryTransport } from "../../../src/index.js";

const late = (async () => false) as never;
const machineOf = (config: object): AnyStateMachine => createMachine({ id: "door", ...config } as never);
const guarded = machineOf({ on: { go: { guard: late } } });

it.each([
  ["a guard in the state door", guarded],
  ["a guard in the state door", machineOf({ always: { guard: and([not(late)]) } })],
  ["the guard may", machineOf({}).provide({ guards: { may: late } })],
  ["an assign", machineOf({ entry: assign(late) })],
  ["an enqueueActions", machineOf({ on: { go: { actions: enqueueActions(late) } } })],
  ["the context", machineOf({ context: late })],
  ["a guard in the state door", createMachine({ invoke: { src: guarded } })],
])("rejects a machine in which %s is async (%#)", (what, machine) => {
  const message = `${what} of door is async`;
  expect(() => createNode({ path: "door", transport: memoryTransport(), machine })).toThrow(message);
  expect(() => actorKind("door", machine)).toThrow(message);
  expect(() => liveKind("door", machine)).toThrow(message);
});
