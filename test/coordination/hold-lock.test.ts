/** `holdLock` with a real root, in virtual time. */
import { describe, expect, it } from "vitest";
import { type AnyActorLogic, type AnyEventObject, createActor, createMachine, fromPromise, setup } from "xstate";
import { liveActors } from "../../src/actors/live/live.js";
import { actorKind, liveKind } from "../../src/app.js";
import { leaseOfProgram } from "../../src/base/async/leased-signals.js";
import { createNode, machineAt, memoryLog, type Node, type StartContext } from "../../src/index.js";
import { holdLock, hosting, locks } from "../../src/services.js";
import { replayCrash, testApp } from "../../src/testing/index.js";
import { quiet } from "../actors/live/kit.js";
import { crashOfRoot } from "../testing/crashes/crashed.js";
import { jam, slowWork } from "../machine-nodes/slow-work.js";
import { stage } from "../machine-nodes/stage.js";

const NAME = "job/7";

function jobOf(work: AnyActorLogic, { heedsLoss = true, heard = [] as AnyEventObject[] } = {}) {
  const hear = ({ event }: { event: AnyEventObject }): void => void heard.push(event);
  return createMachine({
    initial: "working",
    on: { jam: { actions: jam } },
    states: {
      working: {
        invoke: { src: holdLock, input: NAME },
        on: { cancel: "idle", ...(heedsLoss && { "lock.lost": { target: "idle", actions: hear } }) },
        initial: "locking",
        states: {
          locking: { on: { "lock.held": { target: "running", actions: hear } } },
          running: { invoke: { src: work } },
        },
      },
      idle: {},
    },
  });
}

function farm() {
  const staged = stage();
  const { world, add } = staged;
  const { lines, work } = slowWork(world.clock);
  const addRoot = (options = {}): Node => add("farm", { ...hosting(memoryLog({ clock: world.clock })), ...options });
  const until = async (holds: () => boolean): Promise<void> =>
    expect(await world.until(holds, { withinMs: 60_000 })).toBe(true);
  /** Resolves with the lines once another node, which asks when the work has started, has got the lock after `end`. */
  const handOver = async (end: () => unknown): Promise<readonly string[]> => {
    const other = add("farm.other");
    await until(() => lines.length > 0 && other.state === "SYNCHRONIZED");
    void locks(other)
      .acquire(NAME)
      .then(() => lines.push("next holder"));
    await world.run(500);
    Promise.resolve(end()).catch(() => {});
    expect(await world.until(() => lines.includes("next holder"), { withinMs: 4_000 })).toBe(true);
    return lines;
  };
  return { ...staged, lines, work, addRoot, until, handOver };
}

const IN_TURN = ["started", "gone", "next holder"];

describe("the lock is free as soon as the aborted promise has settled", () => {
  it.each(["cancel", "jam"])("after the event %s", async (type) => {
    const { addRoot, work, handOver } = farm();
    const root = addRoot({ children: [{ id: "job", machine: jobOf(work) }] });
    expect(await handOver(() => machineAt(root, "farm.job").send({ type }))).toEqual(IN_TURN);
  });

  it("after the crash of a machine whose node recovers by itself", async () => {
    const { add, addRoot, work, handOver } = farm();
    addRoot();
    const job = add("farm.job", { machine: jobOf(work) });
    expect(await handOver(() => machineAt(job, "farm.job").send({ type: "jam" }))).toEqual(IN_TURN);
  });

  it("after a stop of its node", async () => {
    const { add, addRoot, work, handOver } = farm();
    addRoot();
    const job = add("farm.job", { machine: jobOf(work) });
    expect(await handOver(() => job.stop())).toEqual(IN_TURN);
  });

  it("after node.fail()", async () => {
    const { addRoot, work, handOver } = farm();
    let job: Node | undefined;
    const start = ({ path, transport, clock, random }: StartContext): Node =>
      (job = createNode({ path, transport, clock, random, machine: jobOf(work) }));
    addRoot({ children: [{ id: "job", start }] });
    expect(await handOver(() => job?.fail("the disk is full"))).toEqual(IN_TURN);
  });

  it("in a live actor", async () => {
    const { addRoot, work, handOver, settled, world } = farm();
    const jobs = liveActors(addRoot()).of(liveKind("job", jobOf(work)));
    await world.run(100);
    const handle = await settled(jobs.start("a"));
    expect(await handOver(() => handle.stop())).toEqual(IN_TURN);
  });

  it("if the state invokes that promise after the lock", async () => {
    const { addRoot, work, handOver } = farm();
    const working = { invoke: [{ src: holdLock, input: NAME }, { src: work }], on: { cancel: "idle" } };
    const root = addRoot({ machine: createMachine({ initial: "working", states: { working, idle: {} } }) });
    expect(await handOver(() => machineAt(root, "farm").send({ type: "cancel" }))).toEqual(IN_TURN);
  });
});

