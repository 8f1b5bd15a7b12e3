/**
 * What agreement costs, beside `request()` of the same client, etcd and JetStream's key-value store. Servers, roots and their
 * clients are processes of their own.
 */
import { existsSync } from "node:fs";
import { startEtcd } from "../../test/support/servers/etcd.js";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { type Program, together } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";
import type { Role } from "./agreement-process.js";
import { begin, type Setting } from "./setting.js";

const REQUEST = "request()";
const FLOOR = "a record to JetStream and back";
const BARE = "bare messages";
const DECISION = "decision on JetStream";
const LOCK = "lock on JetStream";
const IN_MEMORY = "lock in memory";
const ETCD = "etcd's lock recipe";
const KV = "compare-and-set on JetStream KV";

type Variant = readonly [variant: string, role: Role, tree: string];

const OURS: readonly Variant[] = [
  [REQUEST, "requests", "none"],
  [FLOOR, "records", "records"],
  [DECISION, "decisions", "decisions"],
  [BARE, "bareClients", "none"],
  [LOCK, "locking", "stream"],
  [IN_MEMORY, "locking", "memory"],
  ["store", "storing", "stream"],
];
/** These take seconds each, and their processes would disturb the others. */
const SLOW: readonly Variant[] = [
  ["barrier of 1,000", "meeting", "crowd"],
  ["holder killed", "killing", "killing"],
  ["snapshot of 100,000", "snapshots", "snapshots"],
  ["takeover", "takeovers", "takeovers"],
];

const PEERS: readonly Variant[] = [
  [ETCD, "etcdLocking", "none"],
  [KV, "kvLocking", "none"],
];

export const agreement: Bench = {
  name: "agreement",
  question: "What do locks, barriers, the store and a change of root cost?",
  runs: 3,
  warmUps: 1,
  long: { runs: 7 },
  smokeOperations: 8,
  baseline: REQUEST,
  goals: { [`${LOCK}, 1 in flight, rate`]: { is: ">=", limit: 1, against: ETCD } },
  notes: [
    "A lock's figure is that of acquire and release together, from a child over NATS: two requests to the root and two records. Callers in flight have a lock each; those who contend share one, and have a connection each.",
    "JetStream has one replica on files, and does not wait for the disk. So that etcd (one member, gRPC by `etcd3`) does not either, its data are in /dev/shm where there is one. Its recipe is that of `concurrency.Mutex` with one lease for all: a transaction and a deletion.",
    "The compare-and-set loop reads a key, sets it by its revision if it is free, and tries again without a pause.",
    "`bare messages` is the floor: a process that writes each request to JetStream and answers when it has come back, with no tree, lease or state, and nothing confirmed or repeated.",
    "A takeover lasts from the resignation or SIGKILL until a child has an answer of the next root.",
  ],
  stage,
};

async function stage({ length, operations, peers }: BenchOptions, measure: Measure): Promise<void> {
  if (peers) await installPeers();
  await using server = await startNatsServer({ jetstream: true });
  await using etcd = peers ? await startEtcd(existsSync("/dev/shm") ? { within: "/dev/shm" } : {}) : null;
  const at = (tree: string): Setting => ({ servers: server.url, tree, etcd: etcd?.urls ?? [], length, operations });
  const roots = ["stream", "memory", "crowd"].map((tree) => begin("candidate", at(tree)));
  await using _ = together(
    ...(await Promise.all([begin("answering", at("none")), begin("bareHost", at("bare")), ...roots])),
  );
  await measureAll(peers ? [...OURS, ...PEERS] : OURS, at, measure);
  await measureAll(SLOW, at, (subjects) => measure(subjects, { isSlow: true }));
}

async function measureAll(
  variants: readonly Variant[],
  at: (tree: string) => Setting,
  measure: Measure,
): Promise<void> {
  const programs = await Promise.all(variants.map(([, role, tree]) => begin(role, at(tree))));
  await using _ = together(...programs);
  await measure(variants.map(([variant], place) => subjectOf(variant, programs[place] as Program)));
}

function subjectOf(variant: string, program: Program): Subject {
  return { variant, measure: async () => (await program.ask({})) as readonly Reading[] };
}
