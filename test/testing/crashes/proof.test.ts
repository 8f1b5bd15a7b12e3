/** The proof runs the user's guards and assigns in a process that must go on serving. */
import { setImmediate } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { crashOfChild, type Fields } from "./crashed.js";

const fail = (): never => {
  throw new RangeError("no price");
};
const tillOf = (context: object, add: (args: Fields) => unknown, go: (args: Fields) => unknown = fail) =>
  createMachine({ context, on: { add: { actions: assign({ last: add }) }, go: { actions: assign({ last: go }) } } });
const afterAdding = (count: number) => [...Array.from({ length: count }, () => ({ type: "add" })), { type: "go" }];

it("ends a step that waits for a date which stands still, and restores the globals", async () => {
  const globals = [Date, Math.random, process.env];
  const wait = (): void => {
    for (const endMs = Date.now() + 2; Date.now() < endMs;);
  };
  const report = await crashOfChild(tillOf({}, wait), afterAdding(2));
  expect([report.proof?.outcome, report.earlier?.proof?.outcome]).toEqual(["repeated", "missed"]);
  for (const [place, present] of [Date, Math.random, process.env].entries()) expect(present).toBe(globals[place]);
});

it("ends a loop that only the hidden context would end", async () => {
  const search = ({ context }: Fields): never => {
    for (let place = 0; place !== context.free;) place++;
    return fail();
  };
  const machineOptions = { publicContext: () => ({}) };
  const report = await crashOfChild(tillOf({ free: 2 }, fail, search), afterAdding(0), { machineOptions });
  expect(report.proof?.outcome).toBe("untried");
});

it("leaves no rejection unhandled that a stand-in has caused", async () => {
  const onRejection = vi.fn<() => void>();
  process.on("unhandledRejection", onRejection);
  onTestFinished(() => void process.off("unhandledRejection", onRejection));
  class Prices {
    query(): void {}
  }
  const load = async (prices: Prices): Promise<void> => prices.query();
  await crashOfChild(
    tillOf({ prices: new Prices() }, ({ context }) => load(context.prices)),
    afterAdding(2),
  );
  await setImmediate();
  expect(onRejection).not.toHaveBeenCalled();
});

it("takes the earlier steps only once if the crashing one needs no random number", async () => {
  const draw = vi.fn<() => number>(() => Math.random());
  const till = tillOf({ token: "abc" }, draw, ({ context }) => context.token === "abc" && fail());
  await crashOfChild(till, afterAdding(5));
  expect(draw.mock.calls.length).toBeLessThanOrEqual(10);
});
