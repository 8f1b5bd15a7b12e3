/**
 * What a starter and its child in another thread or process say to each other, beside the transport's messages:
 *
 *   child → starter   booted(boots) · hello · started · refused(code, message, stack, details) · ended(reason, last failure) · crashed(message, code, stack?)
 *   starter → child   start(order) · stop(timeoutMs, spared)
 *
 * `evidence` of the child's crashed machines follows `refused` and `ended`, and the next order gives it back. It is a message
 * of its own, because a process that exits at once loses a message that is larger than the pipe's buffer.
 * The child speaks first, so that nothing is lost while its program loads.
 */
import type { LogLevel } from "../base/logging/logger.js";
import type { Spared } from "../tree/protocol/messages.js";
import type { PortTransportNames } from "../tree/transport/port-transport.js";
import type { LastFailure } from "../tree/supervision/exit.js";
import type { TimeLimits } from "../tree/supervision/time-limits.js";

export const TAG = "ft.child";

/** What a child is told to be. */
export interface StartOrder extends PortTransportNames {
  readonly path: string;
  readonly id: string;
  readonly generation: number;
  readonly args: unknown;
  readonly token?: number | undefined;
  /** Whether the child is a singleton, or below one. */
  readonly isWithinSingleton?: boolean;
  /** The supervisor's `logger`, if that is a level. */
  readonly logLevel?: LogLevel | undefined;
  readonly timeLimits?: TimeLimits | null;
  readonly data: unknown;
  /** It goes on when its parent's process is gone. */
  readonly outlivesParent: boolean;
  /** For `inheritEvidence`. */
  readonly evidence?: unknown;
}

export type FromChild =
  | readonly [tag: string, kind: "booted", boots: readonly string[]]
  | readonly [tag: string, kind: "hello"]
  | readonly [tag: string, kind: "started"]
  | readonly [tag: string, kind: "refused", code: string, message: string, stack: string, details: unknown]
  | readonly [tag: string, kind: "ended", reason: string, last: LastFailure]
  | readonly [tag: string, kind: "evidence", evidence: unknown]
  | readonly [tag: string, kind: "crashed", message: string, code: string, stack?: string];

export type ToChild =
  | readonly [tag: string, kind: "start", order: StartOrder]
  | readonly [tag: string, kind: "stop", timeoutMs: number, spared: Spared];

type WithoutTag<T> = T extends readonly [string, ...infer Rest] ? Rest : never;

export function fromChild(...parts: WithoutTag<FromChild>): FromChild {
  return [TAG, ...parts] as unknown as FromChild;
}

export function toChild(...parts: WithoutTag<ToChild>): ToChild {
  return [TAG, ...parts] as unknown as ToChild;
}

/** What a message of the child's says; null when it is none. Both sides run the same version of this package. */
export function asFromChild(message: unknown): FromChild | null {
  return isTagged(message) ? (message as unknown as FromChild) : null;
}

/** What a message of the starter's says; null when it is none. */
export function asToChild(message: unknown): ToChild | null {
  return isTagged(message) ? (message as unknown as ToChild) : null;
}

function isTagged(message: unknown): message is readonly unknown[] {
  return Array.isArray(message) && message[0] === TAG && typeof message[1] === "string";
}

/** Exit code of a child that lacks a dependency: EX_TEMPFAIL of sysexits.h. */
export const EXIT_DEPENDENCY_DOWN = 75;
