/** What the runtimes know of the logic that `ask` returns. */
import type { AnyEventObject } from "xstate";

/** Marks that logic, and logic that is derived from it. */
export const IS_ASK: unique symbol = Symbol("is an ask");

/** A durable actor stores this, so it is a format. The timeout is a delayed event of the ask's parent. */
export interface AskSnapshot {
  readonly status: "active" | "done" | "error" | "stopped";
  readonly output: unknown;
  readonly error: unknown;
  /** Undefined once the ask has ended. */
  readonly input: AskInput | undefined;
  readonly askId: string;
}

export interface AskInput {
  readonly id?: string;
  readonly event: AnyEventObject;
  readonly timeoutMs?: number;
  readonly create?: { readonly input?: unknown };
  readonly idempotencyKey?: string;
}

export function isAskLogic(logic: object): boolean {
  return IS_ASK in logic;
}
