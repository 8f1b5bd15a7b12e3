/** How a session fills the gap that an outage has left, when every acknowledgement comes after the timeout. */
import { expect, it } from "vitest";
import { realClock } from "../../../../src/base/time/real-clock.js";
import { SequenceSender } from "../../../../src/tree/session/sequence-sender.js";

/** Returns a function that lets the timeout pass, acknowledges `seq`, and returns how many messages that repeats. */
function slowPeerAfter(messages: number): (seq: number) => number {
  let repeated = 0;
  const sender = new SequenceSender({
    clock: realClock,
    wakeAt: () => {},
    isFullPeer: true,
    broadcastBytes: 0,
    unackedMax: 65_536,
    repeatAtMs: (dueAtMs) => dueAtMs,
    ping: () => 1,
    timedOut: () => {},
    forward: () => void repeated++,
  });
  while (sender.sentSeq < messages) sender.take({ kind: "ack.frame", seq: 0 });
  return (seq) => {
    sender.written(0);
    sender.wake(Infinity);
    repeated = 0;
    sender.acknowledge(seq);
    return repeated;
  };
}

it("keeps doubling while the peer acknowledges whole batches", () => {
  expect([1, 3, 7, 15, 31, 63, 127].map(slowPeerAfter(500))).toEqual([2, 4, 8, 16, 32, 64, 64]);
});

it("keeps doubling past a few messages that came early, but not when many originals arrive", () => {
  expect([1, 3, 7, 17, 100].map(slowPeerAfter(500))).toEqual([2, 4, 8, 16, 2]);
});

it("sends few copies into a narrow link that delivers the originals one by one", () => {
  expect([1, 2, 3, 4, 5].map(slowPeerAfter(500))).toEqual([2, 2, 2, 2, 2]);
});

it("starts again after a part of a batch is lost", () => {
  expect([1, 3, 7, 8].map(slowPeerAfter(500))).toEqual([2, 4, 8, 2]);
});
