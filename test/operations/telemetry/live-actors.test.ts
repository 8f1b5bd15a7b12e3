/** The metrics of live actors, and what the option `inspect` receives of them. */
import { expect, test } from "vitest";
import { createMachine, type InspectionEvent } from "xstate";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind } from "../../../src/app.js";
import { prometheusMetrics } from "../../../src/operations/telemetry/prometheus.js";
import { measuredTree } from "./kit.js";

const crash = (): never => {
  throw new Error("a short circuit");
};
const machine = createMachine({
  id: "charger",
  initial: "idle",
  on: { crash: { actions: crash }, retire: ".retired" },
  states: {
    idle: { on: { plug: "charging" } },
    charging: { initial: "fast", states: { fast: {} } },
    retired: { type: "final" },
  },
});
const charger = liveKind("charger", machine);

const liveLines = (text: string): string[] =>
  (text.match(/(?<=^fractal_tree_live_).*/gm) ?? []).map((line) => line.replace('node="shop.a",name="charger"', ""));

test("live actors are counted by kind, state and end, and never by id", async () => {
  const metrics = prometheusMetrics({ seriesMax: 8 });
  const { world, a } = await measuredTree(metrics);
  const start = (id: string) => world.settle(liveActors(a).of(charger).start(id));
  expect(liveLines(await world.settle(metrics.text()))).toEqual([]);

  for (let count = 0; count < 10; count++) await start(`secret-${count}`);
  expect(liveLines(await world.settle(metrics.text()))).toContain('ends_total{,reason="failed"} 0');
  await (await start("secret-0")).send({ type: "plug" });
  await (await start("secret-done")).send({ type: "retire" });
  await (await start("secret-stopped")).stop();
  await expect((await start("secret-failed")).send({ type: "crash" })).rejects.toThrow("a short circuit");

  const text = await world.settle(metrics.text());
  expect(text).not.toContain("secret");
  expect(liveLines(text).toSorted()).toEqual([
    "actors{} 10",
    'ends_total{,reason="done"} 1',
    'ends_total{,reason="failed"} 1',
    'ends_total{,reason="replaced"} 1',
    'ends_total{,reason="stopped"} 1',
    "gaps_total{} 0",
    "starts_total{} 14",
    'states{,state="charging"} 1',
    'states{,state="charging.fast"} 1',
    'states{,state="idle"} 9',
    'steps_total{,status="active"} 15',
    'steps_total{,status="done"} 1',
    'steps_total{,status="error"} 1',
  ]);
});

test("a restart after a crash counts as a failed step, and not as a start or an end", async () => {
  const metrics = prometheusMetrics();
  const { world, a } = await measuredTree(metrics);
  const chargers = liveActors(a).of(liveKind("charger", machine, { restart: "transient" }));
  const here = await world.settle(chargers.start("one"));
  await expect(here.send({ type: "crash" })).rejects.toThrow("a short circuit");
  await world.settle(here.send({ type: "plug" }));
  expect(liveLines(await world.settle(metrics.text()))).toEqual(
    expect.arrayContaining(["starts_total{} 1", 'steps_total{,status="error"} 1', 'ends_total{,reason="failed"} 0']),
  );
});

test("the option inspect receives each live actor's events", async () => {
  const seen: InspectionEvent[] = [];
  const { world, a } = await measuredTree([], { inspect: (event) => void seen.push(event) });
  for (const id of ["one", "two"]) {
    const here = await world.settle(liveActors(a).of(charger).start(id));
    await here.send({ type: "plug" });
  }
  const plugged = seen.filter((each) => each.type === "@xstate.snapshot" && each.event.type === "plug");
  expect(plugged).toMatchObject([1, 2].map(() => ({ snapshot: { value: { charging: "fast" } } })));
  expect(new Set(plugged.map(({ actorRef }) => actorRef.sessionId)).size).toBe(2);
});

test("a broadcast counts at its sender, and a gap once for each room", async () => {
  const metrics = prometheusMetrics();
  const { world, a, b } = await measuredTree(metrics);
  for (const [place, node] of [a, a, b].entries()) {
    const here = await world.settle(liveActors(node).of(charger).start(`cp-${place}`));
    await world.settle(here.join("secret"));
  }
  await world.settle(liveActors(a).of(charger).room("secret").broadcast({ type: "plug" }));
  await world.run(100);
  world.kill(b);
  await world.run(60_000);
  const text = await world.settle(metrics.text());
  expect(text).not.toContain("secret");
  expect(liveLines(text).filter((line) => line.startsWith("broadcasts"))).toEqual(["broadcasts_total{} 1"]);
  expect(liveLines(text)).toContain("gaps_total{} 1");
});
