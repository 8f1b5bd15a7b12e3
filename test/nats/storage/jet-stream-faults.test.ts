/** What happens to a log in JetStream when its server restarts, loses the stream, or is given a backup. */
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectClient, type NatsConnection } from "@nats-io/transport-node";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { elect, type Election, type Term, type Transport } from "../../../src/index.js";
import { connectNats, jetStreamLog } from "../../../src/nats.js";
import { eventually } from "../../support/eventually.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { freePorts } from "../../support/ports.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";

ignoreStalls();

const SILENCE_MS = 900;

const transports: Transport[] = [];
afterAll(() => Promise.all(transports.map((transport) => transport.close())));

async function connect(servers: string | readonly string[]): Promise<Transport> {
  const transport = await connectNats({ servers, tree: "t" });
  transports.push(transport);
  return transport;
}

async function stand(server: NatsServer, name: string, id: string): Promise<Election> {
  return elect(name, { log: jetStreamLog(await connect(server.url), { silenceMs: SILENCE_MS }), id });
}

async function leads(election: Election): Promise<Term> {
  const { value } = await election.next();
  expect.assert(value !== undefined);
  return value;
}

function set(term: Term, key: string, value: unknown): Promise<null> {
  return term.decide(() => ({ changes: [{ table: "t", key, value }], result: null }));
}

function entries(term: Term): Promise<unknown> {
  return term.decide((tables) => ({ result: Object.fromEntries(tables.entries("t")) }));
}

describe("a server that cannot keep the log", () => {
  it("is refused when it has no JetStream, with what to do", async () => {
    await using server = await startNatsServer();
    const election = await stand(server, "x", "a");
    await expect(election.next()).rejects.toMatchObject({
      code: "LOG_UNAVAILABLE",
      message: expect.stringContaining("-js"),
    });
    expect(await election.next()).toEqual({ done: true, value: undefined });
  });

  it("is refused when it is one, and three are to keep each record", async () => {
    await using server = await startNatsServer({ jetstream: true });
    const log = jetStreamLog(await connect(server.url), { replicas: 3 });
    await expect(elect("x", { log }).next()).rejects.toMatchObject({
      code: "LOG_UNAVAILABLE",
      message: expect.stringContaining("ask for one"),
    });
  });
});

describe("a stream that an operator has changed", () => {
  let server: NatsServer;
  let operator: NatsConnection;
  beforeAll(async () => {
    server = await startNatsServer({ jetstream: true });
    operator = await connectClient({ servers: server.url });
  });
  afterAll(async () => {
    await operator.close();
    await server.stop();
  });
  const order = async (verb: string, log: string, body: object) =>
    (
      await operator.request(`$JS.API.STREAM.${verb}.ft-t-log-${log}`, JSON.stringify(body), { timeout: PATIENCE_MS })
    ).json<{ config: object }>();

  // A newcomer took a purged stream for a new log, and led beside the holder for good; at a hole it asked the server without end.
  it.each([
    ["purged", "PURGE", {}],
    ["cut", "PURGE", { seq: 3 }],
    ["holed", "MSG.DELETE", { seq: 2 }],
  ])("is refused when it was %s", async (name, verb, body) => {
    await using a = await stand(server, name, "a");
    const term = await leads(a);
    for (const value of [1, 2, 3]) await set(term, "k", value);
    await order(verb, name, body);
    await using b = await stand(server, name, "b");
    await expect(b.next().then(() => "b leads")).rejects.toMatchObject({ code: "LOG_DAMAGED" });
  });

  it("is read from its snapshot when it was cut before that", async () => {
    const log = jetStreamLog(await connect(server.url), { silenceMs: SILENCE_MS });
    await using a = elect("early", { log, snapshotEvery: 50 });
    const term = await leads(a);
    await set(term, "first", 1);
    for (let value = 1; value <= 60; value++) await set(term, "k", value);
    await a.close();
    await order("PURGE", "early", { seq: 10 });
    await using b = await stand(server, "early", "b");
    expect(await entries(await leads(b))).toEqual({ first: 1, k: 60 });
  });

  // Decisions waited, and nothing said why.
  it("says why it takes no more, and goes on when there is room", async () => {
    using warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    await using a = await stand(server, "full", "a");
    const term = await leads(a);
    const { config } = await order("INFO", "full", {});
    await order("UPDATE", "full", { ...config, max_msg_size: 1_000 });
    const decided = set(term, "k", "x".repeat(2_000));
    await eventually(() =>
      expect(warned.mock.calls.map(([warning]) => String(warning)).join()).toMatch(/the log full .*exceeds/),
    );
    await order("UPDATE", "full", config);
    await decided;
  });
});

