/** When a shard moves to a new host, and what that does to its invocations. */
import { describe, expect, it } from "vitest";
import { createMachine, fromCallback, fromPromise } from "xstate";
import { actorKind, actors, attemptOf } from "../../../src/actors.js";
import { nodeOf } from "../../../src/index.js";
import { recorder } from "../../app/shop.js";
import { Cluster, range, SHARDS } from "./kit.js";

const FINISH_MS = 30_000;
/** Enough for several actors in each shard. */
const COUNT = 32;

async function chats() {
  const runs: { readonly signal: AbortSignal; readonly resolve: () => void }[] = [];
  const answer = fromPromise(
    ({ signal }) =>
      new Promise<void>((resolve, reject) => {
        runs.push({ signal, resolve });
        signal.addEventListener("abort", reject);
      }),
  );
  const states = { answering: { invoke: { src: answer, onDone: "idle" } }, idle: {} };
  const kind = actorKind("chat", createMachine({ initial: "answering", states }), { finishTimeoutMs: FINISH_MS });
  const cluster = new Cluster();
  const handle = actors(await cluster.host("a", [kind])).of(kind);
  /** Returns the promises that have started. */
  const ask = async (prefix: string): Promise<typeof runs> => {
    await cluster.settle(Promise.all(range(COUNT).map((place) => handle.create(`${prefix}${place}`))));
    await cluster.world.run(100);
    return runs.splice(0);
  };
  const long = await ask("long");
  const second = await cluster.host("b", [kind]);
  await cluster.world.run(5_000);
  return { cluster, ask, long, second, runs };
}

describe("a shard with running promises", () => {
  it("starts new promises while it waits, and moves when it is quiet", async () => {
    const { cluster, ask, long, runs } = await chats();
    const short = await ask("short");
    expect(short).toHaveLength(COUNT);
    expect(cluster.shares("a", "b")).toEqual([8, 0]);
    for (const run of [...long, ...short]) run.resolve();
    await cluster.world.run(1_000);
    expect(cluster.shares("a", "b")).toEqual([4, 4]);
    expect(runs).toEqual([]);
  });

  it("moves after finishTimeoutMs if its promises never end", async () => {
    const { cluster } = await chats();
    await cluster.world.run(FINISH_MS - 4_000);
    expect(cluster.shares("a", "b")).toEqual([4, 4]);
  });

  it("gives finishTimeoutMs to the promises that started during the wait", async () => {
    const { cluster, ask } = await chats();
    const later = await ask("later");
    await cluster.world.run(FINISH_MS);
    expect(later.filter(({ signal }) => !signal.aborted)).toHaveLength(COUNT);
    await cluster.world.run(FINISH_MS);
    expect(cluster.shares("a", "b")).toEqual([4, 4]);
  });

  it("stays if the new host leaves again", async () => {
    const { cluster, long, second } = await chats();
    await cluster.settle(second.stop());
    await cluster.world.run(3 * FINISH_MS);
    expect(long.filter(({ signal }) => signal.aborted)).toEqual([]);
  });
});

/** Callbacks that never end. That of the actor `poison` kills its host after 30 seconds. */
function feeds() {
  const cluster = new Cluster();
  const { world } = cluster;
  const log = recorder();
  const hostOf = new Map<string, string>();
  const killed: string[] = [];
  const listen = fromCallback(({ self, system }) => {
    const { id } = attemptOf(self);
    const name = nodeOf(system).path.slice("shop.".length);
    hostOf.set(id, name);
    if (id !== "poison") return undefined;
    const timer = world.clock.setTimeout(() => {
      killed.push(name);
      world.kill(name);
    }, 30_000);
    return () => world.clock.clearTimeout(timer);
  });
  const kind = actorKind("feed", createMachine({ invoke: { src: listen } }));
  const start = async (name: string): Promise<void> => {
    const node = cluster.node(name, { logger: log.logger });
    cluster.hosts.set(name, await cluster.settle(actors(node).host([kind], { state: cluster.state })));
  };
  const handle = actors(cluster.root).of(kind);
  const isolations = (): unknown[] => log.warnings.filter(({ event }) => event === "actors.isolating");
  return { cluster, world, hostOf, killed, start, handle, log, isolations };
}

describe("a crash loop", () => {
  it.for([
    ["after the healthy host has taken over", 20_000],
    ["at once", 0],
  ] as const)("of a pod that restarts %s makes no suspects on the healthy host", async ([, downMs]) => {
    const { cluster, world, hostOf, start, handle, isolations } = feeds();
    await start("healthy");
    await cluster.settle(Promise.all(range(COUNT).map((place) => handle.create(`f${place}`))));
    for (let crashes = 0; crashes < 5; crashes++) {
      await world.run(downMs);
      await start("pod");
      await world.run(15_000);
      world.kill("pod");
    }
    const onPod = isolations().length;
    await world.run(20_000);
    expect(new Set(hostOf.values())).toEqual(new Set(["healthy"]));
    expect(isolations()).toHaveLength(downMs === 0 ? onPod : 0);

    await start("fixed");
    await world.run(60_000);
    expect(cluster.shares("healthy", "fixed")).toEqual([4, 4]);
  });

  it("ends if an invocation causes it, although its shard would move back before each crash", async () => {
    const { cluster, world, killed, start, handle, isolations } = feeds();
    for (const name of ["a", "b"]) await start(name);
    await world.run(5_000);
    await cluster.settle(handle.create("poison"));
    let crashes = 0;
    while (crashes < 10 && (await world.until(() => killed.length > 0, { withinMs: 90_000 }))) {
      crashes++;
      await world.run(20_000);
      await start(killed.pop() as string);
    }
    expect(await cluster.settle(handle.get("poison"))).toMatchObject({ status: "paused" });
    // Three crashes make it a suspect, and its fourth turn is the first that lasts 30 seconds.
    expect(crashes).toBe(7);
    expect(isolations()).toContainEqual(expect.objectContaining({ kind: "feed", id: "poison" }));
  });
});

it.for([
  ["is no news just after two hosts have started", 1_000, []],
  ["is a warning later", 60_000, ["actors.shardLost"]],
] as const)("a claim that another one overtakes %s", async ([, afterMs, expected]) => {
  const { cluster, world, start, log } = feeds();
  for (const name of ["a", "b"]) await start(name);
  await world.run(afterMs);
  const store = await cluster.state.open("feed");
  const late = await store.claim(SHARDS - 1, { signal: new AbortController().signal });
  await late.release();
  await world.run(2_000);
  expect(log.warnings.map(({ event }) => event)).toEqual(expected);
  expect(cluster.shares("a", "b")).toEqual([4, 4]);
});

it.for([
  ["is no news if the next list has another host", ["b"], []],
  ["is a warning if the host stays alone", [], ["actors.shardLost"]],
] as const)("a new claim that an unknown host overtakes %s", async ([, names, expected]) => {
  const { cluster, world, start, log } = feeds();
  await start("a");
  await world.run(1_000);
  const reconnect = world.network.hold("a");
  for (const name of names) await start(name);
  const store = await cluster.state.open("feed");
  const late = await store.claim(SHARDS - 1, { signal: new AbortController().signal });
  await late.release();
  await world.run(100);
  reconnect();
  await world.run(2_000);
  expect(log.warnings.map(({ event }) => event)).toEqual(expected);
});
