/** When a node asks its parent for an acknowledgement, and how long it counts one as missing. */
import { expect, test } from "vitest";
import { ReachCheck } from "../../../../src/tree/node/parent/reach-check.js";
import type { Channel } from "../../../../src/tree/session/channel.js";

function stage() {
  const channel = { sentSeq: 0, acknowledgedSeq: 0, probe: () => void channel.sentSeq++ };
  return { channel, check: new ReachCheck(channel as unknown as Channel, 1_000, 0) };
}

test("an idle node asks once in an interval, and counts until the answer", () => {
  const { channel, check } = stage();
  expect([check.judge(999), channel.sentSeq]).toEqual([0, 0]);
  expect([check.judge(1_000), check.judge(1_700), channel.sentSeq]).toEqual([0, 700, 1]);
  channel.acknowledgedSeq = 1;
  expect([check.judge(1_800), check.judge(2_799), channel.sentSeq]).toEqual([0, 0, 1]);
});

test("a busy node whose parent is behind, but makes progress, neither asks nor counts", () => {
  const { channel, check } = stage();
  channel.sentSeq = 100;
  for (const nowMs of [2_000, 4_000, 6_000]) {
    channel.acknowledgedSeq++;
    expect(check.judge(nowMs)).toBe(0);
  }
  expect(channel.sentSeq).toBe(100);
});

test("a forgiven wait starts again", () => {
  const { check } = stage();
  check.judge(1_000);
  check.forgive();
  expect([check.judge(5_000), check.judge(5_100)]).toEqual([0, 100]);
});
