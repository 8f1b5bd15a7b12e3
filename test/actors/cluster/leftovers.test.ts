/** A shard moves only after its aborted promises have ended, and its actors' events have left. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, assign, createMachine, fromPromise } from "xstate";
import { actorKind, actors, sendToActor } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { liveKind } from "../../../src/app.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { sendToNode } from "../../../src/index.js";
import { Fleet } from "../../app/singletons/singleton-fleet.js";
import { Cluster, range } from "./kit.js";

describe("a promise that a move aborts", () => {
  /** The promise needs `cleanUpMs` after its abort. With null it never reads its signal. */
  async function farm(cleanUpMs: number | null) {
    const cluster = new Cluster({ state: () => memoryActors({ shards: 1 }) });
    const steps: string[] = [];
    const src = fromPromise(async (args) => {
      steps.push("begins");
      await sleep(cluster.world.clock, 3_600_000, cleanUpMs === null ? undefined : args.signal);
      await sleep(cluster.world.clock, cleanUpMs ?? 0);
      steps.push("is gone");
    });
    const kind = actorKind("build", createMachine({ invoke: { src } }), { finishTimeoutMs: 1_000 });
    const old = await cluster.host("old", [kind]);
    const builds = actors(cluster.root).of(kind);
    await cluster.settle(builds.create("b"));
    return { cluster, kind, old, builds, steps };
  }

  it.for(["stop", "drain", "stop of the host"] as const)("has ended before it runs again, after a %s", async (end) => {
    const { cluster, kind, old, steps } = await farm(1_500);
    await cluster.host("new", [kind]);
    await cluster.settle(end === "stop of the host" ? Promise.resolve(cluster.hosts.get("old")?.stop()) : old[end]());
    await cluster.world.run(5_000);
    expect(steps).toEqual(["begins", "is gone", "begins"]);
  });

  it("has ended when the only host has stopped", async () => {
    const { cluster, old, steps } = await farm(1_500);
    await cluster.settle(old.stop());
    expect(steps).toEqual(["begins", "is gone"]);
  });

  it("does not keep its shard from answering meanwhile", async () => {
    const { cluster, kind, builds, steps } = await farm(5_000);
    await cluster.host("new", [kind]);
    void cluster.hosts.get("old")?.stop();
    await cluster.world.run(2_000);
    await cluster.settle(builds.get("b"), 200);
    expect(steps).toEqual(["begins"]);
  });

  it.for([
    ["never reads its signal", null, 1_500],
    ["never ends", 3_600_000, 10_000],
  ] as const)("that %s lets the stop end in time, and in order", async ([, cleanUpMs, withinMs]) => {
    const { cluster, kind, old, steps } = await farm(cleanUpMs);
    await cluster.host("new", [kind]);
    await cluster.settle(old.stop(), withinMs);
    await cluster.world.run(1_000);
    expect(steps).toEqual(["begins", "begins"]);
  });
});

describe("the events of actors that move", () => {
  const IDS = range(16).map((place) => `m${place}`);
  const reading = ({ context }: { readonly context: object }) => ({ type: "reading", ...context });

  /** Meters that send 100 numbered readings, ten in a second, and a machine that lists them. */
  function meters(send: unknown) {
    const got = new Map(IDS.map((id) => [id, [] as number[]]));
    const note = ({ event }: { readonly event: AnyEventObject }): void => void got.get(event["id"])?.push(event["n"]);
    const count = assign(({ context }) => ({ n: context["n"] + 1 }));
    const guard = ({ context }: { readonly context: { n: number } }): boolean => context.n < 99;
    const states = { on: { after: { 100: { guard, target: "on", reenter: true, actions: [count, send] } } } };
    const context = ({ input }: { readonly input: string }) => ({ id: input, n: -1 });
    const kind = actorKind("meter", createMachine({ context, initial: "on", states } as never));
    return { kind, got, on: { reading: { actions: note } } };
  }

  it("reach a singleton in order, although it moves too", async () => {
    const fleet = new Fleet();
    const { clock } = fleet.world;
    const { kind, got, on } = meters(sendToNode("shop.desk", reading));
    const src = fromPromise(({ signal }) => sleep(clock, 3_600_000, signal).then(() => sleep(clock, 4_000)));
    const desk = { id: "desk", machine: createMachine({ invoke: { src }, on }), singleton: true };
    const options = { actors: [kind], state: memoryActors({ shards: 8 }) };
    const staying = await fleet.start([], options);
    const old = await fleet.start([desk], options);
    await fleet.settle(Promise.all(IDS.map((id) => staying.actors.of(kind).create(id, id as never))));
    await fleet.world.run(2_000);
    const stopped = old.stop();
    await fleet.world.run(1_000);
    await fleet.start([desk], options);
    await fleet.settle(stopped);
    await fleet.world.run(30_000);
    expect([...got.values()]).toEqual(IDS.map(() => range(100)));
  });

  it("reach a live actor in order, although their first host is slow to deliver them", async () => {
    const cluster = new Cluster();
    const handlers = { reading: { actions: (args: never) => on.reading.actions(args) } };
    const desk = liveKind("desk", createMachine({ on: handlers } as never));
    const { kind, got, on } = meters(sendToActor(desk, "d", reading as never));
    const office = cluster.node("office");
    await cluster.settle(office.until("SYNCHRONIZED"));
    await cluster.settle(
      liveActors(office)
        .of(desk)
        .start("d", undefined as never),
    );
    await cluster.host("old", [kind]);
    await cluster.settle(
      Promise.all(
        IDS.map((id) =>
          actors(cluster.root)
            .of(kind)
            .create(id, id as never),
        ),
      ),
    );
    await cluster.world.run(1_000);
    cluster.world.host("office").pause(1_500);
    await cluster.world.run(500);
    await cluster.host("new", [kind]);
    await cluster.world.run(30_000);
    expect([...got.values()]).toEqual(IDS.map(() => range(100)));
  });
});
