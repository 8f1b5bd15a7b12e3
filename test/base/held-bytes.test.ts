/** The estimate of what a value keeps alive, and the buffer of a slow reader that counts by it. */
import { expect, test } from "vitest";
import { EventStream } from "../../src/base/event-stream.js";
import { heldBytes } from "../../src/base/held-bytes.js";

const MB = 1_000_000;
const rowsOf = (count: number) => Array.from({ length: count }, (_, id) => ({ id, pair: [id, id] }));

class Picture {
  readonly pixels = new Uint8Array(MB);
}

test.each([
  ["a string", "x".repeat(MB)],
  ["a slice of a buffer", new Uint8Array(MB).subarray(0, 1)],
  ["an ArrayBuffer", new ArrayBuffer(MB)],
  ["a blob", new Blob([new Uint8Array(MB)])],
  ["numbers", Array.from({ length: MB / 8 }, () => 0.5)],
  ["a map", new Map([["key", new Uint8Array(MB)]])],
  ["a set", new Set([new Uint8Array(MB)])],
  ["a class instance", new Picture()],
])("counts %s, unless the other value has it too", (_, part) => {
  expect(heldBytes({ part }) / MB).toBeCloseTo(1, 1);
  if (typeof part !== "string") expect(heldBytes({ part }, { beside: { part } })).toBeLessThan(200);
});

test("counts only the list itself if its items have moved", () => {
  const rows = rowsOf(1_000);
  for (const beside of [rows.slice(1), [{}, ...rows], [...rows, {}]])
    expect(heldBytes(rows, { beside })).toBeLessThan(9_000);
});

test("runs no getter or trap, and ends for a cycle and a sparse list", () => {
  let calls = 0;
  const cycle: Record<string, unknown> = {
    get lazy() {
      return ++calls;
    },
    proxy: new Proxy({}, { ownKeys: () => [String(++calls)] }),
  };
  cycle["left"] = cycle["right"] = cycle;
  expect(heldBytes(cycle)).toBeLessThan(1_000);
  expect(calls).toBe(0);
  expect(heldBytes(Object.assign([], { 4_000_000_000: 1 }))).toBeLessThan(1_000);
});

test("a slow reader's buffer counts decoded data by its memory", async () => {
  const stream = new EventStream<unknown>(() => {}, { countMax: 1_000, bytesMax: MB });
  // Each takes 20 kB encoded, and over 100 kB in memory.
  for (let n = 0; n < 50; n++) stream.pushDecoded(rowsOf(1_000));
  stream.end();
  const left: unknown[] = [];
  for await (const rows of stream) left.push(rows);
  expect(left.length).toBeGreaterThan(1);
  expect(left.length).toBeLessThan(10);
});
