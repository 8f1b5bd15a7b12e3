/** A deploy times out no invocation that it has kept from running. */
import { describe, expect, it } from "vitest";
import { type AnyActorLogic, type AnyStateMachine, createMachine, fromPromise, raise } from "xstate";
import { type ActorHost, actorKind, type ActorKindOptions, actors, attemptOf, fromTask } from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { operation } from "../../../src/index.js";
import { task } from "../../../src/services.js";
import { Fleet } from "../../app/singletons/singleton-fleet.js";
import { Cluster } from "./kit.js";

const invoke = { src: "check", onDone: "#order.accepted" };
const after = { 3_000: "#order.rejected" };

/** Ways to give the check three seconds. */
const LIMITS = {
  "its state": { invoke, after },
  "a parent state": { after, initial: "inner", states: { inner: { invoke } } },
  "a delayed raise": { invoke, entry: raise({ type: "late" }, { delay: 3_000 }), on: { late: "#order.rejected" } },
};

/** The actor `big` runs an export that outlasts any stop. A check takes two seconds, and that of `hung` never ends. */
async function shop(checking: object = LIMITS["its state"], options: ActorKindOptions = {}) {
  const cluster = new Cluster({ state: () => memoryActors({ shards: 1 }) });
  const { world } = cluster;
  const checks: string[] = [];
  const check = fromPromise(({ self }) => {
    const { id } = attemptOf(self);
    checks.push(id);
    if (id === "flaky" && checks.indexOf(id) === checks.length - 1) return Promise.reject(new Error("try again"));
    return sleep(world.clock, id === "hung" ? 3_600_000 : 2_000);
  });
  const states = {
    new: { on: { export: "exporting", check: "checking", place: "placed" } },
    exporting: { invoke: { src: fromPromise(() => sleep(world.clock, 3_600_000)) } },
    placed: { after: { 1_000: "checking" } },
    checking,
    accepted: {},
    rejected: {},
  };
  const machine: AnyStateMachine = createMachine({ id: "order", initial: "new", states } as never, {
    actors: { check },
  });
  const kind = actorKind("order", machine, options);
  const old = await cluster.host("old", [kind]);
  const orders = actors(cluster.root).of(kind);
  const send = (id: string, type: string) => cluster.settle(orders.send(id, { type }, { create: {} }));
  const stateAfter = async (delayMs: number, id = "o"): Promise<unknown> => {
    await world.run(delayMs);
    return (await cluster.settle(orders.get(id)))?.value;
  };
  const replace = async (stopped: Promise<void>, gapMs = 5_000): Promise<void> => {
    await cluster.settle(stopped);
    await world.run(gapMs);
    await cluster.host("new", [kind]);
  };
  return { cluster, kind, old, checks, send, stateAfter, replace };
}

describe("a check that begins while its host waits for a long promise", () => {
  it.for(Object.entries(LIMITS))("runs once on the next host, with the time that %s gives it", async ([, checking]) => {
    const { old, checks, send, stateAfter, replace } = await shop(checking);
    await send("big", "export");
    await send("by timer", "place");
    const stopped = old.stop();
    await send("o", "check");
    await replace(stopped);
    expect([await stateAfter(4_000), await stateAfter(0, "by timer")]).toEqual(["accepted", "accepted"]);
    expect(checks.toSorted()).toEqual(["by timer", "o"]);
  });

  it("is not timed out when the next host has started first", async () => {
    const { cluster, kind, old, send, stateAfter } = await shop();
    await send("big", "export");
    await cluster.host("new", [kind]);
    const stopped = old.stop();
    await send("o", "check");
    await cluster.settle(stopped);
    expect(await stateAfter(4_000)).toBe("accepted");
  });

  it("keeps its time for a retry", async () => {
    const { old, send, stateAfter, replace } = await shop({ invoke, after: { 6_000: "#order.rejected" } });
    await send("big", "export");
    const stopped = old.stop();
    await send("flaky", "check");
    await replace(stopped, 0);
    expect(await stateAfter(20_000, "flaky")).toBe("accepted");
  });

  it("times out once it has had its time", async () => {
    const { old, send, stateAfter, replace } = await shop();
    await send("big", "export");
    const stopped = old.stop();
    await send("hung", "check");
    await replace(stopped);
    expect([await stateAfter(2_500, "hung"), await stateAfter(1_000, "hung")]).toEqual(["checking", "rejected"]);
  });

  it("times out after an outage", async () => {
    const { old, send, stateAfter, replace } = await shop();
    await send("big", "export");
    const stopped = old.stop();
    await send("o", "check");
    await replace(stopped, 70_000);
    expect(await stateAfter(100)).toBe("rejected");
  });

  it("delays no timer that leaves it running", async () => {
    const clock = { initial: "early", states: { early: { after: { 1_000: "late" } }, late: {} } };
    const { old, send, stateAfter } = await shop({ type: "parallel", states: { work: { invoke, after }, clock } });
    await send("big", "export");
    void old.stop();
    await send("o", "check");
    expect(await stateAfter(1_100)).toMatchObject({ checking: { clock: "late" } });
  });
});

