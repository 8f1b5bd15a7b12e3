// A handler has a bug: the executor's log has the stack that names the line.
import { pair, sleep, verdict } from "./kit.js";
const lines: unknown[] = [];
const log = (fields: object): void => void lines.push(fields);
const logger = { debug: log, info: log, warn: log, error: log };
const buggyHandler = (): unknown => (undefined as unknown as { foo: number }).foo;
const [p] = await pair({}, { logger, commands: { bug: buggyHandler } });
await p.tryCommand("c", "bug");
await sleep(20);
const stacks = lines.map((line) => (line as { err?: Error }).err?.stack ?? "");
verdict(
  stacks.some((stack) => stack.includes("buggyHandler")),
  stacks.filter(Boolean).length,
);
