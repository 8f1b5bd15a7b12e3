/** The order in which a link's values leave. */
import { expect, it } from "vitest";
import { UploadWindow } from "../../../src/tasks/links/upload-window.js";

it("keeps the order, skips a request that was given up, and goes on after a rejection", async () => {
  const window = new UploadWindow(() => Infinity);
  const sent: string[] = [];
  const run = (name: string, bytes: number, signal = new AbortController().signal): Promise<void> => {
    const send = (): Promise<void> => {
      sent.push(name);
      return name === "rejected" ? Promise.reject(new Error(name)) : Promise.resolve();
    };
    return window.run(bytes, send, signal);
  };
  const cancel = new AbortController();
  const runs = [run("first", 5_000), run("cancelled", 5_000, cancel.signal), run("rejected", 60_000), run("small", 1)];
  cancel.abort();
  const ends = await Promise.allSettled(runs);
  expect(ends.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "rejected", "fulfilled"]);
  expect(sent).toEqual(["first", "rejected", "small"]);
  expect(window.usedBytes).toBe(0);
});
