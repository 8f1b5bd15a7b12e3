/** A replica's last join must not end its process. */
import { setImmediate } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { JoinLoop } from "../../src/app/settings/join-loop.js";

it("leaves no unhandled rejection if the lease is lost because the node has ended", async () => {
  const unhandled = vi.fn();
  process.on("unhandledRejection", unhandled);
  onTestFinished(() => void process.off("unhandledRejection", unhandled));
  const end = new AbortController();
  const lease = { signal: end.signal, keep: () => () => {} };
  let joins = 0;
  const underAnyLease = async (work: (lease: unknown) => unknown) => {
    joins += 1;
    end.signal.throwIfAborted();
    return work(lease);
  };
  const loop = new JoinLoop({ client: { underAnyLease }, ended: end.signal, joinUnder: async () => lease } as never);
  await loop.start(end.signal);
  end.abort();
  await setImmediate();
  expect([joins, unhandled.mock.calls]).toEqual([2, []]);
});
