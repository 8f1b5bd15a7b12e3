/** `stepTimeMs` under a clock that moves during a step, and one that is set back. */
import { expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, startApp, stepTimeMs } from "../../../src/app.js";
import { SkippingClock } from "../../../src/testing/index.js";
import { recorder } from "../../app/shop.js";

class WrongClock extends SkippingClock {
  offsetMs = 0;

  override wallNow(): number {
    return super.wallNow() + this.offsetMs;
  }
}

it.each([1_000, -1_000])("stays the time that the history records when the clock jumps by %d ms", async (jumpMs) => {
  const clock = new WrongClock();
  const readTwice = (): number[] => {
    const beforeMs = stepTimeMs();
    clock.offsetMs += jumpMs;
    return [beforeMs, stepTimeMs()];
  };
  const machine = createMachine({
    context: () => ({ times: readTwice() }),
    on: { read: { actions: assign({ times: ({ context }) => [...context.times, ...readTwice()] }) } },
  });
  const reader = actorKind("reader", machine, { history: { keepMs: 60_000 } });
  await using app = await startApp({
    name: "shop",
    storage: "memory",
    actors: [reader],
    clock,
    logger: recorder().logger,
  });
  const readers = app.actors.of(reader);
  await readers.create("r");
  const { context } = await readers.send("r", { type: "read" });
  expect(context.times).toEqual((await readers.history("r")).flatMap(({ atMs }) => [atMs, atMs]));
});
