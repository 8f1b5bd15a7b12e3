/** Loads pino on first use, so that a program without a level does not pay for it. */
import { createRequire } from "node:module";
import { isMainThread } from "node:worker_threads";
import type pino from "pino";
import type { Logger, LogLevel } from "./logger.js";

/** pino's default destination writes later, so a child that is killed would lose the lines that say why. */
export function createPino(level: LogLevel): Logger {
  const create = loadPino();
  if (!isMainThread) return create({ level }, create.destination({ dest: 1, sync: true }));
  // `process.stdout` keeps the order with the program's other output.
  return create({ level }, { write: (line) => void process.stdout.write(line, afterWrite) });
}

/** After a failed write, as to a closed pipe, the stream emits `error`. Without a listener, that ends the process. */
function afterWrite(error?: Error | null): void {
  if (error && !process.stdout.listeners("error").includes(ignore)) process.stdout.on("error", ignore);
}

function ignore(): void {}

function loadPino(): typeof pino {
  try {
    // A bundler provides `require`, and follows only that.
    return require("pino") as typeof pino;
  } catch {
    return createRequire(import.meta.url)("pino") as typeof pino;
  }
}
