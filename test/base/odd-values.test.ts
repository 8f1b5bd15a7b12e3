/** Sparse arrays, very deep values and huge errors cost what they hold, wherever they are copied, compared or logged. */
import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { encodeSnapshot } from "../../src/actors/statechart/snapshot-codec.js";
import { loggerFrom } from "../../src/base/logging/logger.js";
import { resolveLogger } from "../../src/base/logging/resolve-logger.js";
import { printedDataOf } from "../../src/base/mishaps.js";
import { ownCopy } from "../../src/base/own-copy.js";
import { redactedStart } from "../../src/base/secrets.js";
import { repairedResult } from "../../src/tasks/client/task-values.js";
import { areEqual, differences } from "../../src/machine-nodes/listed/equal-args.js";
import { expandsTooFar } from "../../src/tree/protocol/payloads/expanded-size.js";
import { asPlainData, withPlainErrors } from "../../src/statechart/plain-context.js";
import { encode } from "../../src/web/browser/codec.js";
import { checkInstances } from "../../src/web/gateway/lost-values.js";

const LAST_INDEX = 2 ** 32 - 2;
const SECRET = "4f9d1c27";

function sparse(item: unknown): unknown[] {
  return Object.assign([], { [LAST_INDEX]: item });
}

function deep(core: string): unknown {
  return JSON.parse(`${'{"a":['.repeat(10_000)}"${core}"${"]}".repeat(10_000)}`);
}

/** Returns the line that pino writes, and the one that a user's logger would write as JSON. */
function linesOf(fields: object, message = "failed"): readonly string[] {
  const lines: string[] = [];
  const own = loggerFrom(() => (given, text) => void lines.push(JSON.stringify({ ...given, text })));
  for (const output of [pino({}, { write: (line) => void lines.push(line) }), own])
    resolveLogger(output).error({ event: "task.failed", ...fields, id: "o-17" }, message);
  expect(lines).toHaveLength(2);
  return lines;
}

describe("a sparse array", () => {
  const READS_MAX = 2_000_000;

  it.each<[string, (value: unknown[]) => unknown]>([
    ["a view", (value) => asPlainData({ value })],
    ["an event", (value) => withPlainErrors({ value })],
    ["a literal context", (value) => ownCopy({ value })],
    ["a snapshot", (value) => encodeSnapshot({ context: { value } } as never, 0, () => undefined, Infinity)],
    ["a large payload", (value) => expandsTooFar({ value })],
    ["a task's result", (value) => repairedResult({ value }, new Error("holes"))],
    ["a thrown value", (value) => printedDataOf([value])],
    ["a log field", (value) => resolveLogger(loggerFrom(() => () => {})).error({ value }, "failed")],
    ["an AggregateError", (errors) => linesOf({ err: Object.assign(new AggregateError([]), { errors }) })],
    ["a gateway's view", (value) => checkInstances({ value }, "view")],
    ["a browser's event", (value) => encode({ value })],
  ])("is not walked hole by hole in %s", (_, walk) => {
    let reads = 0;
    const count = (): void => {
      reads += 1;
      if (reads > READS_MAX) throw new Error("too many reads");
    };
    const counted = new Proxy(sparse("ada"), {
      has: (target, key) => (count(), Reflect.has(target, key)),
      get: (target, key) => (count(), Reflect.get(target, key) as unknown),
    });
    try {
      walk(counted);
    } catch {
      // A rejection is an answer too.
    }
    expect(reads).toBeLessThan(READS_MAX);
  });

  it.each([asPlainData, ownCopy])("keeps its length and its items in a copy", (copyOf) => {
    const item = { name: "ada" };
    const copy = copyOf(sparse(item)) as unknown[];
    expect([copy.length, Object.entries(copy)]).toEqual([LAST_INDEX + 1, [[String(LAST_INDEX), item]]]);
    expect(copy[LAST_INDEX]).not.toBe(item);
  });
});

describe("a value that is deeper than the call stack", () => {
  it("is compared by content", () => {
    expect(areEqual(deep("a"), deep("a"))).toBe(true);
    expect(areEqual(deep("a"), deep("b"))).toBe(false);
  });

  it("is copied to its end", () => {
    const original = deep("a");
    const innermost = (value: unknown): unknown => {
      let level = value as { a: unknown[] };
      while (typeof level.a[0] === "object") level = level.a[0] as typeof level;
      return level;
    };
    expect(innermost(ownCopy(original))).toEqual({ a: ["a"] });
    expect(innermost(ownCopy(original))).not.toBe(innermost(original));
  });
});

it("takes args that cannot be read for different, and names them", () => {
  const unreadable = (): object => ({
    get token(): never {
      throw new Error("revoked");
    },
  });
  expect(areEqual(unreadable(), unreadable())).toBe(false);
  expect(differences({ user: unreadable() }, { user: unreadable() })).toMatchObject([{ field: "args.user" }]);
});

describe("a log line", () => {
  const page = "<td>1</td>".repeat(50_000);
  const many = <Item>(count: number, make: (at: number) => Item): Item[] =>
    Array.from({ length: count }, (_, at) => make(at));

  it.each<[string, () => object]>([
    ["a huge message", () => ({ err: new Error(page) })],
    ["control characters", () => ({ err: new Error("\u0001".repeat(500_000)) })],
    ["many causes", () => ({ err: many(20, String).reduce((cause) => new Error(page, { cause }), new Error(page)) })],
    ["many errors", () => ({ err: new AggregateError(many(2_000, () => new Error(page.slice(0, 5_000)))) })],
    ["many fields of an error", () => ({ err: Object.assign(new Error("no"), many(20_000, String)) })],
    ["many large fields", () => ({ details: Object.fromEntries(many(500, (at) => [at, page])) })],
    ["a huge name", () => ({ details: { [page]: 1 } })],
    ["a long list", () => ({ ids: many(100_000, Number) })],
  ])("stays bounded with %s, and keeps its later fields", (_, fields) => {
    for (const line of linesOf(fields(), page)) {
      expect(Buffer.byteLength(line)).toBeLessThan(160_000);
      expect(line).toContain('"id":"o-17"');
    }
  });

  it("keeps both ends of a huge message, and the frames", () => {
    const parseResponse = (): Error => new Error(`unexpected: ${page} is no JSON`);
    for (const line of linesOf({ err: parseResponse() }))
      expect(line).toMatch(/unexpected.*\[cut].*no JSON.*parseResponse/);
  });

  it("shows no part of a secret that a cut would divide", () => {
    const urls = `postgres://ada:${SECRET.repeat(20)}@db `.repeat(5_000);
    for (let shift = 0; shift < 180; shift += 30) {
      const text = `${"x".repeat(shift)} ${urls}${"x".repeat(shift)}`;
      expect([...linesOf({ err: new Error(text) }, text), redactedStart(text)].join()).not.toContain(SECRET);
    }
  });
});
