/** The copies of an application's streams: how many there are, and what the start and `doctor` say about them. */
import { rm } from "node:fs/promises";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { elect, type Transport } from "../../../src/index.js";
import { jetStreamLog } from "../../../src/nats.js";
import { recorder, type SetUp, startShop, useShop, type Warning } from "../../app/shop.js";
import { temporaryFolder } from "../../app/storages.js";
import { examined } from "../../cli/doctor-kit.js";
import { runCli } from "../../cli/run-cli.js";
import { eventually } from "../../support/eventually.js";
import { type NatsCluster, startNatsCluster } from "../../support/servers/nats-cluster.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { ask, connect, leads, warnings as processWarnings } from "./jet-stream-kit.js";

afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const ROOT = "ft-shop-log-shop";
const CATALOG = "ft-shop-log-actors=kinds";
const SHARDS = Array.from({ length: 8 }, (_, shard) => `ft-shop-log-actors=counter=${shard}`);
const STREAMS = [...SHARDS, CATALOG, ROOT];
const ON_JETSTREAM = { storage: "jetstream", failoverMs: 5_000 };

async function startCluster(size: number): Promise<{ cluster: NatsCluster; nats: string }> {
  const cluster = await startNatsCluster(size, { jetstream: true });
  onTestFinished(() => cluster.stop());
  return { cluster, nats: cluster.urls.join(",") };
}

function streamsIn(warnings: readonly (Warning & { readonly stream?: string })[], name: string): string[] {
  return warnings.flatMap(({ event, stream = "" }) => (event === name ? [stream] : [])).toSorted();
}

async function warningsOfStart(setUp: Pick<SetUp, "nats" | "parts">): Promise<readonly Warning[]> {
  const { logger, warnings } = recorder();
  const app = await startShop({ ...ON_JETSTREAM, ...setUp, logger });
  await app.stop();
  return warnings.filter(({ event }) => event?.startsWith("app.stream"));
}

/** A start does not wait for the shards' owners. Until a shard has had one, its stream looks like that of a new kind. */
async function warningsOfFullStart(nats: string, operator: Transport): Promise<readonly Warning[]> {
  const { logger, warnings } = recorder();
  await using app = await startShop({ ...ON_JETSTREAM, nats, logger });
  for (const shard of SHARDS) {
    await eventually(async () =>
      expect((await ask(operator, `STREAM.INFO.${shard}`)).state.last_seq).toBeGreaterThan(0),
    );
  }
  await app.stop();
  return warnings.filter(({ event }) => event?.startsWith("app.stream"));
}

async function copiesOf(operator: Transport): Promise<number[]> {
  const infos = await Promise.all(STREAMS.map((stream) => ask(operator, `STREAM.INFO.${stream}`)));
  return [...new Set(infos.map(({ config }) => config.num_replicas))];
}

function doctor(nats: string): Promise<string> {
  return examined({ NATS_URL: nats }, "--node", "shop", "--timeout-ms", "3000");
}

it("keeps three copies in a cluster, and serves while its own server is split from the others", async () => {
  const { cluster, nats } = await startCluster(3);
  const { logger, warnings } = recorder();
  await using app = await startShop({ ...ON_JETSTREAM, nats: { servers: nats, name: "the-replica" }, logger });
  await useShop(app, 1);
  expect(await copiesOf(await connect(nats))).toEqual([3]);
  expect(await doctor(nats)).toMatch(/\ncluster ok messages pass.*without a fault: 9/s);
  const clients = await Promise.all(
    cluster.servers.map(async ({ monitoringUrl }) => (await fetch(`${monitoringUrl}/connz`)).text()),
  );
  cluster.isolate(clients.findIndex((text) => text.includes("the-replica")));
  expect(await doctor(nats)).toMatch(/\ncluster warn .*receives nothing from .*the cluster is split/);
  await eventually(() => app.store.put("split", true, { timeoutMs: 2_000 }));
  expect((await app.store.get("visits/1"))?.value).toBe(1);
  expect(warnings.filter(({ event }) => event?.startsWith("app.stream"))).toEqual([]);
});

it("leaves streams with one copy unchanged, names each of them, and notices their loss", async () => {
  const { cluster, nats } = await startCluster(3);
  expect(await warningsOfStart({ nats, parts: { jetStream: { replicas: 1 } } })).toEqual([]);
  const warnings = await warningsOfStart({ nats });
  expect(streamsIn(warnings, "app.streamUnderReplicated")).toEqual(STREAMS);
  expect(warnings[0]?.message).toContain(`nats stream edit ${ROOT} --replicas 3`);
  const operator = await connect(nats);
  expect(await copiesOf(operator)).toEqual([1]);
  const said = await doctor(nats);
  for (const stream of STREAMS) expect(said).toContain(`nats stream edit ${stream} --replicas 3`);

  const leader = (await ask(operator, `STREAM.INFO.${ROOT}`)).cluster?.leader;
  const server = cluster.servers[Number(leader?.slice(1))];
  expect.assert(server !== undefined);
  await server.kill();
  await eventually(async () => expect(await doctor(nats)).toMatch(/log-shop: .* start the server that stores this/));

  await rm(server.storeDir, { recursive: true });
  await server.restart();
  await eventually(async () => expect((await ask(operator, `STREAM.INFO.${ROOT}`, {}, 2_000)).state).toBeDefined());
  await expect(warningsOfStart({ nats })).rejects.toThrow(/accept-loss (\S+ )*shop .*--tree shop/);
});

