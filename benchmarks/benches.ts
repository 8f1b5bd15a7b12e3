/** Every benchmark by its name. Each is loaded on demand, so that a run pays only for its own modules. */
import type { Bench } from "./bench.js";

export const BENCHES: ReadonlyMap<string, () => Promise<Bench>> = new Map([
  ["actors", async () => (await import("./actors/actors.js")).actors],
  ["agreement", async () => (await import("./agreement/agreement.js")).agreement],
  ["codec", async () => (await import("./codec.js")).codec],
  ["commands", async () => (await import("./commands.js")).commands],
  ["consensus", async () => (await import("./consensus/consensus.js")).consensus],
  ["dashboard", async () => (await import("./dashboard/dashboard.js")).dashboard],
  ["readings", async () => (await import("./dashboard/readings.js")).readings],
  ["deep", async () => (await import("./deep.js")).deep],
  ["detection", async () => (await import("./detection.js")).detection],
  ["fanout", async () => (await import("./fanout.js")).fanout],
  ["heartbeats", async () => (await import("./heartbeats.js")).heartbeats],
  ["nodes", async () => (await import("./nodes.js")).nodes],
  ["overhead", async () => (await import("./overhead.js")).overhead],
  ["overload", async () => (await import("./overload.js")).overload],
  ["pools", async () => (await import("./pools/pools.js")).pools],
  ["recovery", async () => (await import("./recovery.js")).recovery],
  ["routes", async () => (await import("./routes/routes.js")).routes],
  ["schedules", async () => (await import("./schedules.js")).schedules],
  ["services", async () => (await import("./services.js")).services],
  ["soak", async () => (await import("./soak.js")).soak],
  ["tasks", async () => (await import("./tasks/tasks.js")).tasks],
  ["telemetry", async () => (await import("./telemetry/telemetry.js")).telemetry],
  ["workflows", async () => (await import("./workflows/workflows.js")).workflows],
  ["workstreams", async () => (await import("./workstreams/workstreams.js")).workstreams],
]);
