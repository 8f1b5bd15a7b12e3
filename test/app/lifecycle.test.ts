/** What a replica takes from the others while it starts or drains, in simulated processes. */
import { createMachine, fromPromise } from "xstate";
import { describe, expect, it } from "vitest";
import { memoryActors } from "../../src/actors/state/memory.js";
import { actorKind, type App } from "../../src/app.js";
import { sleep } from "../../src/base/async/sleep.js";
import { createNode, type StartContext } from "../../src/index.js";
import { announceSignal } from "../../src/nodes/signals.js";
import { recorder } from "./shop.js";
import { feedOf, Fleet, type Member } from "./singletons/singleton-fleet.js";

const SHARDS = 8;
const IDS = Array.from({ length: 16 }, (_, n) => `i${n}`);
const SEEDS = [1, 2, 3, 4];

/** Replicas whose actors invoke a renderer, which is a child of each replica. */
class Shop extends Fleet {
  readonly state = memoryActors({ shards: SHARDS });
  /** For each invocation, whether its replica's renderer was ready. */
  readonly renders: boolean[] = [];
  readonly log = recorder();
  isHanging = false;

  replica(loadMs: number, { load, critical = false }: { load?: (app: App) => unknown; critical?: boolean } = {}) {
    let isReady = false;
    const src = fromPromise(() => {
      this.renders.push(isReady);
      return this.isHanging ? new Promise(() => {}) : Promise.resolve();
    });
    const machine = createMachine({ initial: "open", states: { open: { invoke: { src, onDone: "sent" } }, sent: {} } });
    const children = (app: App) => {
      const start = async ({ path, transport, clock, random }: StartContext) => {
        await sleep(clock, loadMs);
        await load?.(app);
        isReady = true;
        return createNode({ path, transport, clock, random });
      };
      return [{ id: "pdf", start, critical }];
    };
    return this.launch(children, {
      node: { logger: this.log.logger },
      actors: [actorKind("invoice", machine, { interruptionsMax: 2 })],
      state: this.state,
    });
  }

  async started(loadMs = 0): Promise<Member> {
    const { member, started } = this.replica(loadMs);
    await this.settle(started);
    await this.world.run(1_000);
    return member;
  }

  async shardsOf(...members: readonly Member[]): Promise<number[]> {
    const [kind] = await this.settle((members[0] as Member).actors.kinds());
    return members.map(({ node }) => kind?.hosts.find(({ path }) => path === node.path)?.shards.length ?? 0);
  }

  create({ actors }: Member): Promise<unknown> {
    return this.settle(Promise.all(IDS.map((id) => actors.of("invoice").create(id))));
  }

  sent({ actors }: Member): Promise<unknown> {
    return this.settle(Promise.all(IDS.map((id) => actors.of("invoice").until(id, "sent"))));
  }
}

