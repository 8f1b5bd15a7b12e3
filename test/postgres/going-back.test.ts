/** Actors and workflows when PostgreSQL loses commits, or a connection reaches a standby. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Pool } from "pg";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { assign, createMachine } from "xstate";
import type { RunChange } from "../../machines/workflows/records.js";
import { Run } from "../../machines/workflows/run.js";
import { actorKind, actors, postgresActors, sendToActor } from "../../src/actors.js";
import { createNode, memoryLog, memoryTransport, type Node } from "../../src/index.js";
import type { SqlConnection, SqlPool } from "../../src/base/postgres/session.js";
import { hosting } from "../../src/services.js";
import { type Commit, postgresState, sequential, type StoredRun, workflows } from "../../src/workflows.js";
import { actor, COMMITTED } from "../actors/state/samples.js";
import { forever, gate, logbook } from "../tree/node/kit.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";

interface Server extends Postgres {
  readonly pool: Pool;
}

let programs: string;
let primary: Server;
let replica: Server;

beforeAll(async () => {
  programs = await findPostgres();
  const start = async (): Promise<Server> => {
    const server = await startPostgres(programs);
    return { ...server, pool: new Pool({ connectionString: server.connectionString }).on("error", () => {}) };
  };
  [primary, replica] = await Promise.all([start(), start()]);
  return async () => {
    for (const server of [primary, replica]) await server.pool.end().then(() => server[Symbol.asyncDispose]());
  };
});

/** Leads to one server at a time. As behind a pooler, no connection breaks when that changes. */
class Address implements SqlPool {
  server = primary;

  connect(): Promise<SqlConnection> {
    return this.server.pool.connect();
  }

  async end(): Promise<void> {}
}

/** The replica gets what the schema holds now, and no later commit. */
function replicate(schema: string): void {
  const input = execFileSync(join(programs, "pg_dump"), ["-n", schema, primary.connectionString]);
  execFileSync(join(programs, "psql"), ["-qX", "-v", "ON_ERROR_STOP=1", replica.connectionString], { input });
}

const account = actorKind(
  "account",
  createMachine({
    context: { cents: 0 },
    on: { add: { actions: assign({ cents: ({ context, event }) => context.cents + event.cents }) } },
  }),
);
const till = actorKind(
  "till",
  createMachine({
    on: { pay: { actions: sendToActor("account", "ada", ({ event }) => ({ ...event, type: "add" })) } },
  }),
);

/** A root that hosts nothing yet. Its long lease leaves it to the commits and messages to notice a failover. */
async function bank(schema: string) {
  const { lines, logger } = logbook();
  const [address, transport] = [new Address(), memoryTransport()];
  const start = async (path: string, options: object = {}): Promise<Node> => {
    const node = createNode({ path, transport, logger, ...options });
    onTestFinished(() => node.stop());
    await node.start();
    return node;
  };
  const root = await start("bank", hosting(memoryLog()));
  const host = (node: Node, kind: typeof account | typeof till, pool: SqlPool = address) =>
    actors(node).host([kind], { state: postgresActors({ pool, schema, shards: 1 }), leaseMs: 600_000 });
  const [accounts, tills] = [actors(root).of(account), actors(root).of(till)];
  const cents = async (): Promise<unknown> => (await accounts.get("ada"))?.context.cents;
  return { address, lines, root, start, host, accounts, tills, cents };
}

