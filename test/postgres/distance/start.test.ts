/** The round trips of a start do not depend on how much the application declares. */
import { beforeAll, expect, it, vi } from "vitest";
import { Relay } from "../../../benchmarks/app/relay.js";
import { postgresActors } from "../../../src/actors.js";
import { actorKind, type AppOptions, startApp } from "../../../src/app.js";
import { postgresState } from "../../../src/workflows/state/postgres-state.js";
import { counter, recorder } from "../../app/shop.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { countedPool } from "../counted-pool.js";

/** Long, so that a busy machine adds little to the count. */
const ROUND_TRIP_MS = 400;

let server: Postgres;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  return () => server[Symbol.asyncDispose]();
});

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, n) => `part${n}`);
const flow = (name: string, input = 1) => ({ name, steps: [{ id: "work", input }] });

function application(schema: string, count: number): AppOptions {
  const names = namesOf(count);
  return {
    name: "shop",
    storage: server.connectionString,
    schema,
    logger: recorder().logger,
    actors: names.map((name) => actorKind(name, counter.machine, { history: { keepMs: 60_000 } })),
    tasks: Object.fromEntries(names.map((name) => [name, () => 1])),
    workflows: { definitions: names.map((name) => flow(name)) },
    schedules: Object.fromEntries(names.map((name) => [name, { cron: "0 3 1 1 *", workflow: { name } }])),
  };
}

it("a first and a later start need as many statements for twelve of everything as for one", async () => {
  const statementsOf = async (count: number): Promise<number> => {
    const { pool, statements } = countedPool(server.connectionString);
    await using _ = await startApp({ ...application(`of_${count}`, count), storage: pool });
    return statements.filter((text) => /workflow_definitions|actor_kinds|history_migrations/.test(text)).length;
  };
  for (const start of ["first", "later"]) expect(await statementsOf(12), start).toBe(await statementsOf(1));
});

it("a later start takes at most 40 round trips", async () => {
  const options = { ...application("distant", 12), failoverMs: 60_000 };
  await (await startApp(options)).stop();
  await using relay = await Relay.start(server);
  relay.roundTripMs = ROUND_TRIP_MS;
  const startMs = performance.now();
  await using _ = await startApp({ ...options, storage: relay.connectionString, startTimeoutMs: 120_000 });
  expect((performance.now() - startMs) / ROUND_TRIP_MS).toBeLessThanOrEqual(40);
});

it("a replica with a dozen of everything starts and stops without a process warning", async () => {
  using emitWarning = vi.spyOn(process, "emitWarning");
  await (await startApp(application("quiet", 12))).stop();
  expect(emitWarning).not.toHaveBeenCalled();
});

it("definitions of one name get their versions in the order of the list", async () => {
  const definitions = [flow("a", 10), flow("b"), flow("a", 20), flow("a", 30)];
  await using _ = await startApp({ ...application("ordered", 0), workflows: { definitions } });
  await using state = postgresState({ connectionString: server.connectionString, schema: "ordered" });
  expect(await state.definitions("a", "all")).toMatchObject([flow("a", 30), flow("a", 20), flow("a", 10)]);
  expect(await state.deployed?.("a")).toMatchObject({ version: 3 });
});

it("processes that declare the same in opposite orders store each workflow and kind once", async () => {
  const options = { pool: countedPool(server.connectionString).pool, schema: "opposite" };
  const names = namesOf(200);
  const declare = async (order: readonly string[]) => {
    await using state = postgresState(options);
    await using kinds = postgresActors(options);
    const twice = [...order, ...order];
    const wins = await Promise.all(twice.map((name) => state.define({ ...flow(name), version: 1 })));
    await Promise.all(twice.map(async (name) => state.markDeployed?.({ name, version: 1 })));
    const opened = await Promise.all(twice.map((name) => kinds.open(name)));
    return { wins: wins.filter(Boolean).length, kinds: new Set(opened.map((each) => each.kind + each.identity)) };
  };
  const [one, other] = await Promise.all([declare(names), declare(names.toReversed())]);
  expect(one.wins + other.wins).toBe(names.length);
  expect(one.kinds.size).toBe(names.length);
  expect(one.kinds).toEqual(other.kinds);
});
