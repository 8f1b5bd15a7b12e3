/** Lines of JSON on stdout, in pino's format, so that the command needs no pino. */
import { hostname } from "node:os";
import type { Logger } from "../../index.js";
import { codeOf } from "../../base/mishaps.js";
import { redactSecrets } from "../../base/text-input.js";

const NUMBERS = { debug: 20, info: 30, warn: 40, error: 50 } as const;

export type Level = keyof typeof NUMBERS;
export const LEVELS = Object.keys(NUMBERS) as readonly Level[];

export function jsonLogger(least: Level): Logger {
  const source = { pid: process.pid, hostname: hostname() };
  const at = (level: number) => (fields: object, msg: string) => {
    if (level >= NUMBERS[least])
      console.log(JSON.stringify({ level, time: Date.now(), ...source, ...fields, msg }, plain));
  };
  return { debug: at(NUMBERS.debug), info: at(NUMBERS.info), warn: at(NUMBERS.warn), error: at(NUMBERS.error) };
}

function plain(_: string, value: unknown): unknown {
  if (typeof value === "string") return redactSecrets(value);
  if (!(value instanceof Error)) return value;
  return { type: value.name, code: codeOf(value), message: value.message, stack: value.stack };
}
