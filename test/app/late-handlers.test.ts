/** Handlers that are registered after the start, as frameworks do. */
import { expect, test } from "vitest";
import { startApp } from "../../src/app.js";

const logger = { debug() {}, info() {}, warn() {}, error() {} };
const options = { name: "shop", storage: "memory", logger };

test.each([
  [{}, {}, 10],
  [{ slots: 3 }, {}, 3],
  [{ slots: 3 }, { slots: 2 }, 2],
])("with parts.tasks %o, app.tasks.work with %o has %i slots", async (tasks, own, slots) => {
  await using app = await startApp({ ...options, parts: { tasks } });
  const { id } = await app.tasks.work({ mail: () => "sent" }, own);
  expect(await app.tasks.worker(id)).toMatchObject({ slots });
});

test("a stop lets a handler of app.tasks.work finish before its signal aborts", async () => {
  const app = await startApp(options);
  let stopping: Promise<void> | undefined;
  const wasAborted = new Promise<boolean>((resolve) => {
    void app.tasks.work({
      charge: async ({ signal }) => {
        stopping = app.stop();
        await new Promise((later) => setTimeout(later, 200));
        resolve(signal.aborted);
      },
    });
  });
  await app.tasks.create({ type: "charge" }).catch(() => {});
  expect(await wasAborted).toBe(false);
  await stopping;
});