describe("after a failover to a replica that lacks commits", () => {
  it("a repeated event counts once, a watcher follows, and the host reports it", async () => {
    const { address, lines, root, host, accounts } = await bank("once");
    await host(root, account);
    await accounts.create("ada");
    replicate("once");
    const pay = (cents: number) => accounts.send("ada", { type: "add", cents }, { idempotencyKey: `${cents}` });
    const watched = accounts.watch("ada");
    await watched.next();
    await pay(5);
    await pay(20);
    while ((await watched.next()).value.context.cents !== 25);
    address.server = replica;
    expect(await pay(5)).toMatchObject({ context: { cents: 5 }, isDuplicate: false });
    expect((await watched.next()).value.context.cents).toBe(5);
    await watched.return?.();
    expect(lines.filter(({ event }) => event === "actors.storageRestarted")).toHaveLength(1);
  });

  it("a message whose commit is lost does not arrive", async () => {
    const { address, root, start, host, accounts, tills, cents } = await bank("half");
    const first = await host(root, account);
    await host(await start("bank.tills"), till);
    await Promise.all([accounts.create("ada"), tills.create("t")]);
    await first.stop();
    replicate("half");
    await tills.send("t", { type: "pay", cents: 500 });
    address.server = replica;
    await host(root, account);
    const claims = async (server: Server): Promise<unknown> =>
      (await server.pool.query("select token from half.actor_shards where kind = 'till'")).rows;
    // The message is the only request of the sender, so it must be what ends the outdated claim.
    await expect.poll(() => claims(replica)).not.toEqual(await claims(primary));
    await tills.send("t", { type: "pay", cents: 1 });
    await expect.poll(cents).toBe(1);
  });

  it("a claim reads and writes nothing, although the replica has its token", async () => {
    const address = new Address();
    await using state = postgresActors({ pool: address, schema: "token" });
    const kind = await state.open("order");
    const [writer, idle] = [await kind.claim(0), await kind.claim(1)];
    replicate("token");
    address.server = replica;
    expect(await writer.commit({ actors: [actor("a")] })).not.toEqual(COMMITTED);
    await Promise.all([writer.ended, idle.ended]);
    await expect(idle.wakeTimes({ untilMs: 1, limit: 1 })).rejects.toThrow("failed over");
    await expect(idle.load(["a"])).rejects.toThrow("failed over");
    expect((await kind.count()).total).toBe(0);
    expect(await (await kind.claim(0)).commit({ actors: [actor("a")] })).toEqual(COMMITTED);
  });

  it("a workflow's commit conflicts with another history of the same length", async () => {
    const address = new Address();
    await using state = postgresState({ pool: address, schema: "runs" });
    const commitOf = (run: Run, cursor: unknown): Commit => {
      run.note({ type: "test" });
      const change = run.takeChange("w") as RunChange;
      return { summary: run.summary, change, cursor, writes: [], isReserved: false };
    };
    const create = (id: string): Commit => {
      const plan = { definition: { steps: [{ id: "a" }] }, variables: {}, context: {}, maxParallel: 1 };
      return commitOf(Run.create({ id, tags: [], parent: null, depth: 0, createdMs: 1 }, plan), null);
    };
    const next = async (): Promise<Commit> => {
      const stored = (await state.load("r", { isForWrite: true })) as StoredRun;
      return commitOf(new Run(stored.summary, stored), stored.cursor);
    };
    await state.commit(create("r"));
    replicate("runs");
    await state.commit(await next());
    const outdated = await next();
    address.server = replica;
    await state.commit(await next());
    const withWrite = { ...outdated, writes: [{ text: "select 1" }] };
    const outcomes = await Promise.all([outdated, create("s"), withWrite].map((commit) => state.commit(commit)));
    expect(outcomes.map(({ type }) => type)).toEqual(["conflict", "committed", "conflict"]);
    expect((await state.commit(await next())).type).toBe("committed");
  });

  it("an orchestrator continues a run from what is stored", async () => {
    const address = new Address();
    const { lines, logger } = logbook();
    const secondStarted = gate();
    const flows = workflows(createNode({ path: "alone", transport: memoryTransport(), logger }), {
      state: postgresState({ pool: address, schema: "owner" }),
      pollMs: 20,
      drainMs: 0,
      executors: {
        a: () => {
          if (address.server === primary) replicate("owner");
        },
        b: () => (address.server === primary ? (secondStarted.open(), forever()) : "done"),
      },
    });
    onTestFinished(() => flows.close());
    const running = flows.run(sequential("a", "b"));
    await secondStarted.opened;
    address.server = replica;
    expect((await running).status).toBe("completed");
    expect(lines.map(({ event }) => event)).toContain("workflows.stateRestarted");
  });
});

it("messages pass between kinds in two databases", async () => {
  const { root, host, accounts, tills, cents } = await bank("apart");
  await Promise.all([host(root, account), host(root, till, replica.pool)]);
  await Promise.all([accounts.create("ada"), tills.create("t")]);
  for (const amount of [1, 2]) await tills.send("t", { type: "pay", cents: amount });
  await expect.poll(cents).toBe(3);
});

it("a reset of the server's statistics ends no claim", async () => {
  await using state = postgresActors({ pool: primary.pool, schema: "reset" });
  const shard = await (await state.open("order")).claim(0);
  await primary.pool.query("select pg_stat_reset(), pg_stat_reset_shared('bgwriter'); checkpoint");
  expect(await shard.commit({ actors: [actor("a")] })).toEqual(COMMITTED);
});

it("each crash of one backend, which loses asynchronous commits, ends a claim", async () => {
  await using state = postgresActors({ pool: primary.pool, schema: "crash" });
  const kind = await state.open("order");
  for (let crashes = 0; crashes < 2; crashes++) {
    const before = await eventually(() => kind.claim(0));
    const { rows } = await primary.pool.query<{ pid: number }>("select pg_backend_pid() as pid");
    for (const { pid } of rows) process.kill(pid, "SIGKILL");
    await eventually(() => expect(before.load([])).rejects.toThrow("restarted"));
    await before.ended;
  }
});

// It is the last test, because the replica stays a standby.
it("a standby answers no read that a write depends on, and the claim goes on", async () => {
  const address = new Address();
  await using state = postgresActors({ pool: address, schema: "standby" });
  await using runs = postgresState({ pool: address, schema: "standby" });
  const shard = await eventually(async () => (await state.open("order")).claim(0));
  await eventually(() => runs.initialize());
  replicate("standby");
  writeFileSync(join(replica.folder, "data", "standby.signal"), "");
  await replica.restart(0);
  address.server = replica;
  await eventually(async () => expect(await runs.load("r")).toBeNull());
  const reads = [
    () => shard.load(["a"]),
    () => shard.wakeTimes({ untilMs: 1, limit: 1 }),
    () => shard.messages({ box: "outbox", queue: "q", limit: 1 }),
    () => runs.load("r", { isForWrite: true }),
    () => runs.changes("r", { from: 1, to: 1 }, { isForWrite: true }),
  ];
  for (const read of reads) await expect(read()).rejects.toThrow("connect to the primary");
  expect(await shard.commit({})).toMatchObject({ status: "failed" });
  address.server = primary;
  expect(await shard.commit({ actors: [actor("a")] })).toEqual(COMMITTED);
});
