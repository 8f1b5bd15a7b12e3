/** An application wraps its handlers, which must not hide their waits from the lender of slots. */
import { expect, it } from "vitest";
import { type App, startApp } from "../../src/app.js";
import { testApp } from "../../src/testing/index.js";
import { double } from "./shop.js";

it.for([
  ["startApp", (options: object) => startApp({ name: "shop", storage: "memory", logger: "silent", ...options })],
  ["testApp", (options: object) => testApp({ name: "shop", ...options })],
] as const)("under %s, a declared handler lends its only slot to the task that it awaits", async ([, start]) => {
  const tasks = double.handler(
    async ({ input }): Promise<number> =>
      input === 0 ? 1 : 2 * (await (await app.tasks.create(double, input - 1)).result),
    { slots: 1 },
  );
  await using app: Pick<App, "tasks"> & AsyncDisposable = await start({ tasks });
  expect(await (await app.tasks.create(double, 3)).result).toBe(8);
});