describe("a starting replica", () => {
  it("takes no shard from a started one, and is not shown as leaving", async () => {
    const shop = new Shop();
    const first = await shop.started();
    const second = shop.replica(10_000);
    await shop.world.run(5_000);
    expect(await shop.shardsOf(first, second.member)).toEqual([SHARDS, 0]);
    const [kind] = await shop.settle(first.actors.kinds());
    expect(kind?.hosts.map(({ isLeaving }) => isLeaving)).toEqual([false, false]);
    await shop.settle(second.started);
    await shop.world.run(1_000);
    expect(await shop.shardsOf(first, second.member)).toEqual([SHARDS / 2, SHARDS / 2]);
  });

  it("hosts the actors if no other can, and runs their invocations once after its children", async () => {
    const shop = new Shop();
    const web = await shop.start([]);
    const { member, started } = shop.replica(10_000);
    await shop.world.run(1_000);
    await shop.create(web);
    expect(await shop.shardsOf(web, member)).toEqual([0, SHARDS]);
    expect(shop.renders).toEqual([]);
    await shop.settle(started);
    await shop.sent(web);
    expect(shop.renders).toEqual(IDS.map(() => true));
  });

  it("gives its shards and their waiting invocations to a replica that starts sooner", async () => {
    const shop = new Shop();
    const web = await shop.start([]);
    const slow = shop.replica(14_000).member;
    await shop.world.run(1_000);
    await shop.create(web);
    const quick = await shop.started();
    await shop.sent(web);
    expect(await shop.shardsOf(quick, slow)).toEqual([SHARDS, 0]);
    expect(shop.renders).toEqual(IDS.map(() => true));
  });

  it("counts no crash against invocations that wait when it is killed", async () => {
    const shop = new Shop();
    const web = await shop.start([]);
    shop.isHanging = true;
    let host = await shop.started();
    await shop.create(web);
    for (let kills = 0; kills < 4; kills++) {
      shop.kill(host);
      await shop.world.run(12_000);
      host = shop.replica(10_000).member;
      await shop.world.run(3_000);
      expect(await shop.shardsOf(web, host)).toEqual([0, SHARDS]);
    }
    shop.kill(host);
    await shop.world.run(12_000);
    // Suspects would start in small groups, five seconds apart.
    await shop.started();
    expect(shop.renders).toHaveLength(2 * IDS.length);
  });

  it.each(SEEDS)("starts beside another, while their critical children call actors (seed %i)", async (seed) => {
    const shop = new Shop(seed);
    const load = ({ actors }: App) => Promise.all(IDS.map((id) => actors.of("invoice").get(id)));
    const both = [0, 0].map((loadMs) => shop.replica(loadMs, { load, critical: true }));
    await shop.settle(Promise.all(both.map(({ started }) => started)));
    expect(both.map(({ member }) => member.node.whichChildren()[0]?.generation)).toEqual([1, 1]);
  });

  it.each(SEEDS)("claims no shard that another one claims at the same moment (seed %i)", async (seed) => {
    const shop = new Shop(seed);
    await shop.start([]);
    await shop.settle(Promise.all([1_000, 1_000, 1_000].map((loadMs) => shop.replica(loadMs).started)));
    await shop.world.run(5_000);
    expect(shop.log.warnings).toEqual([]);
  });

  it.each([false, true])("gives its shards to a start whose lock it waits for (critical: %s)", async (critical) => {
    const shop = new Shop();
    await shop.start([]);
    const load = async ({ locks, actors }: App) => {
      await using _ = await locks.acquire("migration");
      await actors.of("invoice").create("a");
      await actors.of("invoice").until("a", "sent");
    };
    const host = shop.replica(2_000, { load, critical });
    await shop.world.run(500);
    const both = [host, shop.replica(0, { load, critical })];
    await shop.settle(Promise.all(both.map(({ started }) => started)));
    const children = both.map(({ member }) => member.node.whichChildren()[0]);
    expect(children).toMatchObject(both.map(() => ({ state: "running", generation: 1 })));
  });
});

describe("a start that reaches its time limit", () => {
  /** Returns a promise of another process, so the replica cannot tell that a start awaits it. */
  async function sentElsewhere(web: Member): Promise<void> {
    await sleep(web.node.clock, 1_000);
    await web.actors.of("invoice").create("a");
    await web.actors.of("invoice").until("a", "sent");
  }

  const generationOf = ({ node }: Member) => node.whichChildren()[0]?.generation;

  it.each([false, true])("gets the invocation that it awaits unnoticed (critical: %s)", async (critical) => {
    const shop = new Shop();
    const sent = sentElsewhere(await shop.start([]));
    const { member, started } = shop.replica(0, { load: () => sent, critical });
    await shop.world.run(14_000);
    expect(shop.renders).toEqual([]);
    await shop.settle(started);
    expect(member.node.whichChildren()).toMatchObject([{ state: "running", generation: 1 }]);
    expect(shop.log.warnings).toEqual([]);
  });

  it("gets its time only once more if it hangs", async () => {
    const shop = new Shop();
    void sentElsewhere(await shop.start([]));
    const { member } = shop.replica(0, { load: () => new Promise(() => {}) });
    await shop.world.run(29_000);
    expect(generationOf(member)).toBe(1);
    await shop.world.run(3_000);
    expect(generationOf(member)).toBe(2);
  });

  it("fails at once if no invocation waits", async () => {
    const shop = new Shop();
    await shop.start([]);
    const { member } = shop.replica(0, { load: () => new Promise(() => {}) });
    await shop.world.run(17_000);
    expect(generationOf(member)).toBe(2);
  });
});

