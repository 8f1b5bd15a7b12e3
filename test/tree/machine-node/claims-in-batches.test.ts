/** The name of an event's sender takes room in a message, but does not shorten a batch that fits. */
import { expect, it } from "vitest";
import { CallQueue } from "../../../src/actors/cluster/calls/call-queue.js";
import { EventQueue } from "../../../src/tree/node/machine/events/event-queue.js";

const SENDER = "device/0b6f6c1e-5a53-4c0e-9d0a-3f1c2b7e8a41";

function eventsInBatch(actor: string | undefined, roomBytes: number): number {
  const queue = new EventQueue("hq", true);
  const queued = { event: { type: "n" }, type: "n", bytes: 512, untilMs: 0, isForParent: false, restarts: 0 };
  for (let n = 0; n < 300; n++) queue.add({ ...queued, addressee: undefined, actor });
  return queue.peekBatch(roomBytes).length;
}

function callsInBatch(sender: string | undefined, roomBytes: number): number {
  const queue = new CallQueue();
  for (let n = 0; n < 300; n++)
    queue.add({ operation: "send", data: new Uint8Array(96), sender, next: null, previous: null } as never);
  return queue.nextBatch(1_000, 2 * roomBytes).length;
}

it.for([
  { target: "a node", inBatch: eventsInBatch },
  { target: "a durable actor", inBatch: callsInBatch },
])("a sender's name shortens a batch for $target only if the message is full", ({ inBatch }) => {
  expect([inBatch(undefined, 500_000), inBatch(SENDER, 500_000)]).toEqual([256, 256]);
  expect(inBatch(SENDER, 20_000)).toBeLessThan(inBatch(undefined, 20_000));
});
