/** When a batch leaves, and how it is cut into frames, apart from any channel. */
import { expect, test } from "vitest";
import { SimulatedClock } from "../../../../src/testing/world/simulated-clock.js";
import { estimateBytes, FRAME_OVERHEAD_BYTES } from "../../../../src/tree/protocol/codec.js";
import type { Message } from "../../../../src/tree/protocol/messages.js";
import { Batcher } from "../../../../src/tree/session/batcher.js";

const MESSAGE: Message = { kind: "command.cancel", seq: 0, commandId: "one" };

class TestBatcher extends Batcher {
  readonly clock = new SimulatedClock();
  /** The number of messages in each frame that was written. */
  readonly frames: number[] = [];
  inFlight = 0;
  hasOtherCalls = false;
  isPeerParallel = true;
  frameBytesMax = Infinity;
  bodyBytesMax = Infinity;

  send(count: number): void {
    for (let sent = 0; sent < count; sent++) {
      this.inFlight++;
      this.addToBatch(MESSAGE);
    }
  }

  protected writeFrame(messages: readonly Message[]): void {
    this.frames.push(messages.length);
  }
}

test("a batch on a quiet link leaves in a microtask", async () => {
  const batcher = new TestBatcher();
  batcher.send(3);
  expect(batcher.frames).toEqual([]);
  await Promise.resolve();
  expect(batcher.frames).toEqual([3]);
});

test("a batch on a busy link waits for the end of the event-loop iteration", async () => {
  const batcher = new TestBatcher();
  batcher.hasOtherCalls = true;
  batcher.send(1);
  await Promise.resolve();
  batcher.send(1);
  await batcher.clock.advance(0);
  expect(batcher.frames).toEqual([2]);
});

test.each([
  { inFlight: 0, isPeerParallel: true, count: 100, frames: [64, 36] },
  { inFlight: 1_000, isPeerParallel: true, count: 300, frames: [256, 44] },
  { inFlight: 0, isPeerParallel: false, count: 100, frames: [100] },
])("a large batch leaves early only for a peer that works in parallel: %j", ({ count, frames, ...link }) => {
  const batcher = Object.assign(new TestBatcher(), link);
  batcher.send(count);
  batcher.flush();
  expect(batcher.frames).toEqual(frames);
});

test("a batch is cut into frames that the transport carries", () => {
  const batcher = new TestBatcher();
  batcher.frameBytesMax = FRAME_OVERHEAD_BYTES + 2 * estimateBytes(MESSAGE);
  batcher.send(5);
  batcher.flush();
  expect(batcher.frames).toEqual([2, 2, 1]);
});
