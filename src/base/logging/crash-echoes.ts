/**
 * One crash is logged by the code that threw, by its node, and by the supervisor that restarts it. The default log prints
 * only the first of these, which has the stack. A supervisor that gives up has news, and is always printed.
 */
import { propertyOf, textOf } from "../mishaps.js";

const CRASH_EVENTS: ReadonlySet<unknown> = new Set(["machine.crashed", "child.crashed"]);
const FAILURES_MAX = 1_000;
const CAUSE_LENGTH_MAX = 100;

interface Failure {
  readonly cause: string;
  readonly hasNodeFailed: boolean;
}

export class CrashEchoes {
  /** By the path of the node, until its supervisor has decided. */
  readonly #failures = new Map<string, Failure>();

  /** Returns whether the line only repeats a failure that an earlier line has reported. */
  isEcho(fields: object): boolean {
    const event = String(propertyOf(fields, "event"));
    const path = String(propertyOf(fields, "path"));
    const reason = String(propertyOf(fields, "reason"));
    if (event === "node.failed") return this.#nodeFailed(path, reason);
    if (event === "supervision.restarting")
      return this.#restarts(`${path}.${String(propertyOf(fields, "id"))}`, reason);
    if (CRASH_EVENTS.has(event)) this.#remember(path, textOf(propertyOf(fields, "err")), false);
    return false;
  }

  #nodeFailed(path: string, reason: string): boolean {
    const known = this.#failures.get(path);
    const isEcho = known?.hasNodeFailed === false && reason.includes(known.cause);
    this.#remember(path, isEcho ? known.cause : reason, true);
    return isEcho;
  }

  #restarts(path: string, reason: string): boolean {
    const known = this.#failures.get(path);
    this.#failures.delete(path);
    return known !== undefined && reason.includes(known.cause);
  }

  #remember(path: string, cause: string, hasNodeFailed: boolean): void {
    this.#failures.set(path, { cause: cause.slice(0, CAUSE_LENGTH_MAX), hasNodeFailed });
    const [oldest = ""] = this.#failures.keys();
    if (this.#failures.size > FAILURES_MAX) this.#failures.delete(oldest);
  }
}
