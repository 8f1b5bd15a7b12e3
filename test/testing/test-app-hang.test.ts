/** It waits out the real bound of `pass`. */
import { expect, it } from "vitest";
import { testApp } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";

it("rejects a pass with the name of a handler that never ends, and can pass once it has ended", async () => {
  let end = (): void => {};
  const tasks = { stuck: () => new Promise<void>((resolve) => (end = resolve)) };
  await using app = await testApp({ name: "shop", tasks, startAt: 0, logger: recorder().logger });
  await app.tasks.create({ type: "stuck", id: "s-1", delayMs: 1_000 });
  await expect(app.pass(5_000)).rejects.toThrow("the handler of task s-1 (stuck)");
  expect(app.nowMs).toBe(1_000);
  end();
  await app.pass(4_000);
  expect((await app.tasks.explain("s-1")).state).toBe("completed");
});
