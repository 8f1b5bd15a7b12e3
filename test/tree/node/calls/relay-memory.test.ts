/** What is remembered of calls that were passed on is bounded by what was answered, not by what came with the answers. */
import { expect, test } from "vitest";
import { completed, uncompleted } from "../../../../src/tree/calls/call.js";
import { RelayMemory } from "../../../../src/tree/calls/relay-memory.js";

test("keeps an answer without the frame that it came in", () => {
  const memory = new RelayMemory(10, 10_000);
  const frame = new Uint8Array(65_536).fill(7);
  memory.note("call", completed(frame.subarray(100, 103)), 1);
  frame.fill(0);
  const output = memory.recall("call", 1)?.output;
  expect(output).toEqual(new Uint8Array([7, 7, 7]));
  expect(output).toHaveProperty("buffer.byteLength", 3);
});

const failure = (details: Uint8Array) =>
  uncompleted("failed", "HANDLER_FAILED", "no", { handlerCode: "NO", retryable: true, details });

test("keeps what a handler told of its failure, without the frame that it came in", () => {
  const memory = new RelayMemory(10, 10_000);
  memory.note("call", failure(new Uint8Array(65_536).fill(7).subarray(100, 103)), 1);
  const remembered = memory.recall("call", 1);
  expect(remembered).toMatchObject({ handlerCode: "NO", retryable: true, details: new Uint8Array([7, 7, 7]) });
  expect(remembered?.details.buffer.byteLength).toBe(3);
});

test("counts details as it counts results: the oldest are forgotten", () => {
  const memory = new RelayMemory(1_000, 10_000);
  for (const id of ["first", "second", "third"]) memory.note(id, failure(new Uint8Array(4_000)), 1);
  expect([memory.recall("first", 1), memory.recall("third", 1)?.details.length]).toEqual([undefined, 4_000]);
});
