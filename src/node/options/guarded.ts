/**
 * What users give a node to be called all the time, made such that it can harm nobody: the node works, and ends, as if
 * nothing had happened, and a warning of the process tells what did.
 */
import type { InspectionEvent } from "xstate";
import { callUser, surfaceOnce } from "../../mishaps.js";
import type { Random } from "../../time/clock.js";
import type { Inspect, Logger } from "./options.js";

type Level = "debug" | "info" | "warn" | "error";

export class GuardedLogger implements Logger {
  readonly #logger: Logger;
  readonly #complain = surfaceOnce("a node's logger fails");

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  debug(fields: object, message: string): void {
    this.#write("debug", fields, message);
  }

  info(fields: object, message: string): void {
    this.#write("info", fields, message);
  }

  warn(fields: object, message: string): void {
    this.#write("warn", fields, message);
  }

  error(fields: object, message: string): void {
    this.#write("error", fields, message);
  }

  #write(level: Level, fields: object, message: string): void {
    callUser((logger) => logger[level](fields, message), this.#logger, this.#complain);
  }
}

export function guardedInspect(inspect: Inspect): (event: InspectionEvent) => void {
  const tell = (event: InspectionEvent): unknown =>
    typeof inspect === "function" ? inspect(event) : inspect.next?.(event);
  const complain = surfaceOnce("a node's inspector fails");
  return (event) => callUser(tell, event, complain);
}

/** Whatever it gives, ids and delays are made of numbers from 0 to 1. */
export function guardedRandom(random: Random): Random {
  if (random === Math.random) return random;
  const complain = surfaceOnce("a node's source of randomness fails");
  return () => {
    try {
      const given = random();
      if (given >= 0 && given < 1) return given;
    } catch (thrown) {
      complain(thrown);
    }
    return Math.random();
  };
}
