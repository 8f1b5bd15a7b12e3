/** Bulk actions on more runs than one page or one timeout holds. */
import { expect, test } from "vitest";
import { BULK_RUN_ACTIONS } from "../../../src/operations/observe/runs/bulk-runs.js";
import type { Source } from "../../../src/operations/observe/source.js";

const RUNS = 25_000;

/** Each cancellation takes a millisecond. That of every thousandth run fails, so the run stays in the list. */
function cancelAll(onProgress: Source["onProgress"], signal = new AbortController().signal) {
  const running = new Set(Array.from({ length: RUNS }, (_, n) => String(n)));
  let nowMs = 0;
  const flows = {
    list: async ({ offset, limit }: { offset: number; limit: number }) =>
      [...running].slice(offset, offset + limit).map((id) => ({ id })),
    async cancel(id: string) {
      nowMs += 1;
      if (Number(id) % 1_000 === 0) throw new Error("stuck");
      running.delete(id);
    },
  };
  const endpoint = { clock: { now: () => nowMs } };
  const source = { endpoint, runs: async () => flows, within: { timeoutMs: 1_000, signal }, onProgress };
  return BULK_RUN_ACTIONS["run.cancelMany"].run(source as never, { name: "sync" } as never, "ada");
}

test("a caller that follows the progress has every run tried once", async () => {
  let latest = {};
  const done = await cancelAll((progress) => (latest = progress));
  expect(done).toMatchObject({ count: RUNS - 25, failed: 25, hasMore: false });
  expect(latest).toEqual({ count: RUNS, total: RUNS });
});

test("any other caller is answered in time, and learns that runs remain", async () => {
  expect(await cancelAll(undefined)).toMatchObject({ count: 700, hasMore: true });
});

test("an interruption ends the action", async () => {
  const interrupted = new AbortController();
  expect(await cancelAll(() => interrupted.abort(), interrupted.signal)).toMatchObject({ count: 8, hasMore: true });
});
