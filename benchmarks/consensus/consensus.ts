/** Raft beside etcd and JetStream: three processes each, on the same disk. */
import { scratchFolder } from "../../test/log/raft/folders.js";
import { startEtcd } from "../../test/support/servers/etcd.js";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import { beating, failovers, type Ground, idling, restarts, startThree } from "./members.js";
import { etcdFailover, etcdLeader, jetStreamFailover } from "./peers.js";

const IDLE = "1,000 idle logs";
const RESTART = "restart with 10,000 entries";

export const consensus: Bench = {
  name: "consensus",
  question: "How fast does Raft commit, fail over and restart, and what do idle groups cost?",
  runs: 3,
  warmUps: 0,
  smokeOperations: 1,
  baseline: "etcd",
  comparedWith: { "Raft reads": "Raft decisions" },
  goals: { "Raft decisions, 1 in flight, rate": { is: ">=", limit: 1, against: "etcd" } },
  notes: [
    "Values have 256 bytes, and all wait for two of three disks. Decisions of one turn share an entry; `Raft entries` has one for each. Ours are made in the leader's process, as a library's are; etcd's come from one Node process over gRPC (bare HTTP/2) to its leader, and that client's time is in its figures.",
    "The process that is killed holds the log and leads all groups. The first commit is a record of another member. The next holder also waits until the dead one cannot be sure any more: `silenceMs`, 500 by default. A short run has 4 kills and a long one 8 (and 4 with the shorter silence, 1 for each peer), so p99 is about its slowest.",
    "etcd and JetStream have their default election timeouts, which are longer than ours: 1 s and 4 to 9 s.",
    "Each idle log has a holder and two other candidates. The NATS server's time is not counted.",
  ],
  stage,
};

const SIZES = {
  smoke: { kills: 1, idleMs: 10 },
  short: { kills: 4, idleMs: 2_000 },
  long: { kills: 8, idleMs: 3_000 },
};

async function stage(options: BenchOptions, measure: Measure): Promise<void> {
  const upTo = (count: number): number => Math.min(count, options.operations ?? count);
  using folder = scratchFolder();
  await using server = await startNatsServer();
  const ground = { servers: server.url, folder: folder.path };
  await commits(ground, options, measure);
  const { kills, idleMs } = SIZES[options.length];
  const isSmoke = options.length === "smoke";
  const shorterSilence = {
    variant: "Raft with silenceMs 300",
    measure: () => failovers(ground, { kills: upTo(kills / 2), silenceMs: 300 }),
  };
  const peers = [
    { variant: "etcd", measure: etcdFailover },
    { variant: "JetStream", measure: jetStreamFailover },
  ];
  const subjects = [
    { variant: "Raft", measure: () => failovers(ground, { kills: upTo(kills), silenceMs: 500, isSmoke }) },
    ...(options.length === "long" ? [shorterSilence] : []),
    ...(options.peers ? peers : []),
    { variant: IDLE, measure: () => idling(ground, upTo(1_000), idleMs) },
    { variant: "bare heartbeats", measure: () => beating(ground, idleMs) },
    { variant: RESTART, measure: await restarts(ground, upTo(10_000)) },
  ];
  await measure(subjects, { isSlow: true });
}

async function commits(ground: Ground, { peers, operations }: BenchOptions, measure: Measure): Promise<void> {
  await using three = await startThree(ground);
  const [leader] = three.all;
  for (const act of ["stand", "decide", "append", "leadAll"] as const) await leader.do(act);
  const acts = ["decisions", "entries", "reads"] as const;
  const subjects = acts.map((act): Subject => ({ variant: `Raft ${act}`, measure: () => leader.do(act, operations) }));
  await using etcd = peers ? await startEtcd({ members: 3 }) : null;
  const program = new URL("etcd-process.ts", import.meta.url);
  await using client = etcd && forkProgram(program, { url: etcd.urls[await etcdLeader(etcd)], operations });
  if (client !== null) subjects.push({ variant: "etcd", measure: async () => (await client.ask({})) as Reading[] });
  // Only these need warming up.
  for (const subject of subjects) await subject.measure();
  await measure(subjects);
}
