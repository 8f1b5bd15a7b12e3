/** The name of an event's sender takes room in a message, but does not shorten a batch that fits. */
import { expect, it } from "vitest";
import { CallQueue } from "../../src/actors/cluster/calls/call-queue.js";

const SENDER = "device/0b6f6c1e-5a53-4c0e-9d0a-3f1c2b7e8a41";

function callsInBatch(sender: string | undefined, roomBytes: number): number {
  const queue = new CallQueue();
  for (let n = 0; n < 300; n++)
    queue.add({ operation: "send", data: new Uint8Array(96), sender, next: null, previous: null } as never);
  return queue.nextBatch(1_000, 2 * roomBytes).length;
}

it("a sender's name shortens a batch for a durable actor only if the message is full", () => {
  expect([callsInBatch(undefined, 500_000), callsInBatch(SENDER, 500_000)]).toEqual([256, 256]);
  expect(callsInBatch(SENDER, 20_000)).toBeLessThan(callsInBatch(undefined, 20_000));
});
