/** The root of `serve` on a log with slow commits, in virtual time. */
import { expect, it } from "vitest";
import { readConfig } from "../../src/cli/serve/config.js";
import { Root } from "../../src/cli/serve/root.js";
import { prometheusMetrics } from "../../src/prometheus.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";
import { simulatedLog } from "../log/simulation/simulated-log.js";
import { SimulatedServer } from "../log/simulation/simulated-server.js";

it("stays ready while commits are slow, and warns once when they stop", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const server = new SimulatedServer(world.clock, world.random, { added: () => {}, cut: () => {} });
  server.isCalm = true;
  const host = world.network.host("serve");
  const { clock, random, transport } = host;
  const { logger, warnings } = recorder();
  const log = { ...simulatedLog(server, host, { cutUntilMs: 0 }), recordBytesMax: 1_048_576 };
  const parts = { path: "shop", transport, log, logger, telemetry: prometheusMetrics() };
  const root = new Root({ ...readConfig(), node: { clock, random } }, parts, () => {});
  void root.run(new AbortController().signal, {});
  await world.run(10_000);
  expect(root.health).toMatchObject({ ready: true, role: "leader" });

  server.commitMs = 1_900;
  expect(await world.until(() => !root.health.ready, { withinMs: 30_000 })).toBe(false);

  server.commitMs = 60_000;
  await world.run(10_000);
  expect(root.health.ready).toBe(false);
  expect(warnings.filter(({ event }) => event === "serve.unsure")).toHaveLength(1);
});
