import { expect, it } from "vitest";
import { ANSWER_CHANGES_MAX, ChangeBuffer } from "../../../src/actors/cluster/watches/change-buffer.js";

/** Each change is its own position, and has ten bytes. */
function bufferOf(count: number): ChangeBuffer<number> {
  const buffer = new ChangeBuffer<number>({ positionOf: (change) => change, bytesOf: () => 10 });
  for (let position = 1; position <= count; position++) buffer.add(position);
  return buffer;
}

it("answers with the same changes until they are confirmed", () => {
  const buffer = bufferOf(5);
  const upTo30 = (taken: number, next: number): boolean => taken + next <= 30;
  expect(buffer.answer(upTo30)).toEqual({ changes: [1, 2, 3], bytes: 30 });
  buffer.confirm(1);
  expect(buffer.answer(upTo30).changes).toEqual([2, 3, 4]);
  buffer.confirm(4);
  buffer.add(6);
  expect(buffer.answer(upTo30).changes).toEqual([5, 6]);
  buffer.confirm(Infinity);
  expect([buffer.size, buffer.heapBytes]).toEqual([0, 0]);
});

it("answers with at least one change, and with a bounded number", () => {
  const buffer = bufferOf(1_000);
  expect(buffer.answer(() => false).changes).toEqual([1]);
  expect(buffer.answer(() => true).changes).toHaveLength(ANSWER_CHANGES_MAX);
});

it("counts only the changes that it retains", () => {
  const buffer = bufferOf(6);
  buffer.confirm(1);
  buffer.retain((changes) => changes.filter((change) => change % 2 === 1));
  expect(buffer.answer(() => true).changes).toEqual([3, 5]);
  expect(buffer.dataBytes).toBe(20);
});
