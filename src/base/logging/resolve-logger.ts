/** Turns the option `logger` into a logger. Every line passes `safeLogger` once, whatever receives it. */
import { callUser, surface, surfaceOnce } from "../mishaps.js";
import { oneOf, withMethods } from "../option-checks.js";
import { CrashEchoes } from "./crash-echoes.js";
import { createPino } from "./create-pino.js";
import { LOG_LEVELS, type Logger, loggerFrom, type LogLevel } from "./logger.js";
import { OutageLines } from "./outage-lines.js";
import { isPrinted, processWarnings } from "./process-warnings.js";
import { Repeats } from "./repeats.js";
import { safeFields } from "./safe-fields.js";
import { safeLine } from "./safe-text.js";

/** The loggers that need no further wrapping, each with the level that it was made from. */
const resolved = new WeakMap<Logger, LogLevel | undefined>();
const byLevel = new Map<LogLevel, Logger>();

/** @throws InvalidOptionError */
export function resolveLogger(option: Logger | LogLevel | undefined): Logger {
  if (option === undefined) return defaultLogger();
  if (typeof option === "string") return loggerAt(oneOf("logger", option, LOG_LEVELS));
  if (resolved.has(option)) return option;
  return asResolved(safeLogger(withMethods("logger", option, ["debug", "info", "warn", "error"]), "debug"));
}

export function defaultLogger(repeats: Repeats = new Repeats(), isWanted = isPrinted): Logger {
  const echoes = new CrashEchoes();
  const outages = new OutageLines(repeats);
  const isNews = (fields: object): boolean => isWanted(fields) && !echoes.isEcho(fields);
  const observe = (fields: object): void => outages.observe(fields);
  return asResolved({
    ...safeLogger(processWarnings(repeats, outages), "warn", isNews),
    debug: observe,
    info: observe,
  });
}

/** Marks a logger of this package that writes nothing, or writes only to a resolved logger. */
export function asResolved(logger: Logger, level?: LogLevel): Logger {
  resolved.set(logger, level);
  return logger;
}

/** Returns undefined unless the logger was given as a level. */
export function givenLevelOf(logger: Logger | null): LogLevel | undefined {
  return logger === null ? undefined : resolved.get(logger);
}

function loggerAt(level: LogLevel): Logger {
  const logger = byLevel.get(level) ?? asResolved(createLoggerAt(level), level);
  byLevel.set(level, logger);
  return logger;
}

function createLoggerAt(level: LogLevel): Logger {
  if (level === "silent") return loggerFrom(() => ignore);
  try {
    return safeLogger(createPino(level), level);
  } catch (error) {
    surface(error, "pino cannot be loaded, so only failures are printed; if this is a bundle, define require in it");
    return defaultLogger();
  }
}

/** Removes secrets and control characters. If the output throws, the caller goes on, and one process warning says so. */
function safeLogger(output: Logger, lowest: LogLevel, isWanted?: (fields: object) => boolean): Logger {
  const report = surfaceOnce("a node's logger fails");
  return loggerFrom((level) => {
    if (LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(lowest)) return ignore;
    return (fields, message) => {
      if (isWanted?.(fields) === false) return;
      callUser(() => output[level](safeFields(fields), safeLine(message)), null, report);
    };
  });
}

function ignore(): void {}
