import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { ownCopy } from "../../src/base/own-copy.js";

it("copies what a receiver can change, also inside maps and sets", () => {
  const part = { count: 1 };
  const value = {
    list: [part],
    map: new Map([["a", part]]),
    set: new Set([part]),
    bytes: Buffer.of(1),
    at: new Date(1),
  };
  const copy = ownCopy(value);
  expect(copy).toStrictEqual(value);
  for (const key of ["list", "map", "set", "bytes", "at"] as const) expect(copy[key]).not.toBe(value[key]);
  expect([copy.list[0], copy.map.get("a"), ...copy.set]).not.toContain(part);
  expect(copy.bytes.buffer).not.toBe(value.bytes.buffer);
});

it("keeps the instances of other classes", () => {
  class Day extends Date {}
  class Tags extends Set {}
  for (const instance of [new URL("https://example.com"), new Day(1), new Tags(), /a/])
    expect(ownCopy({ instance }).instance).toBe(instance);
});

it("keeps a cycle, and copies the values of another realm", () => {
  const parent = runInNewContext("const parent = { children: [] }; parent.children.push(parent); parent") as {
    children: unknown[];
  };
  const copy = ownCopy(parent);
  expect(copy.children).not.toBe(parent.children);
  expect(copy.children[0]).toBe(copy);
});
