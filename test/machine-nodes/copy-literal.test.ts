import * as os from "node:os";
import { runInNewContext } from "node:vm";
import { expect, it, vi } from "vitest";
import { createEmptyActor, createMachine, fromPromise } from "xstate";
import { copyLiteral } from "../../src/statechart/guards/copy-literal.js";

const COPIED: Record<string, object> = {
  "an array": [1, 2],
  "a sparse array": Object.assign([], { 2: "c" }),
  "a map": new Map([["a", 1]]),
  "a set": new Set([1]),
  "a map of another realm": runInNewContext("new Map()"),
  "a date": new Date(5),
  bytes: Uint8Array.of(1),
  "a buffer": Buffer.from("a"),
  "a typed array": Float64Array.of(0.5),
  "an array buffer": new ArrayBuffer(2),
  "a data view": new DataView(new ArrayBuffer(4), 1, 2),
  "an object without a prototype": Object.assign(Object.create(null), { a: 1 }),
  "a frozen map": Object.freeze(new Map()),
  "a sealed object": Object.seal({ a: 1 }),
};

const SHARED: Record<string, object> = {
  "a class instance": new URL("http://localhost"),
  "a subclass of Map": new (class Cache extends Map {})(),
  "a function": () => {},
  "an actor": createEmptyActor(),
  "a machine": createMachine({}),
  "actor logic": fromPromise(async () => {}),
  "a proxy": new Proxy({}, {}),
  "a module": os,
  "the console": console,
  "shared memory": new Int32Array(new SharedArrayBuffer(4)),
  "a deeply frozen object": Object.freeze({ prices: Object.freeze([1]) }),
};

it.each(Object.entries(COPIED))("copies %s, also inside a map", (_, value) => {
  const copy = copyLiteral({ inner: new Map([["value", value]]) }).inner.get("value");
  expect(copy).not.toBe(value);
  expect(Object.prototype.toString.call(copy)).toBe(Object.prototype.toString.call(value));
  expect(structuredClone(copy)).toStrictEqual(structuredClone(value));
});

it.each(Object.entries(SHARED))("shares %s", (_, value) => {
  expect(copyLiteral({ value }).value).toBe(value);
});

it("keeps cycles, and an object that the literal holds twice", () => {
  const item = { since: new Date(0), list: [] as unknown[] };
  item.list.push(item);
  const copy = copyLiteral({ item, chosen: new Set([item]), since: item.since });
  expect(copy.item).not.toBe(item);
  expect(copy.item.list[0]).toBe(copy.item);
  expect(copy.chosen.has(copy.item)).toBe(true);
  expect(copy.since).toBe(copy.item.since);
});

it("keeps two views on one copy of their buffer", () => {
  const bytes = new Uint8Array(2);
  const copy = copyLiteral({ bytes, view: new DataView(bytes.buffer) });
  copy.view.setUint8(1, 7);
  expect([copy.bytes[1], bytes[1]]).toEqual([7, 0]);
});

it("keeps a getter, which reads the copy", () => {
  const copy = copyLiteral({
    items: [] as string[],
    get count(): number {
      return this.items.length;
    },
  });
  copy.items.push("a");
  expect(copy.count).toBe(1);
});

it("copies the value of a symbol key", () => {
  const key = Symbol("key");
  const literal = { [key]: [1] };
  copyLiteral(literal)[key].push(2);
  expect(literal[key]).toEqual([1]);
});

it("copies a frozen object whose parts can change, and keeps it frozen", () => {
  const literal = Object.freeze({ rows: Object.freeze([{ n: 1 }]) });
  const copy = copyLiteral(literal);
  expect(copy).toStrictEqual(literal);
  expect(copy.rows[0]).not.toBe(literal.rows[0]);
  expect([copy, copy.rows].map((each) => Object.isFrozen(each))).toEqual([true, true]);
});

it("copies a value of any depth, also a sealed one", () => {
  type Link = { readonly next?: Link };
  let literal: Link = {};
  for (let depth = 0; depth < 20_000; depth++) literal = Object.seal({ next: literal });
  let copy = copyLiteral(literal);
  while (literal.next !== undefined) [literal, copy] = [literal.next, copy.next as Link];
  expect(copy).toEqual({});
  expect(copy).not.toBe(literal);
});

it("searches a frozen chain that ends in a map only once", () => {
  let chain: object = new Map();
  for (let links = 0; links < 1_000; links++) chain = Object.freeze({ next: chain });
  using isFrozen = vi.spyOn(Object, "isFrozen");

  expect(copyLiteral(chain) === chain).toBe(false);
  expect(isFrozen.mock.calls.length).toBeLessThan(10_000);
});
