/** `testActor` delivers the messages that an actor sends to itself. */
import { expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, sendToActor } from "../../src/actors.js";
import { testActor } from "../../src/testing/index.js";

function ticket(kind: string, initial: string, rounds: number) {
  const machine = createMachine({
    context: { count: 0 },
    initial,
    states: {
      open: { on: { close: "closing" }, after: { 1_000: "closing" } },
      closing: {
        entry: [
          assign({ count: ({ context }) => context.count + 1 }),
          sendToActor(kind, ({ self }) => self.id, { type: "unhandled" }),
          sendToActor(kind, ({ self }) => self.id, { type: "next" }),
        ],
        on: {
          next: [
            { guard: ({ context }) => context.count < rounds, target: "closing", reenter: true },
            { target: "archived" },
          ],
        },
      },
      archived: { on: { unhandled: "open" } },
    },
  });
  return actorKind("ticket", machine);
}

const events = [{ type: "close" }];

test.each([
  ["an event or a timer", "open", []],
  ["its creation", "closing", ["open"]],
])("an actor receives a chain of its own messages after %s", async (_, initial, unreached) => {
  expect(await testActor(ticket("ticket", initial, 5), { events })).toMatchObject({ unreached });
});

test("a message to the same id of another kind is not delivered", async () => {
  expect(await testActor(ticket("other", "open", 1), { events })).toMatchObject({ unreached: ["archived"] });
});

test("an endless chain fails the path", async () => {
  await expect(testActor(ticket("ticket", "closing", Infinity))).rejects.toThrow("messages to itself in a row");
});
