import { expect, it } from "vitest";
import { runSaga } from "./saga-simulation.js";

it("undoes each completed step once, in reverse order, with 150 seeds", () => {
  let undosStarted = 0;
  for (let seed = 1; seed <= 150; seed += 1)
    expect(() => (undosStarted += runSaga(seed)), `seed ${seed}`).not.toThrow();
  expect(undosStarted).toBeGreaterThan(150);
});

it.each([392, 434])("leaves a completed child alone when its step has an undo of its own (seed %i)", (seed) => {
  expect(runSaga(seed)).toBeGreaterThan(0);
});
