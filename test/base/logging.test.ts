/** Every line loses its secrets and control characters, and the default output counts repeats. */
import { inspect } from "node:util";
import { afterEach, describe, expect, it, vi } from "vitest";
import { loggerFrom } from "../../src/base/logging/logger.js";
import { resolveLogger } from "../../src/base/logging/resolve-logger.js";
import { surface } from "../../src/base/mishaps.js";
import { redactSecrets } from "../../src/base/secrets.js";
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

  it("can be formatted although its class reads a dropped field", () => {
    class ClientError extends HttpError {
      toJSON(): object {
        return this.config.headers;
      }
      [inspect.custom](): object {
        return this.config.headers;
      }
      override toString(): string {
        return this.config.headers["x-partner"];
      }
    }
    const { err } = logged(new ClientError("bad gateway"));
    for (const text of [JSON.stringify(err), inspect(err), String(err)]) expect(text).toContain("bad gateway");
  });

  it("may have a megabyte of text that resembles the start of a JWT", () => {
    expect(redactSecrets("eyJ-".repeat(250_000))).toHaveLength(1_000_000);
    expect(logged(null, "eyJ-".repeat(250_000)).text).toMatch(/^eyJ-.*\[cut].*eyJ-$/);
  });

  it("keeps a cause that is no error", () => {
    const cause = { message: "no row", code: "P116", header: SECRET };
    expect(logged(new Error("outer", { cause })).err).toHaveProperty("cause", { message: "no row", code: "P116" });
    expect(JSON.stringify(logged(new Error("outer", { cause: "no row" })))).toContain("no row");
  });

  it.each(["https://api.example/users/ann@mail.example", "the flag --token is missing"])("keeps the text %s", (text) =>
    expect(logged(null, text).text).toBe(text),
  );

  it.each([
    `{"user":"ann","password":"${SECRET}"}`,
    `Command failed: tool --password ${SECRET}`,
    `PARTNER_API_KEY=${SECRET} tool`,
    `key-eyJa.b.${SECRET}`,
    `X-Api-Key: ${SECRET}`,
    `https://files.example/a?X-Amz-Signature=${SECRET}`,
    `https://ann.lee:a/${SECRET}@files.example/a`,
    `postgres://ann:${SECRET}@db/shop`,
    `password=${SECRET}`,
    `Bearer ${SECRET}`,
    `Authorization: Basic ${SECRET}`,
    `https://partner.example/charges?page=2&api_key=${SECRET}`,
    `https://maps.example/geocode?key=${SECRET}`,
    `https://files.example/a.pdf?sp=r&sig=${SECRET}`,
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

  it("escapes the code of an error", () => {
    using warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    surface(Object.assign(new Error("failed"), { code: "A\nB" }));
    expect(warn.mock.calls).toMatchObject([[{ code: "A\\nB" }]]);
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
  expect(() => resolveLogger("loud" as never)).toThrow("one of trace, debug, info, warn, error, fatal, silent");
});