describe("a timeout that spans four checks", () => {
  const checkThen = (onDone: string): object => ({ invoke: { src: "check", onDone } });
  const states = { a: checkThen("b"), b: checkThen("c"), c: checkThen("d"), d: { invoke } };

  async function deployed(limitMs: number, gapMs: number): ReturnType<typeof shop> {
    const made = await shop({ after: { [limitMs]: "#order.rejected" }, initial: "a", states });
    await made.send("big", "export");
    const stopped = made.old.stop();
    await made.send("o", "check");
    await made.replace(stopped, gapMs);
    return made;
  }

  it.for([0, 2_000, 5_000])("gives them their time after a gap of %i ms", async (gapMs) => {
    const { stateAfter } = await deployed(10_000, gapMs);
    expect(await stateAfter(20_000)).toBe("accepted");
  });

  it("fires once they have had their time", async () => {
    const { stateAfter } = await deployed(7_000, 5_000);
    expect([await stateAfter(6_500), await stateAfter(1_000)]).toEqual([{ checking: "d" }, "rejected"]);
  });

  it("gives them the time of two deploys", async () => {
    const { cluster, kind, stateAfter } = await deployed(10_000, 5_000);
    await cluster.world.run(3_000);
    await cluster.settle((cluster.hosts.get("new") as ActorHost).stop());
    await cluster.world.run(5_000);
    await cluster.host("third", [kind]);
    expect(await stateAfter(20_000)).toBe("accepted");
  });
});

it("a check that a stop interrupts does not time out before the next host runs it again", async () => {
  const { old, send, stateAfter, replace } = await shop(undefined, { finishTimeoutMs: 0 });
  await send("o", "check");
  await replace(old.stop());
  expect(await stateAfter(4_000)).toBe("accepted");
});

it("a crash postpones no timeout", async () => {
  const { cluster, kind, send, stateAfter } = await shop();
  await send("o", "check");
  cluster.world.kill("old");
  await cluster.world.run(20_000);
  await cluster.host("new", [kind]);
  expect(await stateAfter(100)).toBe("rejected");
});

describe("the only replica of an application", () => {
  const verify = task("verify", operation<undefined, void>());

  function application(check: AnyActorLogic) {
    const fleet = new Fleet();
    const states = { checking: { invoke, after }, accepted: {}, rejected: {} };
    const config = { id: "order", initial: "checking", states };
    const kind = actorKind("order", createMachine(config as never, { actors: { check } }) as AnyStateMachine);
    return { fleet, kind, options: { actors: [kind], state: memoryActors({ shards: 1 }) } };
  }

  it("times out no promise that waits for the replica's start", async () => {
    const { fleet, kind, options } = application(fromPromise(async () => {}));
    const slow = fleet.feed({ singleton: false });
    const start = (context: never) => sleep(fleet.world.clock, 10_000).then(() => slow.start(context));
    const { member, started } = fleet.launch(() => [{ id: "slow", start }], options);
    await fleet.world.run(2_000);
    await fleet.settle(member.actors.of(kind).create("o", undefined));
    await fleet.settle(started);
    await fleet.world.run(1_000);
    expect((await fleet.settle(member.actors.of(kind).get("o")))?.value).toBe("accepted");
  });

  it("times out no task that waits for the next replica", async () => {
    const { fleet, kind, options } = application(fromTask(verify));
    const slow = actorKind("export", createMachine({ invoke: { src: fromPromise(() => new Promise(() => {})) } }));
    const both = { ...options, actors: [kind, slow] };
    const old = await fleet.start([], both);
    await fleet.settle(old.actors.of(slow).create("big"));
    const stopped = old.stop();
    await fleet.world.run(100);
    await fleet.settle(old.actors.of(kind).create("o", undefined));
    await fleet.settle(stopped);
    await fleet.world.run(5_000);
    const next = await fleet.start([], both);
    await fleet.settle(next.tasks.work(verify.handler(() => sleep(fleet.world.clock, 1_000))));
    await fleet.world.run(5_000);
    expect((await fleet.settle(next.actors.of(kind).get("o")))?.value).toBe("accepted");
  });
});
