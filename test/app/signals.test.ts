import { expect, it, onTestFinished, vi } from "vitest";
import { startApp, stopOnSignals } from "../../src/app.js";

const signals = ["SIGUSR2"] as const;

it("stops the application after before, which can still use it", async () => {
  await using app = await startApp({ name: "shop", storage: "memory" });
  let wasReady = false;
  const before = async (): Promise<void> => {
    await app.store.put("last", 1);
    wasReady = app.health.ready;
  };
  stopOnSignals(app, { signals, before });
  process.emit("SIGUSR2");
  expect([await app.ended, wasReady]).toEqual(["stopped", true]);
});

it("stops after beforeTimeoutMs if before hangs, and warns", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await using app = await startApp({ name: "shop", storage: "memory" });
  stopOnSignals(app, { signals, before: () => new Promise(() => {}), beforeTimeoutMs: 10 });
  process.emit("SIGUSR2");
  expect(await app.ended).toBe("stopped");
  expect(warn.mock.calls).toMatchObject([[{ code: "WAIT_TIMED_OUT" }]]);
});
