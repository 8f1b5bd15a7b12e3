/** A reader of a log that moves to a server whose copy is outdated. */
import { expect, it, onTestFinished } from "vitest";
import { elect } from "../../../src/index.js";
import { jetStreamLog } from "../../../src/nats.js";
import { eventually } from "../../support/eventually.js";
import { startNatsCluster } from "../../support/servers/nats-cluster.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { connect, get, leads, QUICK, set, warnings } from "./jet-stream-kit.js";

ignoreStalls();

it("takes the report of a cut-off server for an outage, not for a loss", async () => {
  const warned = warnings();
  const cluster = await startNatsCluster(3, { jetstream: true });
  onTestFinished(() => cluster.stop());
  const transport = await connect(cluster.urls[0] ?? "");
  await using election = elect("x", { log: jetStreamLog(transport, { ...QUICK, replicas: 3 }) });
  const term = await leads(election);
  await set(term, "k", 1);
  cluster.isolate(2);
  for (let value = 2; value <= 10; value++) await set(term, "k", value);
  const majority = cluster.servers.slice(0, 2);
  await Promise.all(majority.map((server) => server.kill()));
  await eventually(() => expect(warned()).toMatch(/waits for JetStream|lost records/));
  expect(warned()).not.toContain("lost records");
  await Promise.all(majority.map((server) => server.restart()));
  cluster.heal();
  expect(await get(term, "k")).toBe(10);
  expect(warned()).not.toMatch(/lost records|damaged/);
});
