/** What the processes of a tree agree on: who holds the log, locks, barriers and elections. */
import { barriers } from "../../coordination/barriers/barriers.js";
import { hostStatus } from "../../coordination/client/host-status.js";
import { type Elections, elections } from "../../coordination/elections/elections.js";
import type { SentHostStatus } from "../../coordination/host/host-contract.js";
import { locks } from "../../coordination/locks/locks.js";
import { described, type Window, windowOf } from "./lists.js";
import { type Checked, param, WINDOW } from "./params.js";
import { reading } from "./source.js";

const NAMED = { prefix: param.optional(param.text, ""), ...WINDOW };

/** Those with the longest queues. */
const LOCKS_MAX = 1_000;

export const AGREEMENT_READINGS = {
  host: reading({}, ({ endpoint }): Promise<SentHostStatus> => hostStatus(endpoint)),

  /** With `node`, those that this node holds or waits for. */
  locks: reading({ node: param.optional(param.path), ...NAMED }, async ({ endpoint }, { node, prefix, ...range }) => {
    const names = await locks(endpoint).list({ prefix, limit: LOCKS_MAX, ...(node !== undefined && { by: node }) });
    return described(windowOf(names, range), (name) => locks(endpoint).describe(name));
  }),

  barriers: reading(NAMED, async ({ endpoint }, wanted) =>
    described(named(await barriers(endpoint).list(), wanted), (name) => barriers(endpoint).describe(name)),
  ),

  elections: reading(NAMED, async ({ endpoint }, wanted) =>
    described(named(await elections(endpoint).list(), wanted), async (name) => {
      const election = await elections(endpoint).describe(name);
      return { name, leader: election.leader, heirs: heirsOf(election) };
    }),
  ),
};

/** The candidates that do not lead, in the order in which they would. */
export function heirsOf({ leader, candidates }: Awaited<ReturnType<Elections["describe"]>>) {
  return candidates
    .filter(({ lease, candidate }) => lease !== leader?.lease || candidate !== leader.candidate)
    .toSorted((one, other) => other.priority - one.priority);
}

function named(names: readonly string[], { prefix, ...range }: Checked<typeof NAMED>): Window<string> {
  return windowOf(
    names.filter((name) => name.startsWith(prefix)),
    range,
  );
}
