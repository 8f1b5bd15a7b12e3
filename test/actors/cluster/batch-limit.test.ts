/** How many events a caller sends to a hot actor together. */
import { describe, expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { BatchLimit } from "../../../src/actors/cluster/calls/batch-limit.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind } from "../../../src/app.js";
import { createNode } from "../../../src/index.js";
import { offer, work } from "../../simulation/peaks/load.js";
import { Cluster } from "./kit.js";

const ADD = { type: "add" } as const;

interface Costs {
  readonly stepMs?: number;
  readonly actionMs?: number;
}

/** Virtual time does not pass in a step, so the host's clock runs ahead, and that time passes before the next commit. */
async function hotActor(sort: string, { stepMs = 0, actionMs = 0 }: Costs = {}) {
  const cluster = new Cluster({ network: { minDelayMs: 25, maxDelayMs: 25 } });
  const { clock } = cluster.world;
  const load = { applied: 0, commitMs: 0, largestCommit: 0 };
  let busyUntilMs = 0;
  let committed = 0;
  const now = (): number => Math.max(busyUntilMs, clock.now());
  const compute = (durationMs: number): void => void (busyUntilMs = now() + durationMs);
  const open = cluster.state.open.bind(cluster.state);
  cluster.state.open = async (...opening) => {
    const kind = await open(...opening);
    const claim = kind.claim.bind(kind);
    kind.claim = async (...claiming) => {
      const store = await claim(...claiming);
      const commit = store.commit.bind(store);
      store.commit = async (changes) => {
        load.largestCommit = Math.max(load.largestCommit, load.applied - committed);
        committed = load.applied;
        await work(clock, now() - clock.now() + load.commitMs);
        return await commit(changes);
      };
      return store;
    };
    return kind;
  };
  const step = assign(() => {
    compute(stepMs);
    load.applied++;
    return {};
  });
  const machine = createMachine({ on: { add: { actions: [step, () => compute(actionMs)] } } });
  const validate = (): Promise<{ value: typeof ADD }> => work(clock, stepMs).then(() => ({ value: ADD }));
  const events = { "~standard": { version: 1, vendor: "test", validate } } as const;
  const counter = createMachine({ on: { add: { actions: () => load.applied++ } } });
  const [durable, live] = [actorKind("durable", machine), liveKind("live", counter, stepMs > 0 ? { events } : {})];
  const host = cluster.world.process("a", (here) =>
    createNode({ path: "shop.a", ...here, clock: { ...here.clock, now } }),
  );
  const web = cluster.node("web");
  await cluster.settle(Promise.all([host.until("SYNCHRONIZED"), web.until("SYNCHRONIZED")]));
  await cluster.settle(actors(host).host([durable], { state: cluster.state }));
  const caller = sort === "local" ? host : web;
  const target = sort === "live" ? liveActors(caller).of(live) : actors(caller).of(durable);
  const creation = sort === "live" ? liveActors(host).of(live).start("hot") : actors(caller).of(durable).create("hot");
  await cluster.settle(Promise.resolve(creation));
  await cluster.world.run(1_000);
  const send = (timeoutMs: number): Promise<unknown> => target.send("hot", ADD, { timeoutMs });
  async function answeredOf(count: number, timeoutMs: number): Promise<number> {
    const outcomes = await cluster.settle(Promise.allSettled(Array.from({ length: count }, () => send(timeoutMs))));
    await cluster.world.run(20_000);
    return outcomes.filter(({ status }) => status === "fulfilled").length;
  }
  return { world: cluster.world, load, send, answeredOf };
}

test.each(["durable", "live"])("a %s actor answers every event when its round trip gets longer", async (sort) => {
  const { world, send } = await hotActor(sort);
  const offered = offer(world.clock, 40, [0, 10_000], () => send(2_500));
  await world.run(2_000);
  world.network.setFaults({ minDelayMs: 200, maxDelayMs: 200 });
  await world.run(12_000);
  expect([offered.answered, offered.errors]).toEqual([400, []]);
});

test.each(["durable", "local"])("a %s actor answers every event when its commits get slower", async (sort) => {
  const { world, load, send } = await hotActor(sort);
  load.commitMs = 20;
  const offered = offer(world.clock, 40, [0, 10_000], () => send(2_500));
  await world.run(2_000);
  load.commitMs = 600;
  await world.run(12_000);
  expect([offered.answered, offered.errors]).toEqual([400, []]);
});

test.each(["durable", "local", "live"])(
  "a burst on a slow %s actor is answered nearly as far as applied",
  async (sort) => {
    const { load, answeredOf } = await hotActor(sort, { stepMs: 100 });
    const answered = await answeredOf(100, 4_000);
    expect(answered).toBeGreaterThan(20);
    expect(load.applied - answered).toBeLessThanOrEqual(9);
  },
);

test("slow actions count as slow steps", async () => {
  const { load, answeredOf } = await hotActor("durable", { actionMs: 100 });
  await answeredOf(100, 4_000);
  expect(load.largestCommit).toBe(9);
});

describe("without a report of the steps", () => {
  /** Returns the sizes of successive requests with a timeout of a second, while 128 events wait. */
  function sizes(count: number, durationMs: (events: number, place: number) => number): number[] {
    const limit = new BatchLimit();
    return Array.from({ length: count }, (_, place) => {
      const events = Math.min(128, limit.eventsMax(1_000));
      limit.answered({
        events,
        durationMs: durationMs(events, place),
        stepsMs: 0,
        timeoutMs: 1_000,
        isRepeated: false,
      });
      return events;
    });
  }

  test("requests stay short if each event takes time", () => {
    const later = sizes(100, (events) => 50 + 10 * events).slice(2);
    expect(Math.max(...later)).toBeLessThan(60);
    expect(Math.min(...later)).toBeGreaterThan(10);
  });

  test("a round trip of most of the timeout shortens one request", () => {
    expect(sizes(100, () => 700).filter((events) => events < 128)).toHaveLength(1);
  });

  test("one slow request shortens none", () => {
    expect(Math.min(...sizes(10, (_, place) => (place === 3 ? 5_000 : 300)))).toBe(128);
  });

  test("a limit from a passing stall ends", () => {
    expect(sizes(12, (_, place) => (place < 2 ? 900 : 300)).at(-1)).toBe(128);
  });
});

test("a repeated request, whose events may be duplicates, does not raise the limit", () => {
  const limit = new BatchLimit();
  limit.answered({ events: 1, durationMs: 110, stepsMs: 100, timeoutMs: 4_000, isRepeated: false });
  limit.answered({ events: 9, durationMs: 10, stepsMs: 0, timeoutMs: 4_000, isRepeated: true });
  expect(limit.eventsMax(4_000)).toBe(9);
});
