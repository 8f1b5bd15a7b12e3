/** A pool as a whole, from anywhere in the tree or from a client. */
import { RETRY_DEFAULTS } from "../tree/node/options/defaults.js";
import { CommandError } from "../base/errors.js";
import { known, record, withMethods } from "../base/option-checks.js";
import { assertPath } from "../tree/protocol/path.js";
import type { Calls, PathCallOptions } from "../tree/node/options/calls.js";
import { assertCommandName } from "../tree/node/options/commands.js";
import { commandOf } from "../tree/node/options/contract.js";
import type { Callable, Given } from "../tree/node/options/operation.js";
import { POOL_READY, POOL_STATUS, type PoolMember, type PoolStatus } from "./pool-status.js";

type Patience = Pick<PathCallOptions, "timeoutMs" | "signal">;
export type CallAllOptions = Pick<PathCallOptions, "timeoutMs" | "signal" | "meta" | "urgent">;

/** How a call to all ended at the member with this id. */
export type MemberOutcome<Output = unknown> =
  | { readonly id: string; readonly status: "completed"; readonly value: Output }
  | { readonly id: string; readonly status: CommandError["status"]; readonly error: CommandError };

/** Each method rejects as `call` does: with `UNKNOWN_CHILD` or `UNKNOWN_COMMAND` where the path is no pool's. */
export interface Pool {
  /**
   * Its members and what they do, now.
   *
   * The counts leave out calls over direct routes.
   */
  status(options?: Patience): Promise<PoolStatus>;
  /** Resolves once `membersMin` members are ready; rejects with `DEADLINE_EXCEEDED` otherwise. */
  untilReady(options?: Patience): Promise<PoolStatus>;
  /**
   * Runs a command once at each member that is neither starting nor draining, and tells how it ended at each. `timeoutMs` holds
   * for finding the members, and again for calling them.
   */
  callAll<Output = unknown>(name: string, input?: unknown, options?: CallAllOptions): Promise<MemberOutcome<Output>[]>;
  callAll<Input, Output>(
    operation: Callable<Input, Output>,
    input: Given<Input>,
    options?: CallAllOptions,
  ): Promise<MemberOutcome<Output>[]>;
}

/**
 * The pool at a path from the root, for a node, a client or a handler's context. To call any one member, call the path itself.
 *
 * @throws InvalidOptionError, InvalidPathError
 *
 * @example
 * ```ts
 * await poolAt(node, "shop.orders").untilReady({ timeoutMs: 60_000 });
 * const outcomes = await poolAt(node, "shop.orders").callAll("forget", "A1");
 * ```
 */
export function poolAt(caller: Pick<Calls, "call">, path: string): Pool {
  withMethods("caller", caller, ["call"]);
  assertPath("path", path);
  // A question crashes no pool: with explicit attempts, it outlasts several crashes of the pool's parent.
  const ask = (name: string, options: Patience = {}): Promise<PoolStatus> =>
    caller.call(path, name, undefined, {
      ...options,
      idempotent: true,
      retry: { maxAttempts: RETRY_DEFAULTS.attemptsMax },
    });
  return {
    status: (options) => ask(POOL_STATUS, options),
    untilReady: (options) => ask(POOL_READY, options),
    async callAll<Output>(
      called: string | { readonly command: string },
      input?: unknown,
      options: CallAllOptions = {},
    ) {
      const name = commandOf(called);
      assertCommandName("name", name);
      known("options", record("options", options), ["timeoutMs", "signal", "meta", "urgent"]);
      const { members } = await ask(POOL_STATUS, options);
      const meant = members.filter(({ state }) => state !== "starting" && state !== "draining");
      return Promise.all(meant.map((each) => outcomeAt(each, caller.call<Output>(each.path, name, input, options))));
    },
  };
}

async function outcomeAt<Output>({ id }: PoolMember, call: Promise<Output>): Promise<MemberOutcome<Output>> {
  try {
    return { id, status: "completed", value: await call };
  } catch (error) {
    if (error instanceof CommandError) return { id, status: error.status, error };
    throw error;
  }
}
