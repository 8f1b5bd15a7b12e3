/** Every line loses its secrets and control characters, and the default output counts repeats. */
import { inspect } from "node:util";
import { afterEach, describe, expect, it, vi } from "vitest";
import { loggerFrom } from "../../src/base/logging/logger.js";
import { resolveLogger } from "../../src/base/logging/resolve-logger.js";
import { surface } from "../../src/base/mishaps.js";
import { HandlerError } from "../../src/tree/node/options/handler-error.js";

const SECRET = "4f9d1c27";

function logged(err: unknown, message = "failed"): { readonly err?: unknown; readonly text?: string } {
  let line = {};
  const output = loggerFrom(() => (fields, text) => void (line = { ...fields, text }));
  resolveLogger(output).error({ event: "task.failed", err }, message);
  return line;
}

class HttpError extends Error {
  readonly status = 502;
  readonly apiKey = SECRET;
  readonly config = { headers: { "x-partner": SECRET } };
  readonly details = this.config;
}

describe("a logged error", () => {
  it("is a copy with the class and the primitive fields", () => {
    const original = new HttpError("bad gateway");
    const { err } = logged(original);
    expect(err).toBeInstanceOf(HttpError);
    expect(err).toMatchObject({ status: 502, message: "bad gateway", stack: original.stack });
    expect(original.apiKey).toBe(SECRET);
  });

  it.each([
    ["itself", (error: Error) => error],
    ["a cause", (cause: Error) => new Error("outer", { cause })],
    ["one of errors", (error: Error) => new AggregateError([error, { header: SECRET }])],
    ["a detail", (error: Error) => new HandlerError("DOWN", { details: { error } })],
  ])("keeps the message of an HTTP error as %s, and not its request", (_, wrap) => {
    const text = inspect(logged(wrap(new HttpError("bad gateway"))), { depth: 10, showHidden: true });
    expect(text).toContain("bad gateway");
    expect(text).not.toContain(SECRET);
  });

  it("may be its own cause, or have private fields", () => {
    const circular = new Error("again");
    circular.cause = circular;
    expect(logged(circular).err).toMatchObject({ message: "again" });
    expect(logged(new DOMException("late", "TimeoutError")).err).toMatchObject({ name: "TimeoutError", code: 23 });
  });

  it.each([
    `postgres://ann:${SECRET}@db/shop`,
    `password=${SECRET}`,
    `Bearer ${SECRET}`,
    `Authorization: Basic ${SECRET}`,
    `https://partner.example/charges?page=2&api_key=${SECRET}`,
  ])("hides the secret in %s", (text) => {
    const line = inspect(logged(new Error(text), text));
    expect(line).toContain("***");
    expect(line).not.toContain(SECRET);
  });
});

describe("a process warning", () => {
  afterEach(() => void vi.useRealTimers());

  it("shows a visitor's text on one line, with the actor and the cause", () => {
    using warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    const err = new Error("a\n\u001B[2J", { cause: "refused\u0007" });
    resolveLogger(undefined).warn({ event: "task.failed", actor: { kind: "order", id: "o\r1" }, err }, "failed");
    surface(err, "a listener failed");
    const detail: unknown = expect.stringMatching(/^Error: a\\n\\u001b\[2J\n {4}at .*\[cause]: refused\\u0007$/s);
    expect(warn.mock.calls).toMatchObject([
      ["failed: a\\n\\u001b[2J (kind order, id o\\r1)", { code: "task.failed", detail }],
      [{ message: "a listener failed: a\\n\\u001b[2J" }],
    ]);
  });

  it("is counted when it repeats, and printed again after a minute", () => {
    vi.useFakeTimers();
    using warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    const logger = resolveLogger(undefined);
    const crash = (message: string): void => logger.error({ event: "child.crashed" }, message);
    for (let index = 0; index < 10_000; index++) crash(`child c${index}: no key`);
    crash("child c1: disk full");
    vi.advanceTimersByTime(60_000);
    crash("child c2: no key");
    expect(warn.mock.calls.map(([message]) => message)).toEqual([
      "child c0: no key",
      "child c1: disk full",
      expect.stringMatching(/^9999 more .* child c9999: no key$/),
      "child c2: no key",
    ]);
  });
});

it("rejects an unknown level", () => {
  expect(() => resolveLogger("loud" as never)).toThrow("one of debug, info, warn, error, silent");
});
