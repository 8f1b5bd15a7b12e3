/** Actors in the browser: the cost of a streamed answer, of many readers, of a second replica and of idle connections. */
import { Client } from "pg";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../../test/support/servers/postgres.js";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import { forkRemote, type Remote } from "../app/remote.js";
import type { Bench, BenchOptions, Measure } from "../harness/bench.js";
import { type Bare, openBare } from "./bare.js";
import {
  measureAnswer,
  measureBroadcast,
  measureIdle,
  measureRelay,
  measureStatements,
  type Pair,
} from "./measurements.js";
import { openReplica, type Replica, type ReplicaSettings, type Way } from "./replica.js";

const PROGRAM = new URL("server-process.ts", import.meta.url);
const PARTS = ["answer", "idle", "relay", "broadcast"] as const;

/** The window of the idle connections includes a heartbeat and a check of their permissions. */
const FULL = { tokens: 300, connections: 10_000, relayed: 50, broadcast: 100, settleMs: 3_000, windowMs: 20_000 };
const SMOKE = { tokens: 3, connections: 20, relayed: 3, broadcast: 3, settleMs: 0, windowMs: 200 };

type Storage = Omit<ReplicaSettings, "isHost">;

export const gateway: Bench = {
  name: "gateway",
  question: "What does it cost to serve durable actors and their streams to browsers?",
  runs: 3,
  warmUps: 0,
  baseline: "bare",
  parts: PARTS,
  notes: [
    "Except in the broadcast, one replica hosts the actors and another serves the readers. The answer's WAL is all that the database writes in those six seconds. Its bytes are those of the stream, without the first view.",
    "The broadcast goes from one process to 1,000 readers, and counts each chunk once for each reader. One chunk is produced in each iteration of the event loop. The bare server writes each at once; the gateway joins those that wait into one write.",
    "The answer and the relays have one chunk every 20 ms. A replica fetches chunks by long polls, so chunks that follow each other within a round trip wait for the next poll.",
    "Each of the 10,000 idle connections has its own user and actor. Replicas also send statements without any connection, so compare with the row that has none. pg_stat_statements counts them, NOTIFY included.",
    "--operations sets the number of idle connections. The broadcast has a tenth as many readers.",
  ],
  stage,
};

async function stage(options: BenchOptions, measure: Measure): Promise<void> {
  const isSmoke = options.length === "smoke";
  const sizes = isSmoke ? SMOKE : FULL;
  const connections = options.operations ?? sizes.connections;
  const wants = (part: (typeof PARTS)[number]): boolean => (options.part ?? part) === part;

  /** A smoke run keeps its servers in this process, which is much cheaper. */
  function starter<Server extends Bare>(open: (settings: ReplicaSettings) => Promise<Server>, isBare: boolean) {
    return async (settings: ReplicaSettings): Promise<Remote<Server>> => {
      if (!isSmoke) return await forkRemote<Server>(PROGRAM, { ...settings, isBare });
      const server = await open(settings);
      return { ...server, [Symbol.asyncDispose]: server.stop };
    };
  }
  const [startReplica, startBare] = [starter<Replica>(openReplica, false), starter<Bare>(openBare, true)];

  /** In a smoke run, the host serves the readers too. */
  async function startEdge(host: Replica, storage: Storage): Promise<Remote<Replica>> {
    if (isSmoke) return { ...host, [Symbol.asyncDispose]: async () => {} };
    return await startReplica({ ...storage, isHost: false });
  }

  async function relay(replicas: Pair, storage: Storage, transport: string): Promise<void> {
    await using host = await startBare({ ...storage, isHost: true });
    await using edge = await startBare({ ...storage, isHost: false });
    // At a model's pace, the runs alone have too few chunks to get the code compiled.
    for (const pair of isSmoke ? [] : [{ host, edge }, replicas])
      await measureRelay(pair, transport, 30 * sizes.relayed, 1);
    await measure([
      { variant: "bare", measure: () => measureRelay({ host, edge }, transport, sizes.relayed) },
      { variant: "gateway", measure: () => measureRelay(replicas, transport, sizes.relayed) },
    ]);
  }

  if (wants("broadcast")) {
    await using bare = await startBare({ storage: "memory", isHost: true });
    await using replica = await startReplica({ storage: "memory", isHost: true });
    const readers = Math.ceil(connections / 10);
    await measure([
      { variant: "bare", measure: () => measureBroadcast(bare, readers, sizes.broadcast) },
      { variant: "gateway", measure: () => measureBroadcast(replica, readers, sizes.broadcast) },
    ]);
    if (options.part !== undefined) return;
  }

  await using postgres = await startPostgres(await findPostgres());
  await queryOnce(postgres, "alter system set shared_preload_libraries = 'pg_stat_statements'");
  await postgres.restart(0);

  if (wants("relay")) {
    await using nats = await startNatsServer();
    const storage = { storage: postgres.connectionString, schema: "with_nats", nats: nats.url };
    await using host = await startReplica({ ...storage, isHost: true });
    await using edge = await startEdge(host, storage);
    await relay({ host, edge }, storage, "NATS");
  }

  const storage = { storage: postgres.connectionString };
  await using host = await startReplica({ ...storage, isHost: true });
  await using edge = await startEdge(host, storage);
  const client = new Client(postgres.connectionString);
  await using database = Object.assign(client, { [Symbol.asyncDispose]: () => client.end() });
  await database.connect();
  if (wants("relay")) await relay({ host, edge }, storage, "PostgreSQL");
  if (wants("answer")) {
    const answer = (way: Way) => () => measureAnswer({ host, edge }, database, way, sizes.tokens);
    const subjects = [
      { variant: "gateway", measure: answer("stream") },
      { variant: "a commit per token", measure: answer("commit") },
    ];
    await measure(subjects, { isSlow: true });
  }
  if (wants("idle")) {
    const ids = Array.from({ length: connections }, (_, n) => `idle-${n}`);
    await host.create(ids, 100);
    await database.query("create extension pg_stat_statements; set pg_stat_statements.track = 'none'");
    const quiet = { settleMs: sizes.settleMs, windowMs: sizes.windowMs / 2 };
    const subjects = [
      { variant: "no connections", measure: async () => [await measureStatements(database, quiet)] },
      { variant: "gateway", measure: () => measureIdle({ host, edge }, database, ids, sizes) },
    ];
    await measure(subjects, { isSlow: true });
  }
}
