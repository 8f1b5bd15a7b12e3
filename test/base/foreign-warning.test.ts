import { once } from "node:events";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { emitAsWarning } from "../../src/base/mishaps.js";

test("an error of another realm, as under Jest, becomes a warning", async () => {
  const warned = once(process, "warning");
  emitAsWarning(runInNewContext('Object.assign(new Error("late"), { code: "LATE" })') as Error);
  expect(await warned).toMatchObject([{ message: "late", code: "LATE" }]);
});
