// A unit test builds a handler's argument by hand, with the members that this release has.
import assert from "node:assert/strict";
import { operation, task } from "fractal-tree/app";
import type { RunningTask } from "fractal-tree/services";

// @ts-expect-error 0.2.0 requires two more members, and where releases conflict, the latest holds.
const running: RunningTask<{ order: number }> = {
  id: "receipt-7",
  type: "receipt",
  input: { order: 7 },
  meta: null,
  attempt: 1,
  token: 1,
  signal: new AbortController().signal,
  progress: () => Promise.resolve(),
  blocked: () => Promise.resolve(),
};

const sendReceipt = ({ input }: RunningTask<{ order: number }>): string => `sent ${input.order}`;
assert.equal(sendReceipt(running), "sent 7");

const handlers = task("receipt", operation<{ order: number }, string>()).handler(sendReceipt);
assert.equal(await handlers["receipt"]?.(running), "sent 7");
