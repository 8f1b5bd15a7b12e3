/** Three members in virtual time, and what tests do with their logs. */
import { elect, type Term } from "../../../src/index.js";
import type { RaftLogOptions } from "../../../src/raft.js";
import { Cluster, type Started } from "./simulation/cluster.js";

/** `a` leads everything, and holds the log `x`, whose key has the value 1. */
export async function three(options: Partial<RaftLogOptions> = {}) {
  const cluster = new Cluster();
  Object.assign(cluster.options, options);
  const [a, b, c] = [cluster.start("a"), cluster.start("b"), cluster.start("c")];
  await cluster.settle(Promise.all([a, b, c].map(({ log }) => log.ready())));
  const term = await cluster.settle(lead(a));
  await cluster.settle(Promise.all([put(term, 1), a.log.transfer("a")]));
  return { cluster, a, b, c, term };
}

export async function lead({ log, host: { clock, random }, name: id }: Started, name = "x"): Promise<Term> {
  return (await elect(name, { log, id, clock, random, snapshotEvery: 20 }).next()).value as Term;
}

export function put(term: Term, value: unknown): Promise<null> {
  return term.decide(() => ({ changes: [{ table: "t", key: "k", value }], result: null }));
}

export function get(term: Term): Promise<unknown> {
  return term.decide((tables) => ({ result: tables.get("t", "k") }));
}
