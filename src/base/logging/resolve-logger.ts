/** Turns the option `logger` into a logger. Every line passes `safeLogger` once, whatever receives it. */
import { callUser, propertyOf, surface, surfaceOnce } from "../mishaps.js";
import { oneOf, withMethods } from "../option-checks.js";
import { CrashEchoes } from "./crash-echoes.js";
import { createPino } from "./create-pino.js";
import { LOG_LEVELS, type Logger, loggerFrom, type LogLevel, type TraceLogger } from "./logger.js";
import { OutageLines } from "./outage-lines.js";
import { isPrinted, processWarnings } from "./process-warnings.js";
import { Repeats } from "./repeats.js";
import { safeFields } from "./safe-fields.js";
import { safeLine } from "./safe-text.js";

/** The loggers that need no further wrapping, each with the level that it was made from. */
const resolved = new WeakMap<Logger, LogLevel | undefined>();
const byLevel = new Map<LogLevel, Logger>();
const destinations = new WeakMap<Logger, Logger>();
const traceLoggers = new WeakMap<Logger, () => TraceLogger | undefined>();

/** @throws InvalidOptionError */
export function resolveLogger(option: Logger | LogLevel | undefined): Logger {
  if (option === undefined) return defaultLogger();
  if (typeof option === "string") return loggerAt(oneOf("logger", option, LOG_LEVELS));
  if (resolved.has(option)) return option;
  const logger = asResolved(safeLogger(withMethods("logger", option, ["debug", "info", "warn", "error"]), "debug"));
  destinations.set(logger, option);
  return logger;
}

/** Returns the user's own logger behind a resolved one, which is the same for all nodes that were given it. */
export function destinationOf(logger: Logger): Logger {
  return destinations.get(logger) ?? logger;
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

/** Marks a logger that writes only to the resolved logger `output`, and so has its level. */
export function asWrapperOf(output: Logger, wrapper: Logger): Logger {
  traceLoggers.set(wrapper, () => traceLoggerOf(output));
  return asResolved(wrapper, givenLevelOf(output));
}

/** Returns undefined unless the resolved logger's output is at the level trace now. */
export function traceLoggerOf(logger: Logger | null): TraceLogger | undefined {
  return logger === null ? undefined : traceLoggers.get(logger)?.();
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
  const logger = loggerFrom((level) => {
    if (LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(lowest)) return ignore;
    return (fields, message) => {
      if (isWanted?.(fields) === false) return;
      callUser(() => output[level](safeFields(besideName(output, fields)), safeLine(message)), null, report);
    };
  });
  if (canTrace(output)) traceLoggers.set(logger, () => safeTraceLogger(output, report));
  return logger;
}

function canTrace(output: object): output is TraceLogger {
  return typeof propertyOf(output, "trace") === "function";
}

/** The method alone does not ask for a trace: `console` has one too. */
function safeTraceLogger(output: TraceLogger, report: (thrown: unknown) => void): TraceLogger | undefined {
  if (propertyOf(output, "level") !== "trace") return undefined;
  return {
    trace(fields, message) {
      callUser(() => output.trace(safeFields(fields), safeLine(message)), null, report);
    },
  };
}

/** A pino logger writes its own `name` first, so a field of that name would hide it. The field becomes `operation`. */
function besideName(output: Logger, fields: object): object {
  if (!("name" in fields) || !("bindings" in output) || typeof output.bindings !== "function") return fields;
  if (propertyOf(output.bindings(), "name") === undefined) return fields;
  const { name, ...others } = fields;
  return { ...others, operation: name };
}

function ignore(): void {}
