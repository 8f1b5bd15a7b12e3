/** The benchmark `service` gives no figures for a service that loses, repeats or misdirects events. */
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import * as xstate from "xstate";
import { type Acceptor, Clients } from "../../benchmarks/service/clients.js";
import type { Messaging } from "../../benchmarks/service/machines.js";
import { receiverMachine, source } from "../../benchmarks/service/traffic-machines.js";

const ONCE = { count: 1, ms: 0 };

/** Sends one value on the connection `w-0`. The service replies to each of `addressees`. */
async function sendOne(addressees: readonly string[]): Promise<void> {
  const clients = new Clients("w", ["g0"], 0);
  const reply = (value: number): void => addressees.forEach((id) => clients.replied(id, value));
  const acceptor: Acceptor = { open: ({ id }) => clients.started(id, reply), close: (id) => clients.stopped(id) };
  await clients.connect(acceptor, ONCE);
  await clients.send(ONCE);
}

test("one reply to the sender passes", async () => {
  await expect(sendOne(["w-0"])).resolves.toBeUndefined();
});

test.each([
  ["lost", [], "missing: reply 1 to w-0"],
  ["repeated", ["w-0", "w-0"], "unexpected: reply 1 to w-0"],
  ["misdirected", ["w-1"], "unexpected: reply 1 to w-1"],
])("a %s reply fails the run", async (_, addressees, message) => {
  await expect(sendOne(addressees)).rejects.toThrow(message);
});

/** Sends a chunk of three events, of which the receiver gets those with these serial numbers. */
async function sendChunk(serials: readonly number[]): Promise<void> {
  const events: xstate.AnyEventObject[] = [];
  const collect: Messaging["send"] = (_address, event) => (args) => void events.push(event(args));
  const { machine, send } = source(xstate, collect, ["receiver"], { textBytes: 1, chunkSize: 3, chunks: 1 });
  const sender = xstate.createActor(machine).start();
  const reply: Messaging["send"] = (_address, event) => (args) => sender.send(event(args));
  const receiver = xstate.createActor(receiverMachine(xstate, reply)).start();
  const sending = send();
  await setImmediate();
  for (const serial of serials) receiver.send(events[serial]);
  await sending;
}

test("a chunk that arrives in order is confirmed", async () => {
  await expect(sendChunk([0, 1, 2])).resolves.toBeUndefined();
});

test.each([
  ["missing", [0, 2]],
  ["repeated", [0, 1, 1, 2]],
  ["reordered", [1, 0, 2]],
])("a chunk with a %s event fails the run", async (_fault, serials) => {
  await expect(sendChunk(serials)).rejects.toThrow("missing, repeated or out of order");
});
