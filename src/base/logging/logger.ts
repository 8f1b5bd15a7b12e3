/** What a logger must have; a pino logger or child fits. */
export interface Logger {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

export interface TraceLogger {
  trace(fields: object, message: string): void;
}

/** The lowest level that is logged. As the option `logger`, it gives pino's JSON lines on stdout. `"trace"` adds every `COORD_*` message. */
export type LogLevel = "trace" | "debug" | "info" | "warn" | "error" | "fatal" | "silent";

export const LOG_LEVELS: readonly LogLevel[] = ["trace", "debug", "info", "warn", "error", "fatal", "silent"];

export function loggerFrom(methodFor: (level: keyof Logger) => Logger[keyof Logger]): Logger {
  return { debug: methodFor("debug"), info: methodFor("info"), warn: methodFor("warn"), error: methodFor("error") };
}
