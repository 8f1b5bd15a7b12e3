import { expect, test } from "vitest";
import { encodeFrame } from "../../../src/tree/protocol/codec.js";
import { UNDEFINED_PAYLOAD } from "../../../src/tree/protocol/payloads/payload.js";
import { broadcastFrame, decodeCarried } from "../../../src/tree/session/frame-letter.js";
import { World } from "../node/kit.js";

// The stall was missing from the deadline, and the receiver took it off once more as lateness: the call timed out early.
test.each([
  ["fast", []],
  ["general", [{ kind: "heartbeat.ack", seq: 0 }]],
] as const)(
  "a frame whose sender stalls on the %s path tells a time and a deadline that belong together",
  (_, others) => {
    let nowMs = 100;
    const clock = Object.assign(new World().clock, { now: () => nowMs });
    const call = { seq: 1, commandId: "c", target: "", name: "work", input: UNDEFINED_PAYLOAD, minSyncVersion: 0 };
    const message = {
      ...call,
      kind: "command.run",
      idempotent: false,
      urgent: false,
      meta: null,
      origin: null,
      get deadlineMs() {
        nowMs = 400;
        return 1_000 - nowMs;
      },
    } as const;
    expect(decodeCarried(encodeFrame(broadcastFrame([message, ...others], "s", clock)), "down")).toMatchObject({
      frame: { writtenAtMs: 400, messages: [{ deadlineMs: 600 }, ...others] },
    });
  },
);
