/** What can be done to the members, at one of them or from outside. */
import { InvalidOptionError } from "../../base/errors.js";
import { flag, known, record } from "../../base/option-checks.js";
import { assertPath, assertToken } from "../../tree/protocol/path.js";
import type { RaftWaitOptions } from "./errand.js";

export interface AddMemberOptions extends RaftWaitOptions {
  /** It gets all entries, but no vote. @default false */
  readonly learner?: boolean;
}

export interface TransferOptions extends RaftWaitOptions {
  /** The name of the one log whose Raft leadership moves. @default all logs, and the roster */
  readonly log?: string;
}

/**
 * All of these need a majority, and may be repeated. They reject with `RequestRefusedError`, whose `reason` is named below, with
 * `WaitTimeoutError`, `RaftMemberError`, `InvalidOptionError` or `InvalidPathError`.
 *
 * Once the members have agreed on a change, it completes even if its caller dies.
 */
export interface RaftOperations {
  /**
   * Makes a process that runs already a member: a learner first, and a voter when it has caught up. Also promotes a learner, or
   * demotes a voter. Refusals: `NOT_RUNNING`, `NAME_USED`, `TOO_MANY_MEMBERS`, `NO_TRANSPORT`.
   */
  add(member: string, options?: AddMemberOptions): Promise<void>;
  /** Removes a member for good; if it runs, it ends. Refusals: `UNKNOWN_MEMBER`, `LAST_VOTER`, `NO_MAJORITY`. */
  remove(member: string, options?: RaftWaitOptions): Promise<void>;
  /** `add` of the voter `by` and `remove` in one joint consensus. */
  replace(member: string, options: RaftWaitOptions & { readonly by: string }): Promise<void>;
  /**
   * Has a voter lead the groups. Holders keep their terms: `term.resign({ to })` moves one. Refusals: `UNKNOWN_MEMBER`,
   * `NOT_RUNNING`, `UNKNOWN_LOG`.
   */
  transfer(member: string, options?: TransferOptions): Promise<void>;
}

/** One call of these as data. */
export interface Order {
  readonly verb: keyof RaftOperations;
  readonly member: string;
  readonly options: AddMemberOptions & TransferOptions & { readonly by?: string };
}

const OPTIONS = { add: ["learner"], remove: [], replace: ["by"], transfer: ["log"] } as const;

/** Checks each call, and has it carried out. */
export function operationsBy(carryOut: (order: Order) => Promise<void>): RaftOperations {
  const of =
    (verb: Order["verb"]) =>
    async (member: string, options: Order["options"] = {}): Promise<void> =>
      carryOut(checked({ verb, member, options }));
  return { add: of("add"), remove: of("remove"), replace: of("replace"), transfer: of("transfer") };
}

/** @throws InvalidOptionError, InvalidPathError */
export function checked(order: Order): Order {
  const { verb, member, options } = order;
  if (!Object.hasOwn(OPTIONS, verb)) throw new InvalidOptionError("verb", verb, "one that this version knows");
  assertToken("member", member);
  known("options", record("options", options), [...OPTIONS[verb], "signal", "timeoutMs"]);
  flag("learner", options.learner ?? false);
  if (options.log !== undefined) assertPath("log", options.log);
  if (verb === "replace") assertToken("by", options.by);
  if (options.by === member) throw new InvalidOptionError("by", member, "another member than the one that it replaces");
  return order;
}
