/** What users' own loggers receive: errors, names, and the trace of messages. */
import { PassThrough } from "node:stream";
import { type LoggerOptions, pino } from "pino";
import { expect, test, vi } from "vitest";
import winston from "winston";
import { startApp } from "../../../src/app.js";
import type { Logger } from "../../../src/index.js";
import { World, type WorldNodeOptions } from "./kit.js";

type Line = Record<string, unknown>;

function pinoInto(lines: Line[], options: LoggerOptions): Logger {
  return pino(options, { write: (line) => void lines.push(JSON.parse(line) as Line) });
}

async function runShop(options: Partial<WorldNodeOptions>): Promise<void> {
  const world = new World();
  const commands = {
    echo: (input: unknown) => input,
    pay: () => Promise.reject(new TypeError("expired", { cause: new Error("password=hunter2") })),
  };
  const shop = world.node({ path: "shop", children: [{ id: "a" }], ...options });
  await world.up(shop, world.node({ path: "shop.a", commands, ...options }));
  await world.settle(Promise.all([1, 2, 3].map(() => shop.command("a", "echo", "a private note"))));
  await world.failure(shop.command("a", "pay"));
  await world.settle(shop.shutdownTree());
}

const failureIn = (lines: Line[]) => lines.find(({ event }) => event === "handler.failed");

test.for([{}, { inspect: () => {} }])("pino at trace gets each message without its payload, %o", async (options) => {
  const lines: Line[] = [];
  await runShop({ logger: pinoInto(lines, { level: "trace" }), ...options });
  expect(JSON.stringify(lines)).toMatch(/COORD_READY.*COORD_INIT.*COORD_COMMAND.*COORD_COMPLETE.*COORD_SHUTDOWN/);
  expect(JSON.stringify(lines)).not.toContain("private note");
  const calls = lines.filter(({ event, operation }) => event === "message.sent" && operation === "echo");
  expect(calls).toHaveLength(3);
  expect(calls[2]).toMatchObject({ level: 10, from: "shop", to: "shop.a", batch: calls[1]?.["batch"] });
});

test("an application's nodes are traced too", async () => {
  const lines: Line[] = [];
  const app = await startApp({ name: "shop", storage: "memory", logger: pinoInto(lines, { level: "trace" }) });
  await app.stop();
  expect(JSON.stringify(lines)).toContain("COORD_INIT");
});

test("a logger at another level is not asked to trace", async () => {
  const trace = vi.fn<() => void>();
  await runShop({ logger: Object.assign(pinoInto([], { level: "debug" }), { trace }) });
  expect(trace).not.toHaveBeenCalled();
});

test.for([
  [{ name: "api" }, { name: "api", operation: "pay" }],
  [{}, { name: "pay" }],
] as const)("pino with %o writes %o", async ([options, names]) => {
  const lines: Line[] = [];
  await runShop({ logger: pinoInto(lines, options) });
  expect(failureIn(lines)).toMatchObject({ ...names, err: { type: "TypeError" } });
});

test("winston gets the message, and an error's stack and cause, with the manual's recipe", async () => {
  const lines: Line[] = [];
  const stream = new PassThrough().on("data", (line) => lines.push(JSON.parse(String(line)) as Line));
  const log = winston.createLogger({ transports: [new winston.transports.Stream({ stream })] });
  const at = (level: string) => (fields: object, message: string) => log.log({ ...fields, level, message });
  await runShop({ logger: { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") } });
  await expect
    .poll(() => failureIn(lines))
    .toMatchObject({
      message: expect.stringContaining("pay") as string,
      err: {
        message: "expired",
        stack: expect.stringContaining("user-loggers") as string,
        cause: { message: "password=***" },
      },
    });
});

test("a JSON logger gets an error that has a bigint", async () => {
  const lines: Line[] = [];
  const error = (fields: object): void => void lines.push(JSON.parse(JSON.stringify(fields)) as Line);
  const commands = { echo: () => {}, pay: () => Promise.reject(Object.assign(new Error("expired"), { order: 7n })) };
  await runShop({ logger: { debug() {}, info() {}, warn() {}, error }, commands });
  expect(failureIn(lines)).toMatchObject({ err: { message: "expired", order: "7" } });
});
