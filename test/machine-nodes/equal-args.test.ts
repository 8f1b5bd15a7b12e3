import { expect, it } from "vitest";
import { areEqual } from "../../src/machine-nodes/listed/equal-args.js";

class Settings {
  constructor(readonly query: URLSearchParams) {}
}

class Client {
  #reads = 0;
  get reads(): number {
    return ++this.#reads;
  }
}

function cyclic(name: string): object {
  const parent = { name, children: [] as object[] };
  parent.children.push({ parent }, { parent });
  return parent;
}

const query = (text: string) => new URLSearchParams({ text });

it.each<[string, (text: string) => unknown]>([
  ["Headers", (accept) => new Headers({ accept })],
  ["URLSearchParams", query],
  ["a URL", (text) => new URL(`https://shop.example/?${text}`)],
  ["a collection in an array", (text) => ({ all: [query(text)] })],
  ["a collection in an instance", (text) => new Settings(query(text))],
  ["a collection in a map", (text) => new Map([["all", query(text)]])],
  ["a map with other keys", (text) => new Map([[{ id: 1 }, text]])],
  ["a field with a symbol as its key", (text) => ({ [Symbol.for("like")]: text })],
  ["an array with holes", (text) => Object.assign([], text === "a" ? { 1: "x" } : { 0: "x", 1: "x" })],
  ["an array with a field", (text) => Object.assign([1], { text })],
  ["a map with a field", (text) => Object.assign(new Map(), { text })],
  ["a cycle", cyclic],
  ["bytes", (text) => Buffer.from(text)],
])("compares %s by content", (_, make) => {
  expect(areEqual({ value: make("a") }, { value: make("a") })).toBe(true);
  expect(areEqual({ value: make("a") }, { value: make("b") })).toBe(false);
});

it("takes Headers that have been read for equal to new ones", () => {
  const used = new Headers({ Accept: "text/csv" });
  expect([...used]).toHaveLength(1);
  expect(areEqual(used, new Headers({ accept: "text/csv" }))).toBe(true);
});

it("takes 0 for equal to -0 in flat args", () => {
  expect(areEqual({ offset: 0 }, { offset: -0 })).toBe(true);
});

it("reads no getter of a class", () => {
  const client = new Client();
  expect(areEqual({ client }, { client: new Client() })).toBe(true);
  expect(client.reads).toBe(1);
});

it("compares functions by identity, or by their code", () => {
  const make = () => ({ filters: [(text: string) => text.trim()] });
  expect(areEqual(make(), make())).toBe(false);
  expect(areEqual(make(), make(), true)).toBe(true);
  expect(areEqual(make(), { filters: [(text: string) => text] }, true)).toBe(false);
});

it.each([
  [{ a: undefined }, {}],
  [[1], { 0: 1 }],
  [[1], [1, undefined]],
  [[1], class Seats extends Array {}.of(1)],
  [new Client(), {}],
])("tells %o from %o", (one, other) => {
  expect(areEqual(one, other, true)).toBe(false);
});
