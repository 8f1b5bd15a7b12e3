import { expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, actors, type ActorState } from "../../../src/actors.js";
import { liveKind, startApp } from "../../../src/app.js";
import { readGauges } from "../../../src/operations/telemetry/gauges.js";
import { offer, work } from "../../simulation/peaks/load.js";
import { Cluster } from "./kit.js";

const machine = createMachine({ on: { add: {} } });
const ADD = { type: "add" } as const;
/** Sixteen large events fill a request, whose round trip takes 400 ms. */
const CAPACITY_PER_SECOND = 40;

async function distantActor() {
  const cluster = new Cluster();
  const warnings: object[] = [];
  const logger = { debug() {}, info() {}, warn: (fields: object) => void warnings.push(fields), error() {} };
  await cluster.host("a", [actorKind("counter", machine)]);
  const web = cluster.node("web", { logger });
  const counters = actors(web).of("counter");
  await cluster.settle(counters.create("hot"));
  await cluster.world.run(1_000);
  cluster.world.network.setFaults({ minDelayMs: 200, maxDelayMs: 200 });
  const event = { ...ADD, text: "x".repeat(1_900) };
  return {
    world: cluster.world,
    web,
    warnings,
    send: (timeoutMs: number) => counters.send("hot", event, { timeoutMs }),
  };
}

function beforeCommits(state: ActorState, wait: () => Promise<unknown>): void {
  const open = state.open.bind(state);
  state.open = async (...opening) => {
    const kind = await open(...opening);
    const claim = kind.claim.bind(kind);
    kind.claim = async (...claiming) => {
      const store = await claim(...claiming);
      const commit = store.commit.bind(store);
      store.commit = (changes) => wait().then(() => commit(changes));
      return store;
    };
    return kind;
  };
}

test("a hot actor answers 90 percent of what it can at twice its capacity, and its caller says so", async () => {
  const { world, web, warnings, send } = await distantActor();
  const burst = offer(world.clock, 1_000, [0, 200], () => send(30_000));
  await world.run(1_000);
  expect(await readGauges(web)).toContainEqual(["actor.calls.pending", 200 - burst.answered, "counter"]);
  await world.run(10_000);
  expect([burst.answered, warnings]).toEqual([200, []]);

  const load = offer(world.clock, 2 * CAPACITY_PER_SECOND, [0, 16_000], () => send(2_000));
  await world.run(8_000);
  const before = load.answered;
  await world.run(8_000);
  expect((load.answered - before) / (8 * CAPACITY_PER_SECOND)).toBeGreaterThanOrEqual(0.9);
  expect(load.errors.at(-1)).toMatchObject({ code: "ACTOR_UNAVAILABLE", outcome: "notStarted" });
  expect(warnings).toMatchObject([{ event: "node.overloaded", target: 'the actor counter "hot"', name: "send" }]);
});

test.each([0, 200])(
  "a hot actor that computes answers 90 percent of what it stores, after a burst of %i",
  async (burst) => {
    const cluster = new Cluster();
    const { clock } = cluster.world;
    let applied = 0;
    let busyUntilMs = 0;
    // Virtual time does not pass in a step, so the step's 20 ms pass before its commit.
    beforeCommits(cluster.state, () => work(clock, Math.max(0, busyUntilMs - clock.now())));
    const compute = assign(() => {
      busyUntilMs = Math.max(busyUntilMs, clock.now()) + 20;
      applied++;
      return {};
    });
    await cluster.host("a", [actorKind("counter", createMachine({ on: { add: { actions: compute } } }))]);
    const counters = actors(cluster.node("web")).of("counter");
    await cluster.settle(counters.create("hot"));
    let answered = 0;
    const send = (): void =>
      void counters.send("hot", ADD, { timeoutMs: 1_500 }).then(
        () => answered++,
        () => {},
      );
    for (let n = 0; n < burst; n++) send();
    for (let n = 0; n < 150 * 30; n++) clock.setTimeout(send, Math.round(n / 0.15));
    await clock.advance(10_000);
    const before = { applied, answered };
    await clock.advance(25_000);
    expect(answered - before.answered).toBeGreaterThan(0.9 * (applied - before.applied));
    expect(answered - before.answered).toBeGreaterThan(0.7 * 50 * 20);
  },
);

test("an actor that is out of reach is not called overloaded", async () => {
  const { world, warnings, send } = await distantActor();
  world.kill("a");
  const { errors } = offer(world.clock, 10, [0, 3_000], () => send(1_000));
  await world.run(5_000);
  expect(errors).toHaveLength(30);
  expect(warnings).not.toContainEqual(expect.objectContaining({ event: "node.overloaded" }));
});

test.each([2, 5])("a hot live actor keeps answering at %i times its capacity", async (factor) => {
  const cluster = new Cluster();
  const { clock } = cluster.world;
  const validate = (): Promise<{ value: typeof ADD }> => work(clock, 20).then(() => ({ value: ADD }));
  const kind = liveKind("counter", machine, { events: { "~standard": { version: 1, vendor: "test", validate } } });
  const app = await cluster.settle(startApp({ name: "app", storage: "memory", clock, logger: "silent" }));
  const counters = app.live.of(kind);
  await cluster.settle(Promise.resolve(counters.start("hot")));
  const load = offer(clock, 50 * factor, [0, 40_000], () => counters.send("hot", ADD, { timeoutMs: 2_000 }));
  await clock.advance(10_000);
  const before = load.answered;
  await clock.advance(30_000);
  expect((load.answered - before) / (30 * 50)).toBeGreaterThanOrEqual(0.9);
  await cluster.settle(app.stop());
});
