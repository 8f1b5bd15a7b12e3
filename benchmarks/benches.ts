/** Every benchmark by its name. Each is loaded on demand, so that a run pays only for its own modules. */
import type { Bench } from "./harness/bench.js";

export const BENCHES: ReadonlyMap<string, () => Promise<Bench>> = new Map([
  ["actors", async () => (await import("./actors/actors.js")).actors],
  ["agreement", async () => (await import("./agreement/agreement.js")).agreement],
  ["app", async () => (await import("./app/app.js")).app],
  ["backlog", async () => (await import("./backlog/backlog.js")).backlog],
  ["builds", async () => (await import("./builds/builds.js")).builds],
  ["commands", async () => (await import("./commands/commands.js")).commands],
  ["consensus", async () => (await import("./consensus/consensus.js")).consensus],
  ["detection", async () => (await import("./detection/detection.js")).detection],
  ["distance", async () => (await import("./distance/distance.js")).distance],
  ["fanout", async () => (await import("./fanout/fanout.js")).fanout],
  ["fleet", async () => (await import("./fleet/fleet.js")).fleet],
  ["gateway", async () => (await import("./gateway/gateway.js")).gateway],
  ["growth", async () => (await import("./growth/growth.js")).growth],
  ["heartbeats", async () => (await import("./heartbeats/heartbeats.js")).heartbeats],
  ["live", async () => (await import("./live/live.js")).live],
  ["overload", async () => (await import("./overload/overload.js")).overload],
  ["recipes", async () => (await import("./recipes/recipes.js")).recipes],
  ["routes", async () => (await import("./routes/routes.js")).routes],
  ["service", async () => (await import("./service/service.js")).service],
  ["soak", async () => (await import("./soak/soak.js")).soak],
  ["supervision", async () => (await import("./supervision/supervision.js")).supervision],
  ["tasks", async () => (await import("./tasks/tasks.js")).tasks],
  ["workflows", async () => (await import("./workflows/workflows.js")).workflows],
  ["workstreams", async () => (await import("./workstreams/workstreams.js")).workstreams],
]);
