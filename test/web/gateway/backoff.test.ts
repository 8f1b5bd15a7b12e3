/** The client's timers. No application runs here, because its timers would be counted as well. */
import { expect, it, onTestFinished, vi } from "vitest";
import { connectActors } from "../../../src/browser.js";

it("backs off, and gives up a connection that is silent", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const failing = vi.fn(() => Promise.reject(new TypeError("fetch failed")));
  const silent = vi.fn(() => new Promise<Response>(() => {}));
  const clients = [failing, silent].map((fetch) => connectActors("/actors", { fetch }));
  for (const client of clients) client.ref("chat", "ann/1").subscribe(() => {});
  await vi.advanceTimersByTimeAsync(60_000);
  expect(failing.mock.calls.length).toBeGreaterThan(6);
  expect(failing.mock.calls.length).toBeLessThan(22);
  expect(silent).toHaveBeenCalledTimes(2);
  for (const client of clients) client.close();
  await vi.advanceTimersByTimeAsync(0);
  expect(vi.getTimerCount()).toBe(0);
});

it("ends the backoff when an event is accepted, and leaves an attempt in flight alone", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const watch = vi.fn((): Promise<Response> => Promise.resolve(new Response(null, { status: 401 })));
  const fetch = (url: string) => (url.endsWith("/watch") ? watch() : Promise.resolve(Response.json({})));
  const client = connectActors("/actors", { fetch });
  onTestFinished(client.close);
  const ref = client.ref("chat", "ann/1");
  ref.subscribe(() => {});
  while (watch.mock.calls.length < 8) await vi.advanceTimersToNextTimerAsync();
  watch.mockClear().mockReturnValue(new Promise(() => {}));
  for (let count = 0; count < 2; count++) {
    await ref.request({ type: "ask" });
    await vi.advanceTimersByTimeAsync(1);
    expect(watch).toHaveBeenCalledTimes(1);
  }
});
