/** What users declare of a pool, and how a call names its key. */
import { InvalidOptionError } from "../base/errors.js";
import { atLeast, callable, delay, flag, known, oneOf, positiveInteger, record } from "../base/option-checks.js";
import { namesOf } from "../base/option-names.js";
import type { Confine } from "../tree/node/options/options.js";
import type { SpareOptions } from "../../machines/node/spare-options.js";

export interface PoolOptions {
  /** Ready members that make the pool ready. With fewer it is DEGRADED, and those that are there still serve. @default 1 */
  readonly membersMin?: number;
  /** Most members; a further one waits until a place is free. Leave room for the new ones of a deploy. @default 1_000 */
  readonly membersMax?: number;
  /** While no member is ready, a call waits for one until its deadline, or is refused with `NO_MEMBERS`. @default "wait" */
  readonly whenEmpty?: "wait" | "refuse";
  /** With "one", one member gets all calls, and the others stand by until it has drained, left or died. @default "all" */
  readonly serving?: "all" | "one";
  /**
   * Unanswered calls that one member is given; further ones wait in the pool for whichever member is free first. Urgent calls
   * and calls with a `key` do not wait. A call that has timed out or was cancelled counts while its handler keeps its slot.
   * @default no limit
   */
  readonly callsPerMemberMax?: number;
  /** When a member that keeps failing gets no calls for a while; false for never. @default { afterFailures: 5, forMs: 10_000 } */
  readonly spare?: Partial<SpareOptions> | false;
  /**
   * Lets clients and nodes call the members without passing the tree, once the tree has authorized them. Load, order and
   * `spare` are then per caller. It cannot be combined with `serving: "one"` or `callsPerMemberMax`. @default false
   */
  readonly direct?: boolean;
  /**
   * How long the tree's permission to call a direct pool lasts, milliseconds. Callers renew it after a third of this time, so
   * they outlast an absent root for at least two thirds of it.
   *
   * A shorter `authorizeCacheMs` of a node on the way shortens the ticket.
   *
   * @default 60_000
   */
  readonly ticketMs?: number;
  /**
   * Limits each member to what this function grants its id, as the option of `createNode` does for a child. It cannot be
   * combined with `direct`.
   * @default every member is trusted
   */
  readonly confine?: Confine;
}

export const POOL_DEFAULTS = {
  membersMin: 1,
  membersMax: 1_000,
  whenEmpty: "wait",
  serving: "all",
  callsPerMemberMax: Infinity,
  spare: { afterFailures: 5, forMs: 10_000 },
  direct: false,
  ticketMs: 60_000,
  confine: null,
} as const;

export interface ResolvedPoolOptions extends Required<Omit<PoolOptions, "spare" | "confine">> {
  readonly spare: SpareOptions | null;
  readonly confine: Confine | null;
}

/** @throws InvalidOptionError */
export function resolvePoolOptions(options: PoolOptions): ResolvedPoolOptions {
  const usual = POOL_DEFAULTS;
  known("options", record("options", options), namesOf(usual));
  const { membersMin = usual.membersMin, membersMax = usual.membersMax, spare = {} } = options;
  const { callsPerMemberMax: callsMax = usual.callsPerMemberMax } = options;
  positiveInteger("membersMin", membersMin);
  atLeast("membersMax", positiveInteger("membersMax", membersMax), "membersMin", membersMin);
  return {
    membersMin,
    membersMax,
    whenEmpty: oneOf("whenEmpty", options.whenEmpty ?? usual.whenEmpty, ["wait", "refuse"]),
    serving: oneOf("serving", options.serving ?? usual.serving, ["all", "one"]),
    callsPerMemberMax: callsMax === Infinity ? callsMax : positiveInteger("callsPerMemberMax", callsMax),
    spare: spare === false ? null : resolveSpare(spare),
    direct: resolveDirect(options),
    ticketMs: delay("ticketMs", options.ticketMs ?? usual.ticketMs),
    confine: resolveConfine(options),
  };
}

function resolveConfine({ confine, direct }: PoolOptions): Confine | null {
  if (confine === undefined) return POOL_DEFAULTS.confine;
  const rule = "false with confine, because each member of a direct pool can issue tickets for the others";
  if (direct === true) throw new InvalidOptionError("direct", direct, rule);
  return callable("confine", confine);
}

function resolveDirect({ direct = POOL_DEFAULTS.direct, serving, callsPerMemberMax, ticketMs }: PoolOptions): boolean {
  if (!flag("direct", direct)) {
    if (ticketMs !== undefined) throw new InvalidOptionError("ticketMs", ticketMs, "given only with direct: true");
    return false;
  }
  const why = "with direct: true, where each caller chooses members by itself";
  if (serving === "one") throw new InvalidOptionError("serving", serving, `"all" ${why}`);
  if (callsPerMemberMax !== undefined && callsPerMemberMax !== Infinity) {
    throw new InvalidOptionError("callsPerMemberMax", callsPerMemberMax, `left out ${why}`);
  }
  return true;
}

function resolveSpare(spare: Partial<SpareOptions>): SpareOptions {
  known("spare", record("spare", spare), namesOf(POOL_DEFAULTS.spare));
  const { afterFailures = POOL_DEFAULTS.spare.afterFailures, forMs = POOL_DEFAULTS.spare.forMs } = spare;
  return { afterFailures: positiveInteger("spare.afterFailures", afterFailures), forMs: delay("spare.forMs", forMs) };
}
