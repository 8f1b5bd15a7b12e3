/** One end of a link, and what acknowledges many of them, apart from any node. */
import { expect, test } from "vitest";
import { Acknowledger } from "../../../../src/tree/session/acknowledger.js";
import { Channel, type ChannelPort } from "../../../../src/tree/session/channel.js";
import { type FrameLetter, frameApart } from "../../../../src/tree/session/frame-letter.js";
import { decodeFrame, encodeFrame } from "../../../../src/tree/protocol/codec.js";
import type { Message } from "../../../../src/tree/protocol/messages.js";
import { SimulatedClock } from "../../../../src/testing/world/simulated-clock.js";

interface Written {
  readonly frame: FrameLetter;
  readonly ttlMs: number;
}

/** A parent's end; what it writes is noted. */
function parentEnd(session = "s", clock = new SimulatedClock(), overrides: Partial<ChannelPort> = {}) {
  const written: Written[] = [];
  const port: ChannelPort = {
    clock,
    maxPayloadBytes: 1_048_576,
    get heardAtMs() {
      return clock.now();
    },
    ackKind: "heartbeat.ack",
    publish: (frame, ttlMs) => written.push({ frame, ttlMs }) > 0,
    deliver: () => {},
    drop: () => {},
    credit: () => 0,
    awaitAck: () => {},
    isBusy: () => false,
    onHeader: () => {},
    overrun: () => {},
    ...overrides,
  };
  return { channel: new Channel(port, { version: 1, session, broadcastStart: 0 }), written };
}

test("a frame with anything in sequence is worth sending late, in whatever order it comes", () => {
  const { channel, written } = parentEnd();
  const refill = (): void => channel.forward({ kind: "heartbeat.ack", seq: -3 });
  const others: Readonly<Record<string, () => void>> = {
    alone: () => {},
    "before what is not": () => channel.acknowledge(),
    "before what is": () => channel.send({ kind: "heartbeat.ack", seq: 0 }, true),
  };
  for (const other of Object.values(others)) {
    refill();
    other();
    channel.flush();
    other();
    refill();
    channel.flush();
  }
  channel.acknowledge();
  channel.flush();
  expect(written.map(({ ttlMs }) => ttlMs)).toEqual([...Array.from({ length: 6 }, () => 10_000), 0]);
  channel.close();
});

test("a frame with a call is not worth sending late: it would tell how long its caller still waited then", () => {
  const { channel, written } = parentEnd();
  const content = {
    name: "pay",
    input: new Uint8Array(),
    deadlineMs: 1_000,
    minSyncVersion: 0,
    meta: null,
    origin: null,
    urgent: false,
  };
  channel.send({ kind: "command.run", seq: 0, commandId: "one", target: "", idempotent: false, ...content });
  channel.send({ kind: "command.cancel", seq: 0, commandId: "one" });
  channel.flush();
  channel.send({ kind: "command.cancel", seq: 0, commandId: "one" });
  channel.flush();
  expect(written.map(({ ttlMs }) => ttlMs)).toEqual([0, 10_000]);
  channel.close();
});

test("what is acknowledged along with a broadcast never makes it unreadable, whatever room there is", async () => {
  const clock = new SimulatedClock();
  for (const count of [65_536, 65_537]) {
    const acknowledger = new Acknowledger({
      clock,
      maxPayloadBytes: 2 ** 24,
      openCount: count,
      distantCount: count,
      publish: () => {},
    });
    for (let n = 0; n < count; n++) {
      const { channel } = parentEnd(`s${n}`, clock);
      channel.ackAtMs = clock.now();
      acknowledger.add(channel, clock.now() + 50);
    }
    const along = acknowledger.takeAlong(2 ** 23);
    expect(along).toHaveLength(count === 65_536 ? 1 : 0);
    expect(decodeFrame(encodeFrame(frameApart(along, "b")), "down")).toMatchObject({ kind: "frame" });
    acknowledger.close();
  }
});

// With one frame a turn, caller and executor worked by turns, and commands took half as long again.
test("a busy turn writes frames while it goes on, of half of what is under way, 64 to 256 messages", () => {
  const { channel, written } = parentEnd();
  for (let sent = 0; sent < 1_100; sent++) channel.send({ kind: "heartbeat.ack", seq: 0 }, true);
  channel.flush();
  expect(written.map(({ frame }) => frame.messages.length)).toEqual([64, 64, 127, 254, 256, 256, 79]);
});

test("a peer that acknowledges none of too many messages loses its session, but only after a long time", async () => {
  const clock = new SimulatedClock();
  let overruns = 0;
  const { channel } = parentEnd("s", clock, { unackedMax: 2, overrun: () => void overruns++ });
  const sendFor = async (seconds: number): Promise<void> => {
    for (let tick = 0; tick < 10 * seconds; tick++) {
      channel.send({ kind: "command.cancel", seq: 0, commandId: "id" });
      channel.takeAck(0);
      await clock.advance(100);
    }
  };
  await sendFor(45);
  expect(overruns).toBe(0);
  await sendFor(15);
  expect(overruns).toBe(1);
});

test.for([
  [5_000, 0],
  [7_000, 1],
])(
  "a full session whose credit has shrunk from 5,000 gets %i calls, and ends %i times",
  async ([calls = 0, expected]) => {
    const clock = new SimulatedClock();
    let credit = 5_000;
    let overruns = 0;
    const { channel } = parentEnd("s", clock, { unackedMax: 2, credit: () => credit, overrun: () => void overruns++ });
    for (const told of [5_000, 0]) {
      credit = told;
      channel.sendAlone({ kind: "heartbeat.ack", seq: 0 });
    }
    const request = { kind: "status.request", seq: 0 } as Message;
    const messages = Array.from({ length: calls }, () => request);
    channel.receive({ version: 1, session: "s", ack: 0, broadcastAck: 0, credit: 0, messages });
    for (let sent = 0; sent < 5; sent++) channel.send({ kind: "command.cancel", seq: 0, commandId: "id" });
    await clock.advance(1);
    expect(overruns).toBe(expected);
  },
);