it.for([
  [2_000, "completed"],
  [4_000, "failed"],
] as const)(
  "the time limit of a step that takes %i ms counts from the end of the replica's start",
  async ([ms, status]) => {
    const fleet = new Fleet();
    const { clock } = fleet.world;
    const definitions = [{ name: "bill", steps: [{ id: "pdf", timeoutMs: 3_000 }] }];
    const start = ({ path, transport, random, clock: own }: StartContext) =>
      sleep(clock, 10_000).then(() => createNode({ path, transport, clock: own, random }));
    const workflows = { definitions, executors: { pdf: () => sleep(clock, ms) } };
    const { member, started } = fleet.launch(() => [{ id: "pdf", start }], { workflows });
    await fleet.world.run(2_000);
    const id = await fleet.settle(member.workflows.start("bill"));
    await fleet.settle(started);
    await fleet.world.run(5_000);
    expect(await fleet.settle(member.workflows.get(id))).toMatchObject({ status });
  },
);

it("a replica that stops during its children's start runs no step that has waited for them", async () => {
  const fleet = new Fleet();
  let steps = 0;
  const workflows = { definitions: [{ name: "bill", steps: [{ id: "pdf" }] }], executors: { pdf: () => ++steps } };
  const children = (app: App) => {
    void app.workflows.start("bill");
    return [{ id: "pdf", start: () => new Promise(() => {}) }];
  };
  const { member, started } = fleet.launch(children, { workflows });
  await fleet.world.run(5_000);
  await fleet.settle(Promise.all([member.stop({ timeoutMs: 2_000 }), started]));
  await fleet.world.run(1_000);
  expect(steps).toBe(0);
});

describe.each([
  ["was drained", ({ node }: Member) => void node.drain()],
  ["has had its signal", announceSignal],
])("a replica that %s", (_, leave) => {
  async function three(seed = 1) {
    const fleet = new Fleet(seed);
    const first = await fleet.start();
    const healthy = await fleet.start();
    const leaving = await fleet.start();
    leave(leaving);
    await fleet.world.run(3_000);
    return { fleet, first, healthy, leaving };
  }

  it("leaves the root and a singleton to an older replica after a stop", async () => {
    const { fleet, first, healthy } = await three();
    await fleet.settle(first.stop());
    await fleet.until(() => fleet.runs.length === 2 && healthy.isRoot);
    expect(fleet.latest.node.path).toBe(feedOf(healthy));
  });

  it.each(SEEDS)("leaves them to it after a crash (seed %i)", async (seed) => {
    const { fleet, first, healthy, leaving } = await three(seed);
    fleet.kill(first);
    await fleet.until(() => healthy.isRoot || leaving.isRoot);
    expect(leaving.isRoot).toBe(false);
    await fleet.until(() => fleet.runs.length === 2);
    expect(fleet.latest.node.path).toBe(feedOf(healthy));
  });

  it("takes both if no other replica can", async () => {
    const { fleet, first, healthy, leaving } = await three();
    await fleet.settle(healthy.stop());
    await fleet.settle(first.stop());
    await fleet.until(() => fleet.runs.length === 2 && leaving.isRoot, 2_000);
    expect(fleet.latest.node.path).toBe(feedOf(leaving));
  });

  it("keeps a singleton that it runs", async () => {
    const { fleet, first } = await three();
    leave(first);
    await fleet.world.run(20_000);
    expect(fleet.runs.map(({ isOver }) => isOver)).toEqual([false]);
  });

  it("takes shards only if no other replica can", async () => {
    const shop = new Shop();
    const [leaving, second, third] = [await shop.started(), await shop.started(), await shop.started()];
    leave(leaving);
    await shop.settle(second.stop());
    await shop.world.run(1_000);
    expect(await shop.shardsOf(leaving, third)).toEqual([0, SHARDS]);
    await shop.settle(third.stop());
    await shop.world.run(1_000);
    expect(await shop.shardsOf(leaving)).toEqual([SHARDS]);
    expect(await shop.shardsOf(await shop.started(), leaving)).toEqual([SHARDS, 0]);
  });
});
