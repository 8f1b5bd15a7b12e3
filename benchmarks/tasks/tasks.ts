/** The board on a JetStream log, in a process of its own: beside `request()`, BullMQ on Redis, and compare-and-set on JetStream KV. */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram, type Program, together } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";
import { startRedis } from "../peers/redis.js";
import type { Role } from "./tasks-process.js";

const REQUEST = "request()";
const FLOOR = "request() that waits for a record";
const CLAIM = "claim among 100 workers";
const CROWD = "claim among 10,000 workers";
const BOARD = "board";
const BULL = "BullMQ on Redis";
const KV = "compare-and-set on JetStream KV";

const SUBJECTS: readonly (readonly [variant: string, role: Role, tree: string])[] = [
  [REQUEST, "requests", "none"],
  [FLOOR, "recorded", "none"],
  [CLAIM, "claiming", "few"],
  [CROWD, "claiming", "many"],
  [BOARD, "flowing", "work"],
  [BULL, "bullMq", "none"],
  [BOARD, "contending", "work"],
  [KV, "kvClaiming", "none"],
  [BOARD, "telling", "work"],
  [BOARD, "working", "work"],
  [BOARD, "backlog", "backlog"],
];

/** Run once unmeasured before each measurement, as the requests are: a process that has waited for the others is slow at first. */
const SETTLED: ReadonlySet<Role> = new Set(["claiming", "flowing", "bullMq", "contending", "kvClaiming", "telling"]);

export const tasks: Bench = {
  name: "tasks",
  question: "How fast does the task queue hand out work?",
  runs: 2,
  warmUps: 1,
  long: { runs: 5 },
  smokeOperations: 16,
  baseline: REQUEST,
  comparedWith: { [CROWD]: CLAIM },
  notes: [
    "A claim is a request to the root and a record of JetStream, one after the other: `request() that waits for a record` does that and nothing else. It bounds claims, pushes and blockers, the 8 that contend (with 8 connections), and the overhead (with one such request after each wait of 10 ms).",
    "Claims, pushes, the flow of tasks and the contention, of the board and of its rivals alike, run once unmeasured before each measurement.",
    "One thread decides everything, so `tasks per CPU-second of the root` is about the most that more cores would give. Here root, server, creator and workers share the machine.",
    "Without `prefetch` a slot is idle from the end of a task until the board's answer brings the next: an overhead of 8 % leaves 0.8 ms for that round trip.",
    "The workers of a row share one node and have one slot each; the 8 that contend have a node and a connection each. The board has its default options, with the trail.",
    "BullMQ has one worker with a concurrency of 100, gets its jobs by `addBulk`, and keeps 10,000 completed ones, as the board does. Its creator is told no results; the board's is. Redis writes nothing to disk; JetStream writes to a file.",
    "Writes of 32 KB to the store bring the snapshot about and go on during it. The store keeps 1 MiB of their history. With its default of 64 MiB they were nine tenths of the snapshot, and the longest turn took 28 to 62 ms. `longest turn before it` is under the same writes while no snapshot is written.",
    "`memory` is what heap and buffers of the root's process have gained after a collection; it is measured once.",
  ],
  stage,
};

async function stage({ length, operations, peers }: BenchOptions, measure: Measure): Promise<void> {
  if (peers) await installPeers();
  await using redis = peers ? await startRedis() : null;
  await using server = await startNatsServer({ jetstream: true });
  const programs: Program[] = [];
  await using _ = { [Symbol.asyncDispose]: () => together(...programs)[Symbol.asyncDispose]() };
  const begin = async (role: Role, tree: string): Promise<Subject["measure"]> => {
    const servers = role === "bullMq" ? redis?.port : server.url;
    const program = forkProgram(new URL("tasks-process.ts", import.meta.url), {
      role,
      servers,
      tree,
      length,
      operations,
    });
    programs.push(program);
    await program.message();
    return async () => (await program.ask({})) as readonly Reading[];
  };
  const [rootCpu] = await Promise.all([
    begin("host", "work"),
    begin("host", "few"),
    begin("host", "many"),
    begin("answering", "none"),
    begin("recording", "records"),
  ]);
  const subject = async (role: Role, tree: string): Promise<Subject["measure"]> => {
    const run = await begin(role, tree);
    if (!SETTLED.has(role)) return run;
    return async () => {
      await run();
      if (role !== "flowing") return run();
      await rootCpu();
      return [...(await run()), ...(await rootCpu())];
    };
  };
  const wanted = SUBJECTS.filter(([variant]) => peers || variant !== BULL);
  await measure(
    await Promise.all(wanted.map(async ([variant, role, tree]) => ({ variant, measure: await subject(role, tree) }))),
  );
}

/** Its client tries until it is there. */
