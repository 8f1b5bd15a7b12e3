/** `postgresTransport` on a real server. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { Pool, type PoolClient } from "pg";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { postgresTransport, type PostgresTransportOptions } from "../../../src/postgres.js";
import { UPGRADE_STEP } from "../../../src/base/upgrade-step.js";
import { limitOf } from "../../../src/base/postgres/connection-limit.js";
import { Connections } from "../../../src/base/postgres/connections.js";
import { type Message, PacketReader, PacketWriter } from "../../../src/tree/transport/postgres/packets.js";
import { PostgresTransport } from "../../../src/tree/transport/postgres/postgres-transport.js";
import { TreeKeys } from "../../../src/tree/transport/postgres/tree-keys.js";
import type { Transport } from "../../../src/tree/transport/transport.js";
import { eventually } from "../../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { startTcpProxy } from "../../support/servers/tcp-proxy.js";
import { collect, settled, transportConformance } from "../../tree/transport/conformance.js";

interface Samples {
  readonly secret: string;
  readonly channel: string;
  readonly packets: readonly { readonly messages: readonly [string, string][]; readonly pieces: readonly string[] }[];
}

/** What the release that introduced a format sends in the tree `shop`. It must never change. */
const samplesOf = (format: number): Samples =>
  JSON.parse(readFileSync(join(import.meta.dirname, "../frozen", `packets-format-${format}.json`), "utf8")) as Samples;
const [UNSEALED, FROZEN] = [samplesOf(1), samplesOf(2)];
const { secret } = FROZEN;
const KEYS = new TreeKeys(secret, "ft", "shop");

let server: Postgres;
let admin: Pool;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  admin = new Pool({ connectionString: server.connectionString }).on("error", () => {});
  return () => admin.end().then(() => server[Symbol.asyncDispose]());
});

transportConformance("PostgreSQL", async () => {
  const options = { connectionString: server.connectionString, tree: "conformance", secret };
  return { publisher: await postgresTransport(options), subscriber: await postgresTransport(options) };
});

async function connect(options: Partial<PostgresTransportOptions> = {}): Promise<Transport> {
  const address = options.pool === undefined ? { connectionString: server.connectionString } : {};
  const transport = await postgresTransport({ ...address, tree: "shop", secret, ...options });
  onTestFinished(() => transport.close());
  return transport;
}

const messageOf = (subject: string, text = ""): Message => ({ subject, payload: Buffer.from(text) });
const urlOf = (user: string): string => `postgresql://${user}@localhost/postgres?host=${server.folder}`;

/** Plays the peer `peer` with plain SQL, and keeps the subjects that arrive on its own and on the shared channel. */
async function plainPeer() {
  const client = await admin.connect();
  onTestFinished(() => client.release(true));
  const [own, shared] = [[] as string[], [] as string[]];
  const [reader, writer] = [new PacketReader(KEYS), new PacketWriter(KEYS, "peer")];
  client.on("notification", ({ channel, payload = "" }) => {
    for (const { subject } of reader.read(channel, payload)?.messages ?? [])
      (channel === FROZEN.channel ? shared : own).push(subject);
  });
  await client.query(`listen ${FROZEN.channel}; listen ${FROZEN.channel}_peer`);
  const notify = (pieces: readonly string[], channel = FROZEN.channel) =>
    client.query("select pg_notify($1, piece) from unnest($2::text[]) as piece", [channel, pieces]);
  return { own, shared, notify, send: (...messages: Message[]) => notify(writer.write(FROZEN.channel, messages)) };
}

describe("routing", () => {
  it("sends nothing to the database that only this process wants", async () => {
    const [peer, transport] = [await plainPeer(), await connect()];
    const { got } = collect(transport, "local");
    transport.publish("local", Buffer.from("x"));
    transport.publish("unknown", Buffer.from("x"));
    await eventually(() => expect(peer.shared).toContain("unknown"));
    expect(got).toEqual(["local=x"]);
    expect([...peer.shared, ...peer.own]).not.toContain("local");
  });

  it("keeps trees and namespaces apart", async () => {
    const [publisher, subscriber] = [await connect(), await connect()];
    const strangers = [await connect({ tree: "other" }), await connect({ namespace: "other" })];
    const lists = strangers.map((stranger) => collect(stranger, "a").got);
    publisher.publish("a", Buffer.from("foreign"));
    await settled({ publisher, subscriber });
    for (const options of [{ tree: "other" }, { namespace: "other" }])
      (await connect(options)).publish("a", Buffer.from("own"));
    await eventually(() => expect(lists).toEqual([["a=own"], ["a=own"]]));
  });

  it("forgets a silent peer, and asks for its subscriptions when it is heard again", async () => {
    const peer = await plainPeer();
    const connections = new Connections({ connectionString: server.connectionString });
    const transport = new PostgresTransport(connections, { tree: "shop", secret, namespace: "ft", onError: () => {} });
    onTestFinished(() => transport.close());
    await transport.start(30);
    await eventually(async () => {
      await peer.send(messageOf(" =", "a b"));
      transport.publish("a", Buffer.from("x"));
      expect(peer.own).toContain("a");
    });
    await eventually(() => {
      transport.publish("b", Buffer.from("x"));
      expect(peer.shared).toContain("b");
    });
    peer.own.length = 0;
    await peer.send(messageOf(" ."));
    await eventually(() => expect(peer.own).toEqual([" ?"]));
  });

  it("drops messages under overload, but no subscription", async () => {
    const [peer, transport] = [await plainPeer(), await connect()];
    const payload = new Uint8Array(transport.maxPayloadBytes);
    for (let sent = 0; sent < 40; sent++) transport.publish("large", payload);
    transport.subscribe("late", () => {});
    await eventually(() => expect(peer.shared).toContain(" +"));
    expect(peer.shared.filter((subject) => subject === "large")).toHaveLength(32);
  });

  it.each([" x", "a".repeat(70_000)])("rejects a subject that a packet cannot carry (%#)", async (subject) => {
    const transport = await connect();
    expect(() => transport.publish(subject, Buffer.from("x"))).toThrow("subject must be");
  });
});

