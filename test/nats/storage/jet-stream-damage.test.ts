/** A log on three JetStream servers, of which some have a flipped bit on their disk. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { elect, type Log, type Transport } from "../../../src/index.js";
import { jetStreamLog } from "../../../src/nats.js";
import { eventually } from "../../support/eventually.js";
import { type NatsCluster, startNatsCluster } from "../../support/servers/nats-cluster.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { ask, connect, get, isAtLeast, leads, QUICK, set, warnings } from "./jet-stream-kit.js";

ignoreStalls();

const STREAM = "ft-t-log-x";
const VALUES = 40;
const marker = (n: number): string => `value-${n}-end`;

async function fill(log: Log, options = {}): Promise<void> {
  await using election = elect("x", { log, ...options });
  const term = await leads(election);
  for (let n = 1; n <= VALUES; n++) await set(term, `k${n}`, marker(n));
}

async function filledCluster(): Promise<{ cluster: NatsCluster; transport: Transport; log: Log }> {
  const cluster = await startNatsCluster(3, { jetstream: true });
  onTestFinished(() => cluster.stop());
  const transport = await connect(cluster.urls[0] ?? "");
  const log = jetStreamLog(transport, { ...QUICK, replicas: 3 });
  await fill(log);
  return { cluster, transport, log };
}

/** Flips one bit in the first record (0), or in the record of the nth value, while the server is stopped. */
async function damage(server: NatsServer, n: number): Promise<void> {
  const file = join(server.storeDir, "jetstream/$G/streams", STREAM, "msgs/1.blk");
  await eventually(() => expect(readFileSync(file).includes(marker(VALUES))).toBe(true));
  await server.kill("SIGTERM");
  const bytes = readFileSync(file);
  const at = n === 0 ? 40 : bytes.indexOf(marker(n));
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(file, bytes);
  await server.restart();
  await eventually(async () => expect((await fetch(`${server.monitoringUrl}/healthz`)).status).toBe(200));
}

/** Removes the first records. The stream's leader answers before the other servers have applied the purge. */
async function purgeEveryCopy({ servers }: NatsCluster, transport: Transport): Promise<void> {
  const seq = 10;
  await ask(transport, `STREAM.PURGE.${STREAM}`, { seq });
  for (const { monitoringUrl } of servers) {
    await eventually(async () =>
      expect(await (await fetch(`${monitoringUrl}/jsz?accounts=true&streams=true`)).json()).toMatchObject({
        account_details: [{ stream_detail: [{ name: STREAM, state: { first_seq: seq } }] }],
      }),
    );
  }
}

async function expectWhole(log: Log): Promise<void> {
  await using election = elect("x", { log });
  const term = await leads(election);
  const numbers = Array.from({ length: VALUES }, (_, place) => place + 1);
  expect(await Promise.all(numbers.map((n) => get(term, `k${n}`)))).toEqual(numbers.map(marker));
}

// Each candidate reads from a random replica: without a retry, one of twelve fails 99 times in 100.
it.each([0, 20])("every candidate reads the whole log when one copy is damaged at value %i", async (n) => {
  const warned = warnings();
  const { cluster, log } = await filledCluster();
  await damage(cluster.servers[2] as NatsServer, n);
  for (let candidate = 0; candidate < 12; candidate++) await expectWhole(log);
  expect(warned()).not.toMatch(/delete it|lost records/);
});

it("reads the whole log when the damaged copy is that of the stream's leader", async () => {
  warnings();
  const { cluster, transport, log } = await filledCluster();
  await damage(cluster.servers[2] as NatsServer, 0);
  // Older servers choose at random, and reject a preference.
  const choice = (await isAtLeast(cluster.servers[2] as NatsServer, "2.11")) ? { placement: { preferred: "n2" } } : {};
  await eventually(async () => {
    // A stream without a leader does not answer.
    const leader = (await ask(transport, `STREAM.INFO.${STREAM}`, {}, 3_000)).cluster?.leader;
    if (leader === "n0" || leader === "n1") await ask(transport, `STREAM.LEADER.STEPDOWN.${STREAM}`, choice, 3_000);
    expect(leader).toBe("n2");
  });
  for (let candidate = 0; candidate < 4; candidate++) await expectWhole(log);
});

it("reports damage only when every copy lacks the records, and does not advise deleting", async () => {
  const { cluster, transport, log } = await filledCluster();
  await purgeEveryCopy(cluster, transport);
  const error: unknown = await leads(elect("x", { log })).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: "LOG_DAMAGED", message: expect.stringContaining("on n0, n1, n2") });
  expect(String(error)).not.toContain("delete");
});

it("waits for a copy that is out of reach", async () => {
  const warned = warnings();
  const { cluster, transport, log } = await filledCluster();
  await purgeEveryCopy(cluster, transport);
  await cluster.servers[2]?.kill("SIGTERM");
  const outcome = leads(elect("x", { log })).catch((thrown: unknown) => thrown);
  await eventually(() => expect(warned()).toMatch(/waits for a complete copy.* on n0, n1; .*delete nothing/));
  await cluster.servers[2]?.restart();
  expect(await outcome).toMatchObject({ code: "LOG_DAMAGED" });
});

it("reads a single copy from a snapshot that follows a hole", async () => {
  const warned = warnings();
  await using server = await startNatsServer({ jetstream: true });
  const transport = await connect(server.url);
  const log = jetStreamLog(transport, QUICK);
  await fill(log, { snapshotEvery: 30 });
  await ask(transport, `STREAM.MSG.DELETE.${STREAM}`, { seq: 5 });
  await expectWhole(log);
  expect(warned()).toContain("has a damaged replica");
});
