/** The client's timers. No application runs here, because its timers would be counted as well. */
import { expect, it, onTestFinished, vi } from "vitest";
import { connectActors } from "../../src/browser.js";

it("backs off, and gives up a connection that is silent", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const failing = vi.fn(() => Promise.reject(new TypeError("fetch failed")));
  const silent = vi.fn(() => new Promise<Response>(() => {}));
  const clients = [failing, silent].map((fetch) => connectActors("/actors", { fetch }));
  for (const client of clients) client.ref("chat", "ann/1");
  await vi.advanceTimersByTimeAsync(60_000);
  expect(failing.mock.calls.length).toBeGreaterThan(6);
  expect(failing.mock.calls.length).toBeLessThan(22);
  expect(silent).toHaveBeenCalledTimes(2);
  for (const client of clients) client.close();
  await vi.advanceTimersByTimeAsync(0);
  expect(vi.getTimerCount()).toBe(0);
});
