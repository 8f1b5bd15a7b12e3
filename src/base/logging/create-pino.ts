/** Loads pino on first use, so that a program without a level does not pay for it. */
import { createRequire } from "node:module";
import type pino from "pino";
import type { Logger, LogLevel } from "./logger.js";
import { openLines } from "./thread-lines.js";

/** pino's default destination writes later, so a child that is killed would lose the lines that say why. */
export function createPino(level: LogLevel): Logger {
  const create = loadPino();
  return create({ level }, openLines("stdout") ?? create.destination({ dest: 1, sync: true }));
}

function loadPino(): typeof pino {
  try {
    // A bundler provides `require`, and follows only that.
    return require("pino") as typeof pino;
  } catch {
    return createRequire(import.meta.url)("pino") as typeof pino;
  }
}