describe("packets", () => {
  it("writes and reads format 2", async () => {
    const writer = new PacketWriter(KEYS, "peer");
    for (const { messages, pieces } of FROZEN.packets)
      expect(
        writer.write(
          FROZEN.channel,
          messages.map(([subject, text]) => messageOf(subject, text)),
        ),
      ).toEqual(pieces);
    const [peer, transport] = [await plainPeer(), await connect()];
    const { got } = collect(transport, "ft.>");
    await peer.notify(FROZEN.packets.flatMap(({ pieces }) => pieces));
    await eventually(() => expect(got).toEqual(["ft.größe=✓", "ft.empty=", `ft.long=${"x".repeat(6_000)}`]));
    for (const subject of ["listed", "added", "removed"]) transport.publish(subject, Buffer.from("x"));
    await eventually(() => expect(peer.shared).toContain("removed"));
    expect(peer.own).toEqual([" ?", " =", "listed", "added"]);
  });

  it("ignores what is malformed, incomplete or of a later format", async () => {
    const [peer, transport] = [await plainPeer(), await connect()];
    const { got } = collect(transport, "a");
    const write = (text: string): string[] =>
      new PacketWriter(KEYS, "other").write(FROZEN.channel, [messageOf("a", text)]);
    const [whole = ""] = write("wrong");
    const [head = ""] = write("x".repeat(10_000));
    await peer.notify(["", "hello", "2 other 0 0 !", "2 other 0 0 ////////", whole.slice(0, -4), `3${whole.slice(1)}`]);
    await peer.notify([head]);
    await peer.send(messageOf(" unknown", "x"), messageOf("a", "right"));
    await eventually(() => expect(got).toEqual(["a=right"]));
    expect(transport.connected).toBe(true);
  });
});

describe("the secret", () => {
  it.each([undefined, "", "fifteen letters", 12_345])("is rejected if it is %j", async (given) => {
    await expect(connect({ secret: given as string })).rejects.toMatchObject({ option: "secret" });
  });

  it("keeps two processes apart if it differs, and both report that once", async () => {
    const errors: [string[], string[]] = [[], []];
    const first = await connect({ onError: ({ message }) => errors[0].push(message) });
    const { got } = collect(first, "a");
    const second = await connect({ secret: `another ${secret}`, onError: ({ message }) => errors[1].push(message) });
    second.publish("a", Buffer.from("foreign"));
    const report = expect.stringContaining("another process of the tree shop has a different secret");
    await eventually(() => expect(errors).toEqual([[report], [report]]));
    await second.close();
    await (await plainPeer()).send(messageOf("a", "own"));
    await eventually(() => expect(got).toEqual(["a=own"]));
    expect(errors.flat()).toHaveLength(2);
    expect(errors.join()).not.toContain(secret);
  });

  it("causes no report among processes that share it and start together", async () => {
    const onError = vi.fn<(error: Error) => void>();
    const transports = await Promise.all([1, 2, 3, 4].map(() => connect({ onError })));
    const publisher = await connect({ onError });
    for (const subscriber of transports) await settled({ publisher, subscriber });
    expect(onError).not.toHaveBeenCalled();
  });

  it("takes no unsealed packet, and names the upgrade step in a warning if there is no onError", async () => {
    using emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const [peer, transport] = [await plainPeer(), await connect()];
    const { got } = collect(transport, "ft.>");
    const pieces = UNSEALED.packets.flatMap((packet) => packet.pieces);
    for (const channel of [UNSEALED.channel, FROZEN.channel]) await peer.notify(pieces, channel);
    await peer.send(messageOf("ft.sealed"));
    await eventually(() => expect(got).toEqual(["ft.sealed="]));
    const message = expect.stringContaining(`wire version 4 at most, and this process speaks 5; ${UPGRADE_STEP}`);
    expect(emitWarning.mock.calls).toMatchObject([[{ message }]]);
  });

  it("takes a packet once, also if the connection was replaced in between", async () => {
    await admin.query("create role bob login");
    const [peer, transport] = [await plainPeer(), await connect({ connectionString: urlOf("bob") })];
    const { got } = collect(transport, "a");
    const states: boolean[] = [];
    transport.onConnection((isConnected) => states.push(isConnected));
    const pieces = new PacketWriter(KEYS, "other").write(FROZEN.channel, [messageOf("a", "once")]);
    await peer.notify(pieces);
    await eventually(() => expect(got).toEqual(["a=once"]));
    await admin.query("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'bob'");
    await eventually(() => expect(states).toEqual([false, true]));
    await peer.notify(pieces);
    await peer.send(messageOf("a", "last"));
    await eventually(() => expect(got).toEqual(["a=once", "a=last"]));
  });
});