describe("a machine that waits for the lock", () => {
  async function waiting() {
    const all = farm();
    const root = all.addRoot();
    const heard: AnyEventObject[] = [];
    await all.until(() => root.state === "SYNCHRONIZED");
    const held = await all.settled(locks(root).acquire(NAME));
    const job = all.add("farm.job", { machine: jobOf(all.work, { heard }) });
    await all.world.run(1_000);
    return { ...all, root, job, held, heard };
  }

  it("gets its name and a higher token", async () => {
    const { held, heard, until } = await waiting();
    expect(heard).toEqual([]);
    void held.release();
    await until(() => heard.length > 0);
    expect(heard).toEqual([{ type: "lock.held", name: NAME, token: expect.any(Number) }]);
    expect(heard[0]?.["token"]).toBeGreaterThan(held.token);
  });

  it("leaves the queue with its state", async () => {
    const { root, job, held, settled } = await waiting();
    await settled(machineAt(job, "farm.job").send({ type: "cancel" }));
    await settled(held.release());
    expect(await settled(locks(root).list())).toEqual([]);
  });

  it("waits on after its lease has expired", async () => {
    const { world, held, heard, until } = await waiting();
    world.network.partition(["farm.job"], ["farm"]);
    await world.run(15_000);
    world.heal();
    void held.release();
    await until(() => heard.length > 0);
    expect(heard).toMatchObject([{ type: "lock.held" }]);
  });
});

describe("a machine whose lease expires", () => {
  async function cutOff(heedsLoss: boolean) {
    const all = farm();
    const heard: AnyEventObject[] = [];
    all.addRoot();
    all.add("farm.job", { machine: jobOf(all.work, { heedsLoss, heard }) });
    await all.until(() => all.lines.length > 0);
    all.world.network.partition(["farm.job"], ["farm"]);
    await all.until(() => all.lines.includes("gone"));
    return { heard, crashes: all.logged("machine.crashed"), losses: all.logged("machine.lockLost") };
  }

  it("gets lock.lost", async () => {
    const { heard, crashes } = await cutOff(true);
    expect([heard[1], crashes]).toEqual([{ type: "lock.lost", name: NAME }, []]);
  });

  it("logs the loss", async () => {
    expect((await cutOff(true)).losses).toMatchObject([{ path: "farm.job", name: NAME }]);
  });

  it("crashes if it stays in the state", async () => {
    expect((await cutOff(false)).crashes).toMatchObject([{ err: { code: "LEASE_LOST" } }]);
  });
});

describe("holdLock says why it cannot work", () => {
  it.each([
    ["a tree without locks", NAME, "NOT_HOSTED"],
    ["an input that is no name", undefined, "INVALID_OPTION"],
  ])("in %s", async (_, input, code) => {
    const { add, until, logged } = farm();
    add("farm", { machine: createMachine({ invoke: { src: holdLock, input } }) });
    await until(() => logged("machine.crashed").length > 0);
    expect(logged("machine.crashed")[0]).toMatchObject({ err: { code } });
  });

  it("outside a node", async () => {
    const actor = createActor(createMachine({ invoke: { src: holdLock, input: NAME } }));
    const error = await new Promise((resolve) => actor.subscribe({ error: resolve }) && actor.start());
    expect(String(error)).toContain("does not run in a node");
  });

  it("in a kind of durable actor, also in a child machine", () => {
    const child = setup({ actors: { lock: holdLock } }).createMachine({});
    for (const machine of [createMachine({ invoke: { src: holdLock } }), createMachine({ invoke: { src: child } })])
      expect(() => actorKind("job", machine)).toThrow("a durable actor cannot use holdLock");
  });

  it("in a durable actor whose logic wraps it", async () => {
    const { config, start, transition, getInitialSnapshot, getPersistedSnapshot, restoreSnapshot } = holdLock;
    const wrapped = { config, start, transition, getInitialSnapshot, getPersistedSnapshot, restoreSnapshot };
    const errors: string[] = [];
    const onError = { target: ".failed", actions: ({ event }: AnyEventObject) => errors.push(event.error.message) };
    const invoke = { src: wrapped, input: NAME, onError };
    const kind = actorKind("job", createMachine({ invoke, initial: "on", states: { on: {}, failed: {} } } as never));
    await using app = await testApp({ name: "farm", logger: quiet, actors: [kind] });
    await app.actors.of(kind).create("a");
    await app.actors.of(kind).until("a", "failed");
    expect(errors).toEqual([expect.stringContaining("a durable actor cannot use holdLock")]);
  });
});