it("creates no stream while a server for its copies is missing, unless the option allows that", async () => {
  const { nats } = await startCluster(2);
  await expect(warningsOfStart({ nats })).rejects.toThrow(/3 copies.*parts\.jetStream\.replicas/);
  expect(await warningsOfStart({ nats, parts: { jetStream: { replicas: 2 } } })).toEqual([]);
});

it("gives the stream of jetStreamLog three copies in a cluster", async () => {
  const transport = await connect((await startCluster(3)).nats);
  await using election = elect("l", { log: jetStreamLog(transport) });
  await leads(election);
  expect((await ask(transport, "STREAM.INFO.ft-t-log-l")).config.num_replicas).toBe(3);
});

it("does not start with fewer copies than the option asks for", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const starting = warningsOfStart({ nats: server.url, parts: { jetStream: { replicas: 3 } } });
  await expect(starting).rejects.toThrow("several replicas need a cluster");
});

it("names the copies when the start times out in a cluster that is too small for them", async () => {
  const { nats } = await startCluster(3);
  const setUp = { ...ON_JETSTREAM, nats, startTimeoutMs: 2_000, parts: { jetStream: { replicas: 5 } } };
  await expect(startShop(setUp)).rejects.toThrow(/5 copies.*parts\.jetStream\.replicas/);
});

it.each([0, 6, 1.5, "3"])("rejects %j copies", async (replicas) => {
  const parts = { jetStream: { replicas: replicas as number } };
  await expect(startShop({ storage: "memory", parts })).rejects.toThrow("parts.jetStream.replicas must be");
});

it("does not start without a lost stream until the loss is accepted", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const nats = server.url;
  const operator = await connect(nats);
  await warningsOfFullStart(nats, operator);
  for (const lost of [["shop", "actors.counter.0", "actors.counter.1"], ["actors.kinds"]]) {
    for (const log of lost) await ask(operator, `STREAM.DELETE.ft-shop-log-${log.replaceAll(".", "=")}`);
    const command = ["accept-loss", ...lost, "--tree", "shop"];
    // A rejected start creates no stream, so the next one is rejected too.
    for (const _ of [1, 2]) await expect(warningsOfStart({ nats })).rejects.toThrow(command.join(" "));
    const { stdout } = await runCli([...command, "actors.counter.2", "--servers", nats, "--json"]);
    expect(JSON.parse(stdout)).toEqual({ ok: true, emptied: lost, kept: ["actors.counter.2"] });
    expect(await warningsOfFullStart(nats, operator)).toEqual([]);
  }
});

it("fails when a stream is lost while it runs, and leaves the evidence for every replica", async () => {
  processWarnings();
  await using server = await startNatsServer({ jetstream: true });
  const setUp = { ...ON_JETSTREAM, nats: server.url, logger: "silent", shutdownTimeoutMs: 1_000 } as const;
  await using app = await startShop(setUp);
  await useShop(app, 1);
  await ask(await connect(server.url), `STREAM.DELETE.${ROOT}`);
  expect(await app.ended).toBe("failed");
  await expect(startShop({ ...setUp, actors: [] })).rejects.toThrow("accept-loss shop --tree shop");
});

it("takes neither a shard that never had a host nor an interrupted first start for a loss", async () => {
  await using server = await startNatsServer({ jetstream: true });
  const [nats, folder] = [server.url, temporaryFolder()];
  const operator = await connect(nats);
  const interrupted = new AbortController();
  const starting = startShop({ ...ON_JETSTREAM, nats, logger: "silent", signal: interrupted.signal }).catch(String);
  await eventually(async () => expect((await ask(operator, `STREAM.INFO.${ROOT}`)).state).toBeDefined());
  interrupted.abort();
  expect(await starting).toContain("abort");
  await warningsOfFullStart(nats, operator);

  await ask(operator, `STREAM.DELETE.${SHARDS[0]}`);
  await runCli(["backup", folder, "--all", "--tree", "shop", "--servers", nats]);
  await using other = await startNatsServer({ jetstream: true });
  await runCli(["restore", folder, "--tree", "shop", "--servers", other.url]);
  expect(await warningsOfStart({ nats: other.url })).toEqual([]);
});
