/** What a reader makes of the first records of a new consumer. */
import { expect, it } from "vitest";
import { type ConsumerMessage, JetStreamReader } from "../../src/log/jet-stream-reader.js";

const data = new Uint8Array(0);

function record(sequence: number, time = `${sequence}00`): ConsumerMessage {
  return { subject: "log", data, reply: `$JS.ACK.stream.consumer.1.${sequence}.1.${time}.0` };
}

const afterFifth = (): JetStreamReader => new JetStreamReader({ sequence: 5, time: "500" }, 5);

// The stream was taken for another one: a rolling restart of the servers ended the term.
it("waits for its last record where a replica that lags begins earlier", () => {
  const reader = afterFifth();
  expect([reader.take(record(3)), reader.take(record(4)), reader.isAtEnd]).toEqual(["known", "known", false]);
  expect([reader.take(record(5)), reader.isAtEnd]).toEqual(["known", true]);
  expect(reader.take(record(6))).toMatchObject({ sequence: 6 });
});

it("reports a consumer that sends only heartbeats while the stream has more records", () => {
  const heartbeat: ConsumerMessage = { subject: "log", data, headers: { code: 100, get: () => "" } };
  const reader = afterFifth();
  reader.take(record(5));
  expect([reader.take(heartbeat), reader.take(heartbeat)]).toEqual([{ answerTo: "" }, { answerTo: "" }]);
  reader.expect(6);
  expect([reader.take(heartbeat), reader.take(heartbeat)]).toEqual([{ answerTo: "" }, "stalled"]);
});

it.each([
  ["replaced", record(5, "501")],
  ["strange", record(6)],
])("still finds a stream %s after earlier records", (found, next) => {
  const reader = afterFifth();
  reader.take(record(4));
  expect(reader.take(next)).toBe(found);
});