it("passes from one live actor to the next under testApp", async () => {
  await using app = await testApp({ name: "farm", logger: quiet });
  const jobs = app.live.of(liveKind("job", jobOf(createMachine({}))));
  const first = await jobs.start("a");
  await jobs.until("a", "working.running");
  await jobs.start("b");
  await app.pass(3_600_000);
  expect((await jobs.get("b"))?.value).toEqual({ working: "locking" });
  await first.stop();
  expect((await jobs.until("b", "working.running")).value).toEqual({ working: "running" });
});

it("lets replayCrash repeat a crash at lock.held without a root, and pass after the fix", async () => {
  const machineWith = (actions: () => void) =>
    createMachine({ invoke: { src: holdLock, input: NAME }, on: { "lock.held": { actions } } });
  const report = await crashOfRoot(machineWith(jam), [], hosting(memoryLog()) as object);
  await expect(replayCrash(machineWith(jam), report, { runActions: true })).rejects.toThrow("jammed");
  const fixed = machineWith(() => {});
  await expect(replayCrash(fixed, report, { runActions: true })).resolves.toBeDefined();
});

describe("while a machine holds its lock", () => {
  it("a promise starts after the one that was aborted before it, and not at all if it is aborted meanwhile", async () => {
    const { addRoot, work, lines, until, world } = farm();
    const states = {
      locking: { on: { "lock.held": "running" } },
      running: { invoke: { src: work }, on: { again: { target: "running", reenter: true } } },
    };
    const root = addRoot({
      machine: createMachine({ invoke: { src: holdLock, input: NAME }, initial: "locking", states }),
    });
    await until(() => lines.length === 1);
    for (const _ of [1, 2]) void machineAt(root, "farm").send({ type: "again" });
    await world.run(10_000);
    expect(lines).toEqual(["started", "gone", "started"]);
  });

  it("a program is tied to the lease, whatever its signal", async () => {
    const { addRoot, until } = farm();
    const leftMs: (number | undefined)[] = [];
    const work = fromPromise(async ({ signal }) => {
      await Promise.resolve();
      leftMs.push(leaseOfProgram(AbortSignal.any([signal]))?.(), leaseOfProgram(undefined)?.());
    });
    addRoot({ machine: jobOf(work) });
    await until(() => leftMs.length === 2);
    expect(leftMs.map((ms) => Number.isFinite(ms))).toEqual([true, true]);
    expect(leaseOfProgram(undefined)).toBeUndefined();
  });
});

describe("the machine of a holder's parent crashes", () => {
  const crashing = createMachine({ on: { jam: { actions: jam } } });

  it.each(["a supervised child", "a node that recovers by itself"])(
    "%s frees the lock within seconds",
    async (parent) => {
      const { world, add } = stage();
      const heard: AnyEventObject[] = [];
      const writer = { id: "writer", machine: jobOf(createMachine({}), { heard }) };
      const importer = {
        machine: crashing,
        children: [{ id: "between", machine: createMachine({}), children: [writer] }],
      };
      const isSupervised = parent === "a supervised child";
      const host = hosting(memoryLog({ clock: world.clock }), { leaseMs: 60_000 });
      const root = add("farm", { ...host, children: isSupervised ? [{ id: "importer", ...importer }] : [] });
      if (!isSupervised) add("farm.importer", importer);
      const holds = (): number => heard.filter(({ type }) => type === "lock.held").length;
      expect(await world.until(() => holds() === 1, { withinMs: 20_000 })).toBe(true);
      machineAt(root, "farm.importer")
        .send({ type: "jam" })
        .catch(() => {});
      expect(await world.until(() => holds() === 2, { withinMs: 4_000 })).toBe(true);
    },
  );
});