describe("a server that restarts", () => {
  let server: NatsServer;
  let folder: string;
  const store = () => join(folder, "store");
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "fractal-tree-log-"));
    server = await startNatsServer({ config: `jetstream { store_dir: "${store()}" }` });
  });
  afterAll(async () => {
    await server.stop();
    await rm(folder, { recursive: true, force: true });
  });

  it("does not end a term: what was decided meanwhile counts when it is back", async () => {
    await using a = await stand(server, "restart", "a");
    const term = await leads(a);
    await set(term, "before", 1);
    await server.kill();
    const meanwhile = set(term, "meanwhile", 2);
    await eventually(() => expect(term.signal.aborted).toBe(true));
    expect(term.isSure).toBe(false);
    await server.restart();
    await meanwhile;
    await eventually(() => expect(term.isSure).toBe(true));
    expect(await entries(term)).toEqual({ before: 1, meanwhile: 2 });
  });

  it("has the log led again after its stream was deleted, with higher terms and tokens", async () => {
    using warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    await using a = await stand(server, "deleted", "a");
    await using b = await stand(server, "deleted", "b");
    const term = await leads(a);
    await set(term, "k", 1);
    const next = b.next();
    await eventually(() => expect(b.leader?.id).toBe("a"));
    await deleteStream(server, "ft-t-log-deleted");
    await term.ended;
    const later = (await Promise.race([next, a.next()])).value as Term;
    expect(later.number).toBeGreaterThan(term.number);
    expect(later.token).toBeGreaterThan(term.token);
    expect(await entries(later)).toEqual({});
    expect(warned.mock.calls.map(([warning]) => String(warning)).join()).toContain("the log deleted has lost records");
  });

  it("is noticed to have been given a backup, also when it has as many records again", async () => {
    using warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    await using a = await stand(server, "restored", "a");
    const term = await leads(a);
    await set(term, "old", 1);
    await server.kill();
    await cp(store(), join(folder, "backup"), { recursive: true });
    await server.restart();
    for (let i = 0; i < 30; i++) await set(term, "new", i);
    await using b = await stand(server, "restored", "b");
    const next = b.next();
    await eventually(() => expect(b.leader?.id).toBe("a"));
    await server.kill();
    await rm(store(), { recursive: true });
    await cp(join(folder, "backup"), store(), { recursive: true });
    await server.restart();
    await term.ended;
    const later = (await Promise.race([next, a.next()])).value as Term;
    expect(later.token).toBeGreaterThan(term.token);
    expect(await entries(later)).toEqual({ old: 1 });
    expect(warned.mock.calls.map(([warning]) => String(warning)).join()).toContain("the log restored has lost records");
  });
});

it("a backup is not shortened by whoever has read more than it has", async () => {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-log-"));
  const [store, backup] = [join(folder, "store"), join(folder, "backup")];
  await using server = await startNatsServer({ config: `jetstream { store_dir: "${store}" }` });
  const transport = await connect(server.url);
  let read: number[] = [];
  let resets = 0;
  const log = jetStreamLog(transport).open("shortened", {
    record: (_, sequence) => void read.push(sequence),
    caughtUp: () => {},
    reset: () => {
      read = [];
      resets++;
    },
    failed: () => {},
  });
  const write = async (count: number): Promise<void> => {
    while (read.length < count) {
      log.append(new Uint8Array([read.length]));
      await sleep(1);
    }
  };
  await write(5);
  await server.kill();
  await cp(store, backup, { recursive: true });
  await server.restart();
  await write(50);
  await server.kill();
  await rm(store, { recursive: true });
  await cp(backup, store, { recursive: true });
  // The client sends it when it is connected again.
  log.truncate(50);
  await server.restart();
  await eventually(() => expect([resets, read.slice(0, 5)]).toEqual([1, [1, 2, 3, 4, 5]]));
  const { first_seq: first } = (await streamInfo(transport, "ft-t-log-shortened")).state;
  expect(first).toBe(1);
  log.truncate(3);
  await eventually(async () => expect((await streamInfo(transport, "ft-t-log-shortened")).state.first_seq).toBe(3));
  await log.close();
  await rm(folder, { recursive: true, force: true });
});

async function streamInfo(transport: Transport, stream: string): Promise<StreamInfo> {
  const { connection } = transport as unknown as { readonly connection: Requests };
  const answer = await connection.request(`$JS.API.STREAM.INFO.${stream}`, new Uint8Array(0), { timeout: PATIENCE_MS });
  return JSON.parse(Buffer.from((answer as { readonly data: Uint8Array }).data).toString()) as StreamInfo;
}

interface StreamInfo {
  readonly state: { readonly first_seq: number };
}

async function deleteStream(server: NatsServer, stream: string): Promise<void> {
  const { connection } = (await connect(server.url)) as unknown as { readonly connection: Requests };
  await connection.request(`$JS.API.STREAM.DELETE.${stream}`, new Uint8Array(0), { timeout: PATIENCE_MS });
}

interface Requests {
  request(subject: string, payload: Uint8Array, options: { readonly timeout: number }): Promise<unknown>;
}

describe("three servers", () => {
  it("keep a log while one of them is killed, whichever it is", async () => {
    const servers = await startCluster();
    const urls = servers.map(({ url }) => url);
    const log = async () => jetStreamLog(await connect(urls), { replicas: 3, silenceMs: SILENCE_MS });
    await using a = elect("x", { log: await log(), id: "a" });
    const term = await leads(a);
    await set(term, "k", 0);
    for (const [place, server] of servers.entries()) {
      const startMs = performance.now();
      await server.kill();
      await set(term, "k", place + 1);
      console.log(`decided ${Math.round(performance.now() - startMs)} ms after a server was killed`);
      await server.restart();
      await healthy(server);
    }
    expect(await entries(term)).toEqual({ k: 3 });
    await a.close();
    await Promise.all(servers.map((server) => server.stop()));
  });
});

/** Until it has caught up with the others. */
function healthy({ monitoringUrl }: NatsServer): Promise<void> {
  return eventually(async () => expect((await fetch(`${monitoringUrl}/healthz`)).status).toBe(200));
}

async function startCluster(): Promise<readonly NatsServer[]> {
  const routes = await freePorts(3);
  const urls = routes.map((port) => `nats://127.0.0.1:${port}`).join(", ");
  const configs = routes.map(
    (port, place) => `server_name: s${place}
cluster { name: c, listen: "127.0.0.1:${port}", routes: [${urls}] }`,
  );
  return Promise.all(configs.map((config) => startNatsServer({ config, jetstream: true })));
}
