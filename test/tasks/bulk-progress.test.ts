/** An operator's bulk action may outlast its timeout. */
import { expect, test } from "vitest";
import { sleep } from "../../src/base/async/sleep.js";
import { watchProgress } from "../../src/operations/observe/in-time.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { hostedTree } from "../coordination/kit.js";

test("an action times out only after a whole timeout without progress", async () => {
  const { world, a } = await hostedTree();
  const watch = watchProgress({ ...new Observer(a, { timeoutMs: 1_000 }).source, onProgress: () => {} });
  const work = async (pauseMs: number): Promise<string> => {
    for (let count = 1; count <= 5; count += 1) {
      watch.source.onProgress?.({ count, total: 5 });
      await sleep(a.clock, pauseMs);
    }
    return "done";
  };
  expect(await world.settle(watch.inTime("the action", work(700)))).toBe("done");
  expect(await world.failure(watch.inTime("the action", work(3_000)))).toMatchObject({ code: "WAIT_TIMED_OUT" });
});