describe("a user's pool", () => {
  it("lends one connection, which work does not take from heartbeats and a frozen process cannot keep", async () => {
    const pool = new Pool({ connectionString: server.connectionString, max: 3 });
    onTestFinished(() => pool.end());
    const clients: PoolClient[] = [];
    pool.on("acquire", (client) => clients.push(client));
    const transport = await connect({ pool });
    expect((await clients.at(-1)?.query("show idle_session_timeout"))?.rows).toEqual([{ idle_session_timeout: "30s" }]);
    const [limit, granted] = [limitOf(pool), [] as number[]];
    for (const id of [1, 2]) void limit.acquire().then(() => granted.push(id));
    await clients.at(-1)?.query("select 1");
    expect(granted).toEqual([1]);
    await transport.close();
    await expect.poll(() => granted).toEqual([1, 2]);
    await expect.poll(() => pool.totalCount).toBe(0);
  });

  it("is rejected if it has only one connection", async () => {
    await expect(connect({ pool: new Pool({ max: 1 }) })).rejects.toThrow("pool.max must be at least 2");
  });
});

it("puts no password or secret into an error", async () => {
  const connectionString = `postgresql://test:hunter2@localhost/hunter2?host=${server.folder}`;
  const attempts = [
    connectionString,
    { tree: "shop", url: connectionString },
    { tree: "shop", password: "hunter2" },
    { tree: "shop", secret, connectionString },
    { tree: "shop", secret: "hunter2", connectionString },
    { tree: "shop", secret: Buffer.from("hunter2"), connectionString },
    { tree: "shop", secrets: "hunter2", connectionString },
    { tree: "shop", secret, connectionString: "postgresql://test:hunter2#@localhost:port/postgres" },
    { tree: "shop", secret, pool: new Pool({ connectionString }) },
  ];
  for (const options of attempts) {
    const error: unknown = await postgresTransport(options as never).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(Error);
    expect(inspect(error, { depth: 10 })).not.toContain("hunter2");
  }
});

describe("reconnecting", () => {
  it("says why it cannot, and then sends what has a time to live to every known subscriber", async () => {
    await admin.query("create role ada login");
    const errors: string[] = [];
    const publisher = await connect({ connectionString: urlOf("ada"), onError: ({ message }) => errors.push(message) });
    const subscriber = await connect();
    const [here, there] = [collect(publisher, "a"), collect(subscriber, "a")];
    await settled({ publisher, subscriber });
    await admin.query("alter role ada nologin");
    await admin.query("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'ada'");
    await eventually(() => expect(errors.at(-1)).toContain("not permitted to log in"));
    expect([publisher.connected, errors.length]).toEqual([false, 2]);
    publisher.publish("a", Buffer.from("dropped"));
    publisher.publish("a", Buffer.from("kept"), { ttlMs: 600_000 });
    await admin.query("alter role ada login");
    await eventually(() => expect([here.got, there.got]).toEqual([["a=kept"], ["a=kept"]]));
  });

  it("replaces a silent connection", async () => {
    const proxy = await startTcpProxy(`${server.folder}/.s.PGSQL.5432`);
    onTestFinished(() => proxy.close());
    const subscriber = await connect({ connectionString: `postgresql://test@127.0.0.1:${proxy.port}/postgres` });
    const states: boolean[] = [];
    subscriber.onConnection((isConnected) => states.push(isConnected));
    proxy.freeze();
    subscriber.check?.();
    await eventually(() => expect(states).toEqual([false, true]));
    await settled({ publisher: await connect(), subscriber });
  });

  it("stays disconnected while the server is down or a standby, and keeps its subscriptions", async () => {
    const errors: string[] = [];
    const [publisher, subscriber] = [await connect(), await connect({ onError: (e) => errors.push(e.message) })];
    const before = collect(subscriber, "before");
    writeFileSync(join(server.folder, "data", "standby.signal"), "");
    await server.restart(0);
    await eventually(() => expect(errors.at(-1)).toContain("connect to the primary"));
    expect([publisher.connected, subscriber.connected]).toEqual([false, false]);
    await expect(connect()).rejects.toThrow("connect to the primary");
    const during = collect(subscriber, "during");
    await eventually(() => admin.query("select pg_promote(false)"));
    await eventually(() => expect([publisher.connected, subscriber.connected]).toEqual([true, true]));
    await settled({ publisher, subscriber });
    for (const subject of ["before", "during"]) publisher.publish(subject, Buffer.from("x"));
    await eventually(() => expect([before.got, during.got]).toEqual([["before=x"], ["during=x"]]));
  });
});
