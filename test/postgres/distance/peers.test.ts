/** The lists of peers travel only when they have changed, and every change still arrives. */
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { Relay } from "../../../benchmarks/app/relay.js";
import { runtimeOf } from "../../../src/node-api/runtime-of.js";
import { directoryOf } from "../../../src/actors/directory/host-directory.js";
import { actors, postgresActors } from "../../../src/actors.js";
import { wholeStore } from "../../../src/coordination/store/store.js";
import { createNode, memoryLog, memoryTransport } from "../../../src/index.js";
import { postgresTransport } from "../../../src/postgres.js";
import { hosting } from "../../../src/services.js";
import { postgresState } from "../../../src/workflows/state/postgres-state.js";
import type { Peer } from "../../../src/workflows/state/state-manager.js";
import { StoreSurvey } from "../../../src/workflows/state/store-survey.js";
import { counter } from "../../app/shop.js";
import { eventually } from "../../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { countedPool } from "../counted-pool.js";

const leaseMs = 600_000;
const types = Array.from({ length: 200 }, (_, n) => `executor-${n}`);
const peer = (id: string, hasRoom = true): Peer => ({ id, types, hasRoom });
const own = peer("own");

let server: Postgres;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  return () => server[Symbol.asyncDispose]();
});

it("a repeated survey carries no executors in either direction", async () => {
  await using relay = await Relay.start(server);
  await using state = postgresState({ connectionString: relay.connectionString, schema: "bytes", leaseMs });
  for (let n = 0; n < 15; n++) await state.survey(peer(`other${n}`), 0);
  await state.survey(own, 0);
  const before = relay.bytesFromServer + relay.bytesToServer;
  expect((await state.survey(own, 0)).peers).toHaveLength(16);
  expect(relay.bytesFromServer + relay.bytesToServer - before).toBeLessThan(JSON.stringify(types).length);
});

it("a survey sees a peer join, change and expire", async () => {
  const { pool } = countedPool(server.connectionString);
  const options = { pool, schema: "beside", leaseMs };
  await using state = postgresState(options);
  await using other = postgresState(options);
  const expectOthers = async (...others: readonly Peer[]): Promise<void> => {
    for (let n = 0; n < 2; n++) expect((await state.survey(own, 0)).peers).toEqual([own, ...others]);
  };
  await expectOthers();
  for (const each of [peer("other"), peer("other", false)]) {
    expect((await other.survey(each, 0)).peers).toEqual([each, own]);
    await expectOthers(each);
  }
  await pool.query(`update ${options.schema}.workflow_orchestrators set alive_until = now() where id = 'other'`);
  await expectOthers();
});

it.each([
  ["expired", "update expired.workflow_orchestrators set alive_until = now()"],
  ["deleted", "delete from deleted.workflow_orchestrators"],
  ["outdated", `update outdated.workflow_orchestrators set peer = '{"id":"own","types":[],"digest":"earlier"}'`],
])("one survey restores the orchestrator's %s row", async (schema, damage) => {
  const { pool } = countedPool(server.connectionString);
  await using state = postgresState({ pool, schema, leaseMs });
  await state.survey(own, 0);
  await pool.query(damage);
  await state.survey(own, 0);
  expect(await state.peers()).toEqual([own]);
});

it("a survey of an unchanged store reads no other peer", async () => {
  await using node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await node.start();
  const store = wholeStore(node);
  const survey = new StoreSurvey(store, node.clock);
  const other = new StoreSurvey(store, node.clock);
  await other.read(peer("other"), 0);
  for (let n = 0; n < 3; n++) await survey.read(own, 0);
  const list = vi.spyOn(store, "list");
  expect((await survey.read(own, 0)).peers).toEqual([own, peer("other")]);
  expect(list.mock.settledResults).toMatchObject([{ value: { entries: [{ value: own }] } }]);
  await other.read(peer("other", false), 0);
  expect((await survey.read(own, 0)).peers).toEqual([own, peer("other", false)]);
});

it("idle hosts get no list from the root or the database, and one takes over when the other leaves", async () => {
  const { pool, values } = countedPool(server.connectionString);
  const start = async (path: string) => {
    // A host that shares the root's transport would not renew its entry.
    const transport = await postgresTransport({
      connectionString: server.connectionString,
      tree: "shop",
      secret: "s".repeat(16),
    });
    const node = createNode({ path, transport, ...(path === "shop" && hosting(memoryLog())) });
    onTestFinished(() => node.stop().then(() => transport.close()));
    await node.start();
    return node;
  };
  const hostAt = async (path: string) =>
    actors(await start(path)).host([counter], { state: postgresActors({ pool, shards: 8 }) });
  const answer = vi.spyOn(directoryOf(runtimeOf(await start("shop"))), "answer");
  const [staying, leaving] = [await hostAt("shop.a"), await hostAt("shop.b")];
  const brief = { value: { hosts: [] } };
  await eventually(() => expect(answer.mock.results.slice(-2)).toMatchObject([brief, brief]));
  await eventually(() => expect([...values.values()].join()).toMatch(/"digest":"-?[1-9]/));
  await leaving.stop();
  await eventually(() => expect(staying.status()[0]?.shards).toHaveLength(8));
});
