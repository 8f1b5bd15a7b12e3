// A handler reads `attemptsMax` and `createdAtMs` as numbers, and its unit test builds the argument by hand.
import assert from "node:assert/strict";
import type { RunningTask } from "fractal-tree/services";

function remind({ attempt, attemptsMax, createdAtMs }: RunningTask): string {
  return `${attemptsMax - attempt} attempts left since ${new Date(createdAtMs).getUTCFullYear()}`;
}

const running: RunningTask = {
  id: "reminder-7",
  type: "reminder",
  input: null,
  meta: null,
  attempt: 1,
  attemptsMax: 3,
  createdAtMs: 0,
  token: 1,
  signal: new AbortController().signal,
  progress: () => Promise.resolve(),
  blocked: () => Promise.resolve(),
};
assert.equal(remind(running), "2 attempts left since 1970");
